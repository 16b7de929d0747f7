package options

import (
	"slices"
	"strconv"
	"strings"
)

// Values holds a parsed command line. Parse has checked the types of all values, so the accessors
// return no errors. They return the default or the zero value for an absent option.
type Values struct {
	// Command is the name of the subcommand, or "".
	Command string
	// Order lists the name of each option in command line order, including repetitions.
	Order []string
	// Rest holds the arguments that belong to no option. Only jopt-simple allows them.
	Rest []string

	given, defaults map[string][]string
}

func (v *Values) add(o *Option, values ...string) {
	v.Order = append(v.Order, o.name)
	if o.split && len(values) == 1 {
		values = strings.FieldsFunc(values[0], func(r rune) bool { return r == ',' })
	}
	v.given[o.name] = append(v.given[o.name], values...)
}

// Has reports whether at least one of the options is on the command line.
func (v *Values) Has(names ...string) bool { return v.Count(names...) > 0 }

// Count returns how many of the options are on the command line.
func (v *Values) Count(names ...string) (n int) {
	for _, name := range names {
		if _, ok := v.given[name]; ok {
			n++
		}
	}
	return n
}

// Strings returns all values of an option.
func (v *Values) Strings(name string) []string {
	if len(v.given[name]) == 0 {
		return slices.Clone(v.defaults[name])
	}
	return slices.Clone(v.given[name])
}

// String returns the last value of an option.
func (v *Values) String(name string) string {
	if values := v.Strings(name); len(values) > 0 {
		return values[len(values)-1]
	}
	return ""
}

// Long returns the value of an integer option.
func (v *Values) Long(name string) int64 {
	n, _ := strconv.ParseInt(v.String(name), 10, 64)
	return n
}

// Int returns the value of an Int or Short option.
func (v *Values) Int(name string) int32 { return int32(v.Long(name)) }

// Double returns the value of a Double option.
func (v *Values) Double(name string) float64 {
	f, _ := strconv.ParseFloat(v.String(name), 64)
	return f
}

// Require returns an *Error if one of the options is absent.
func (v *Values) Require(names ...string) error {
	for _, name := range names {
		if !v.Has(name) {
			return Errorf(`Missing required argument "[%s]"`, name)
		}
	}
	return nil
}

// Exclude returns an *Error if the option used is present together with one of the others. The
// others may include used.
func (v *Values) Exclude(used string, others ...string) error {
	for _, other := range others {
		if other != used && v.Has(used) && v.Has(other) {
			return Errorf(`Option "[%s]" can't be used with option "[%s]"`, used, other)
		}
	}
	return nil
}

// AtMostOne returns an *Error if two of the options are present.
func (v *Values) AtMostOne(names ...string) error {
	for _, name := range names {
		if err := v.Exclude(name, names...); err != nil {
			return err
		}
	}
	return nil
}
