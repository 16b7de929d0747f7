package function

import (
	"errors"

	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/sql/internal/row"
)

func defineRegexps(l *library) {
	l.category = categoryRegexp
	l.define("REGEXP_EXTRACT", "Returns the first match of a pattern, or a group of that match, or NULL.").
		bind("pattern STRING, text STRING, [group INT] -> STRING", withRegexp(0, func(re *regex.Regexp, a []row.Value) (row.Value, error) {
			matches, err := extract(re, a, 1)
			return optional(matches.Elems(), 0, row.Null), err
		}))
	l.define("REGEXP_EXTRACT_ALL", "Returns all matches of a pattern, or a group of each match.").
		bind("pattern STRING, text STRING, [group INT] -> ARRAY<STRING>", withRegexp(0, func(re *regex.Regexp, a []row.Value) (row.Value, error) {
			return extract(re, a, -1)
		}))
	l.define("REGEXP_REPLACE", "Replaces each match of a pattern. The replacement refers to groups as $1 or ${name}.").
		bind("text STRING, pattern STRING, replacement STRING -> STRING", withRegexp(1, func(re *regex.Regexp, a []row.Value) (row.Value, error) {
			s, err := re.ReplaceAll(a[0].Str(), a[2].Str(), MaxLength)
			return row.String(s), err
		}))
	l.define("REGEXP_SPLIT_TO_ARRAY", "Splits text at each match of a pattern.").
		bind("text STRING, pattern STRING -> ARRAY<STRING>", withRegexp(1, func(re *regex.Regexp, a []row.Value) (row.Value, error) {
			parts, err := re.Split(a[0].Str())
			return codeUnits.list(parts), err
		}))
}

// withRegexp binds a function whose argument with the given index is a regular expression.
func withRegexp(index int, f func(*regex.Regexp, []row.Value) (row.Value, error)) func(*Call) Eval {
	return func(*Call) Eval {
		compile := Prepared(regex.Compile)
		return func(a []row.Value) (row.Value, error) {
			re, err := compile(a[index].Str())
			if err != nil {
				return row.Null, err
			}
			return f(re, a)
		}
	}
}

func extract(re *regex.Regexp, a []row.Value, limit int) (row.Value, error) {
	text, group := a[1].Str(), int(optional(a, 2, row.Int(0)).Int())
	if group < 0 {
		return row.Null, errors.New("the group must not be negative")
	}
	if group > re.Groups() {
		return row.Null, nil
	}
	matches, err := re.Find(text, limit)
	elems := make([]row.Value, len(matches))
	for i, m := range matches {
		if m[2*group] >= 0 {
			elems[i] = row.String(text[m[2*group]:m[2*group+1]])
		}
	}
	return row.List(elems), err
}
