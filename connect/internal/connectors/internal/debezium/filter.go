package debezium

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/secprops"
)

// Patterns is a list of regular expressions. Each expression matches a whole name and ignores case.
type Patterns []*regexp.Regexp

// ParsePatterns parses a comma-separated list. It returns nil for an empty list.
func ParsePatterns(text string) (out Patterns, err error) {
	for one := range strings.SplitSeq(text, ",") {
		if one = strings.TrimSpace(one); one == "" {
			continue
		}
		pattern, err := sdk.ParseRegex("(?i)" + one)
		if err != nil {
			return nil, fmt.Errorf("%q is not a valid regular expression: %w", one, cmp.Or(errors.Unwrap(err), err))
		}
		out = append(out, pattern)
	}
	return out, nil
}

// CheckPatterns is an sdk.Key.Check function for a list of patterns.
func CheckPatterns(value string) error {
	_, err := ParsePatterns(value)
	return err
}

// CheckHidden is like CheckPatterns for a list of columns whose values must not reach a topic. It also
// rejects quotes and comments, with which a pattern would match nothing.
func CheckHidden(value string) error {
	oneLine := strings.Join(strings.Fields(value), " ") // a list in JSON or YAML can have line breaks
	return cmp.Or(secprops.CheckValue("a list of columns", oneLine), CheckPatterns(value))
}

// Match reports whether any pattern matches a name.
func (p Patterns) Match(name string) bool {
	return slices.ContainsFunc(p, func(r *regexp.Regexp) bool { return r.MatchString(name) })
}

// Filter is a pair of an include list and an exclude list.
type Filter struct{ Include, Exclude Patterns }

// NewFilter reads the properties kind.include.list and kind.exclude.list.
func NewFilter(c *sdk.Config, kind string) (f Filter, err error) {
	if f.Include, err = ParsePatterns(c.Text(kind + ".include.list")); err == nil {
		f.Exclude, err = ParsePatterns(c.Text(kind + ".exclude.list"))
	}
	return f, err
}

// Allows reports whether a name passes the filter. An empty include list includes every name.
func (f Filter) Allows(name string) bool {
	return (len(f.Include) == 0 || f.Include.Match(name)) && !f.Exclude.Match(name)
}

// KeyRules is the value of message.key.columns.
type KeyRules []keyRule

// keyRule names the columns that form the record key for some tables.
type keyRule struct{ tables, columns Patterns }

// ParseKeyRules parses schema.table:column,column;schema.table:column.
func ParseKeyRules(text string) (rules KeyRules, err error) {
	for one := range strings.SplitSeq(text, ";") {
		if strings.TrimSpace(one) == "" {
			continue
		}
		tables, columns, _ := strings.Cut(one, ":")
		var r keyRule
		if r.tables, err = ParsePatterns(tables); err != nil {
			return nil, err
		}
		if r.columns, err = ParsePatterns(columns); err != nil {
			return nil, err
		}
		if r.tables == nil || r.columns == nil {
			return nil, fmt.Errorf("%q does not have the form schema.table:column,column", one)
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// CheckKeyRules is an sdk.Key.Check function for message.key.columns.
func CheckKeyRules(value string) error {
	_, err := ParseKeyRules(value)
	return err
}

// Key returns the columns that the rules name for a table, in the configured order. It returns nil
// if the rules name no column.
func (rules KeyRules) Key(table string, columns []string) (key []string) {
	for _, r := range rules {
		for _, pattern := range r.columns {
			for _, name := range columns {
				if r.tables.Match(table) && pattern.MatchString(name) && !slices.Contains(key, name) {
					key = append(key, name)
				}
			}
		}
	}
	return key
}
