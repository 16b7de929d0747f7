package options

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// parseJopt applies the rules of jopt-simple. A name may have one dash or two. A value follows "="
// or is the next argument, even if that argument starts with a dash.
func (p *Parser) parseJopt(v *Values, args []string) error {
	if len(args) == 0 {
		return ErrHelp
	}
	known := append(slices.Clone(p.Options), Flag("help", ""), Flag("version", ""))
	for i := 0; i < len(args); i++ {
		if args[i] == "--" {
			v.Rest = append(v.Rest, args[i+1:]...)
			break
		}
		if !isOption(args[i]) {
			v.Rest = append(v.Rest, args[i])
			continue
		}
		name, value, attached := strings.Cut(strings.TrimPrefix(args[i][1:], "-"), "=")
		o := p.findJopt(known, name)
		more := i+1 < len(args)
		switch {
		case o == nil:
			if first, size := utf8.DecodeRuneInString(name); size > 0 && args[i][1] != '-' {
				name = string(first) // an unknown name with one dash is a list of short options
			}
			return Errorf("%s is not a recognized option", name)
		case o.arg == "":
			v.add(o)
		case attached:
			v.add(o, value)
		case o.optional && (!more || isOption(args[i+1]) && (o.bits == 0 || !o.valid(args[i+1]))):
			v.add(o)
		case !more:
			return Errorf("Option %s requires an argument", o.name)
		default:
			i++
			v.add(o, args[i])
		}
	}
	switch {
	case v.Has("help"):
		return ErrHelp
	case v.Has("version"):
		return ErrVersion
	}
	return p.checkJopt(v)
}

func isOption(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// findJopt returns the option with the given name, or nil.
func (p *Parser) findJopt(known []Option, name string) (found *Option) {
	prefixes := 0
	for i := range known {
		o := &known[i]
		if name == o.name || name != "" && name == o.alias {
			return o
		}
		if p.Abbreviations && strings.HasPrefix(o.name, name) {
			found = o
			prefixes++
		}
	}
	if prefixes != 1 {
		return nil
	}
	return found
}

// checkJopt checks the constraints and types of all options, and records their defaults.
func (p *Parser) checkJopt(v *Values) error {
	var missing, unavailable []string
	for _, o := range p.Options {
		v.defaults[o.name] = o.fallback
		if o.required && !v.Has(o.name) {
			missing = append(missing, o.name)
		}
		if o.needs != nil && v.Has(o.name) && !v.Has(o.needs...) {
			unavailable = append(unavailable, o.name)
		}
	}
	if missing != nil {
		return Errorf("Missing required option(s) [%s]", strings.Join(missing, ", "))
	}
	if unavailable != nil {
		return Errorf("Option(s) [%s] are unavailable given other options on the command line", strings.Join(unavailable, ", "))
	}
	for _, o := range p.Options {
		if len(v.given[o.name]) > 1 && !o.repeated {
			return Errorf("Found multiple arguments for option %s, but you asked for only one", o.name)
		}
		for _, value := range v.given[o.name] {
			if !o.valid(value) {
				return Errorf("Cannot parse argument '%s' of option %s", value, o.name)
			}
		}
	}
	return nil
}
