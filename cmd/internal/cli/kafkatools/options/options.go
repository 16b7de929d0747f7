// Package options parses the command lines of Kafka's tools.
//
// Kafka's tools use two Java libraries with different rules, jopt-simple and argparse4j. A [Parser]
// follows the rules of either one, and reports errors in that library's words, because scripts
// depend on both.
package options

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
)

// Errors that Parse returns if the command line asks for information instead of an action.
var (
	ErrHelp    = errors.New("help requested")
	ErrVersion = errors.New("version requested")
)

// Error describes an invalid command line.
type Error struct {
	Message string
	// Argparse is true if a Parser with that style rejected the command line.
	Argparse bool
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an *Error.
func Errorf(format string, args ...any) error { return &Error{Message: fmt.Sprintf(format, args...)} }

// Reject returns an *Error if invalid is true, and nil otherwise. Use cmp.Or to combine checks.
func Reject(invalid bool, format string, args ...any) error {
	if invalid {
		return Errorf(format, args...)
	}
	return nil
}

// Option describes one option. Create it with Flag, String, Short, Int, Long or Double.
type Option struct {
	name, alias, arg, help string
	bits                   int // the size of an integer value, or 0
	float                  bool
	optional, required     bool
	repeated, split        bool
	several                bool
	fallback               []string
	needs                  []string
}

// Flag returns an option without a value. Names are given without dashes.
func Flag(name, help string) Option { return Option{name: name, help: help} }

// String returns an option with a value, which the help calls arg.
func String(name, arg, help string) Option { return Option{name: name, arg: arg, help: help} }

// Short returns an option with a 16-bit integer value.
func Short(name, arg, help string) Option { return Option{name: name, arg: arg, help: help, bits: 16} }

// Int returns an option with a 32-bit integer value.
func Int(name, arg, help string) Option { return Option{name: name, arg: arg, help: help, bits: 32} }

// Long returns an option with a 64-bit integer value.
func Long(name, arg, help string) Option { return Option{name: name, arg: arg, help: help, bits: 64} }

// Double returns an option with a floating-point value.
func Double(name, arg, help string) Option {
	return Option{name: name, arg: arg, help: help, float: true}
}

// Alias adds a second name, such as "b" for -b.
func (o Option) Alias(name string) Option { o.alias = name; return o }

// Default sets the value that applies if the option is absent.
func (o Option) Default(value string) Option { o.fallback = []string{value}; return o }

// Required makes the option mandatory.
func (o Option) Required() Option { o.required = true; return o }

// OptionalValue allows the option to appear without its value.
func (o Option) OptionalValue() Option { o.optional = true; return o }

// Repeated allows several values. Otherwise jopt-simple rejects a second value, and argparse4j uses
// the last value.
func (o Option) Repeated() Option { o.repeated = true; return o }

// Several makes argparse4j take all arguments up to the next option as values.
func (o Option) Several() Option { o.repeated, o.several = true, true; return o }

// Split allows several values, and splits each value at commas.
func (o Option) Split() Option { o.repeated, o.split = true, true; return o }

// Needs allows the option only together with one of the named options.
func (o Option) Needs(names ...string) Option { o.needs = names; return o }

// valid reports whether value has the option's type.
func (o *Option) valid(value string) bool {
	var err error
	switch {
	case o.bits > 0:
		_, err = strconv.ParseInt(value, 10, o.bits)
	case o.float:
		_, err = strconv.ParseFloat(value, 64)
	}
	return err == nil
}

// spellings returns the option's names with their dashes.
func (o *Option) spellings() []string {
	switch len(o.alias) {
	case 0:
		return []string{"--" + o.name}
	case 1:
		return []string{"--" + o.name, "-" + o.alias}
	}
	return []string{"--" + o.name, "--" + o.alias}
}

// Group is a set of options that exclude each other.
type Group struct {
	Names    []string
	Required bool // one of the options must be present
}

// Parser describes the command line of a tool or of a subcommand.
type Parser struct {
	Name    string
	Summary string
	Options []Option
	// Argparse selects the rules of argparse4j. The default is jopt-simple.
	Argparse bool
	// Abbreviations makes jopt-simple accept a unique prefix of a name. argparse4j always does.
	Abbreviations bool
	// HelpStatus is the exit status of an argparse4j tool after --help. It is 1 for some of them.
	HelpStatus int
	// Exclusive and Commands apply only to argparse4j. If there are commands, one is required.
	Exclusive []Group
	Commands  []Parser
}

// Parse parses the arguments. An error is ErrHelp, ErrVersion or an *Error. The Values are never
// nil, so that the caller can see which command the help is for.
func (p *Parser) Parse(args []string) (*Values, error) {
	v := &Values{given: map[string][]string{}, defaults: map[string][]string{}}
	if p.Argparse {
		return v, p.parseArgparse(v, args)
	}
	return v, p.parseJopt(v, args)
}

// WriteHelp writes the help of the tool, or of one of its commands if command is not empty.
func (p *Parser) WriteHelp(w io.Writer, command string) {
	usage := p.Name + " [OPTIONS]"
	if len(p.Commands) > 0 && command == "" {
		usage += " COMMAND [OPTIONS]"
	}
	for i := range p.Commands {
		if sub := &p.Commands[i]; sub.Name == command {
			p, usage = sub, usage+" "+command+" [OPTIONS]"
			break
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\nUsage: %s\n\nOptions:\n", p.Summary, usage)
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, o := range append(p.Options[:len(p.Options):len(p.Options)], Flag("help", "print this help")) {
		fmt.Fprintf(table, "  %s\t%s\n", o.synopsis(), o.description())
	}
	if len(p.Commands) > 0 {
		fmt.Fprintf(table, "\nCommands:\n")
	}
	for _, sub := range p.Commands {
		fmt.Fprintf(table, "  %s\t%s\n", sub.Name, sub.Summary)
	}
	_ = table.Flush() // a strings.Builder does not fail
	fmt.Fprint(w, b.String())
}

func (o *Option) synopsis() string {
	names := strings.Join(o.spellings(), ", ")
	if o.optional {
		return names + " [" + o.arg + "]"
	}
	return strings.TrimSpace(names + " " + o.arg)
}

func (o *Option) description() string {
	switch {
	case o.required:
		return o.help + " (required)"
	case o.fallback != nil:
		return o.help + " (default " + o.fallback[0] + ")"
	case o.repeated && !o.split:
		return o.help + " (repeatable)"
	}
	return o.help
}
