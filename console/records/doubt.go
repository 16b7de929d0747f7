package records

import (
	"cmp"
	"fmt"
	"regexp"
)

// A filter has three results, like a condition in SQL. For the third, it returns false and sets Record.doubt.

// Match reports whether a record matches. If the filter cannot be evaluated for the record, doubt is the cause.
// A nil Filter matches all records.
func (f Filter) Match(r *Record) (matches bool, doubt string) {
	if f == nil {
		return true, ""
	}
	r.doubt = ""
	if f(r) {
		r.doubt = ""
		return true, ""
	}
	return false, r.doubt
}

// UndecidedError ends work that must not omit a record for which the filter cannot be evaluated.
type UndecidedError struct {
	Doubt string // the record's position, and the cause
}

func (e UndecidedError) Error() string {
	return "cannot evaluate the filter for the message in " + e.Doubt +
		`; to skip such messages, write try(CONDITION) or try("TEXT")`
}

func or(f, g Filter) Filter {
	return func(r *Record) bool {
		matches, doubt := f.Match(r)
		if matches {
			return true
		}
		matches, other := g.Match(r)
		r.doubt = cmp.Or(doubt, other)
		return matches
	}
}

func and(f, g Filter) Filter {
	return func(r *Record) bool {
		matches, doubt := f.Match(r)
		if !matches && doubt == "" {
			return false
		}
		both, other := g.Match(r)
		if both || other != "" {
			r.doubt = cmp.Or(doubt, other)
		}
		return matches && both
	}
}

func not(f Filter) Filter {
	return func(r *Record) bool {
		matches, doubt := f.Match(r)
		return !matches && doubt == ""
	}
}

// try returns a filter that does not match the records for which f cannot be evaluated.
func try(f Filter) Filter {
	return func(r *Record) bool {
		matches, _ := f.Match(r)
		r.doubt = ""
		return matches
	}
}

// doubtAboutText returns why the text of a key or value is unknown, or nothing if it is known.
func doubtAboutText(data []byte, d *Decoded, f Format) string {
	if d.Error == "" || f != "" {
		return ""
	}
	if !d.Unavailable && f.shown(data, d).Type != "" { // the first bytes of a number only looked like a schema ID
		return ""
	}
	return d.Error
}

// doubtAboutFields returns why the fields of a key or value are unknown, or nothing if they are known.
func doubtAboutFields(data []byte, d *Decoded, f Format) string {
	switch {
	case d.Error != "":
		return doubtAboutText(data, d, f)
	case d.JSON != nil, isText(data), f.shown(data, d).Type != "":
		return ""
	}
	return "the data is binary, and no schema is available to find its fields"
}

// formattedNumber matches a number with separators, a currency sign or a percent sign.
var formattedNumber = regexp.MustCompile(`^[-+−]?\p{Sc}? ?[-+−]?\d[\d.,'’_ \x{a0}\x{202f}]*[\p{Sc}%]?$`)

// formattedBytesMax is the length above which text is not taken for a formatted number.
const formattedBytesMax = 40

// isFormatted reports whether text that is not a plain number is a formatted one.
func isFormatted(text []byte) bool {
	return len(text) <= formattedBytesMax && formattedNumber.Match(text)
}

func errNotANumber(want token) error {
	return fmt.Errorf("%q at character %d is not a plain number: omit separators, units and currency signs, "+
		"as in 1000.5", want.text, want.at)
}
