package options

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

func argparseErrorf(format string, args ...any) error {
	return &Error{Message: fmt.Sprintf(format, args...), Argparse: true}
}

// parseArgparse applies the rules of argparse4j. The options of a tool precede the command, and the
// options of the command follow it. A flag with the name "version" requests the version.
func (p *Parser) parseArgparse(v *Values, args []string) error {
	known := append(slices.Clone(p.Options), Flag("help", "").Alias("h"))
	for len(args) > 0 {
		if !isArgparseOption(args[0]) {
			if err := p.parseCommand(v, args); err != nil {
				return err
			}
			return p.checkArgparse(v)
		}
		o, value, attached, err := findArgparse(known, args[0])
		if err != nil {
			return err
		}
		args = args[1:]
		switch {
		case o.name == "help":
			return ErrHelp
		case o.name == "version" && o.arg == "":
			return ErrVersion
		case o.arg == "" && attached:
			return argparseErrorf("argument %s: ignore implicit argument '%s'", o.label(), value)
		case o.arg == "":
			v.add(o)
			continue
		case !attached && (len(args) == 0 || isArgparseOption(args[0])):
			return argparseErrorf("argument %s: expected one argument", o.label())
		case !attached:
			value, args = args[0], args[1:]
		}
		if !o.valid(value) {
			return argparseErrorf("argument %s: could not convert '%s' to %s (For input string: \"%[2]s\")", o.label(), value, o.typeName())
		}
		v.add(o, value)
		for ; o.several && len(args) > 0 && !isArgparseOption(args[0]); args = args[1:] {
			v.add(o, args[0])
		}
	}
	if len(p.Commands) > 0 {
		return argparseErrorf("too few arguments")
	}
	return p.checkArgparse(v)
}

// isArgparseOption reports whether arg is an option. A negative number is a value.
func isArgparseOption(arg string) bool {
	_, err := strconv.ParseInt(arg, 10, 64)
	return isOption(arg) && err != nil
}

// parseCommand parses a subcommand, whose name may be a unique prefix, and its options.
func (p *Parser) parseCommand(v *Values, args []string) error {
	if len(p.Commands) == 0 {
		return argparseErrorf("unrecognized arguments: '%s'", strings.Join(args, " "))
	}
	var names []string
	for _, sub := range p.Commands {
		names = append(names, sub.Name)
	}
	matches := complete(names, args[0])
	switch len(matches) {
	case 0:
		return argparseErrorf("invalid choice: '%s' (choose from '%s')", args[0], strings.Join(names, "', '"))
	case 1:
		v.Command = matches[0]
		return p.Commands[slices.Index(names, v.Command)].parseArgparse(v, args[1:])
	}
	return argparseErrorf("ambiguous command: %s could match %s", args[0], strings.Join(matches, ", "))
}

// complete returns prefix if it is one of the names, and otherwise the sorted names that start with it.
func complete(names []string, prefix string) []string {
	if slices.Contains(names, prefix) {
		return []string{prefix}
	}
	matches := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, prefix) })
	slices.Sort(matches)
	return matches
}

// findArgparse returns the option that arg names, and the value that arg includes.
func findArgparse(known []Option, arg string) (o *Option, value string, attached bool, err error) {
	byName := map[string]*Option{}
	var names []string
	for i := range known {
		for _, name := range known[i].spellings() {
			byName[name], names = &known[i], append(names, name)
		}
	}
	name, value, attached := strings.Cut(arg, "=")
	matches := complete(names, name)
	switch short := byName[arg[:2]]; {
	case len(matches) == 1:
		return byName[matches[0]], value, attached, nil
	case len(matches) > 1:
		return nil, "", false, argparseErrorf("ambiguous option: %s could match %s", name, strings.Join(matches, ", "))
	case short != nil:
		return short, arg[2:], true, nil
	}
	return nil, "", false, argparseErrorf("unrecognized arguments: '%s'", arg)
}

// checkArgparse checks the constraints of all options, and records their defaults.
func (p *Parser) checkArgparse(v *Values) error {
	labels := map[string]string{}
	for _, o := range p.Options {
		v.defaults[o.name], labels[o.name] = o.fallback, o.label()
		if o.required && !v.Has(o.name) {
			return argparseErrorf("argument %s is required", o.label())
		}
	}
	for _, group := range p.Exclusive {
		var present, all []string
		for _, name := range v.Order {
			if slices.Contains(group.Names, name) && !slices.Contains(present, labels[name]) {
				present = append(present, labels[name])
			}
		}
		for _, name := range group.Names {
			all = append(all, labels[name])
		}
		if len(present) > 1 {
			return argparseErrorf("argument %s: not allowed with argument %s", present[1], present[0])
		}
		if len(present) == 0 && group.Required {
			return argparseErrorf("one of the arguments %s is required", strings.Join(all, " "))
		}
	}
	return nil
}

func (o *Option) label() string { return strings.Join(o.spellings(), "/") }

func (o *Option) typeName() string {
	return map[int]string{0: "Double", 16: "Short", 32: "Integer", 64: "Long"}[o.bits]
}
