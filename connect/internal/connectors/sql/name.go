package sql

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
)

// splitName splits a qualified name such as public.orders or public."a.b" into its parts.
func splitName(name string) (parts []string) {
	for {
		part, rest, more := strings.Cut(name, ".")
		if m := quotedPart.FindStringSubmatch(name); m != nil {
			part, rest, more = strings.ReplaceAll(m[1], `""`, `"`), name[len(m[0]):], m[2] != ""
		}
		if parts = append(parts, part); !more {
			return parts
		}
		name = rest
	}
}

var quotedPart = regexp.MustCompile(`^"((?:[^"]|"")+)"(\.|$)`)

// joinName reverses splitName.
func joinName(parts ...string) string {
	out := make([]string, len(parts))
	for i, p := range parts {
		if out[i] = p; strings.ContainsAny(p, `."`) {
			out[i] = `"` + strings.ReplaceAll(p, `"`, `""`) + `"`
		}
	}
	return strings.Join(out, ".")
}

// sameName reports whether the database treats two column names as equal.
func (d *dialect) sameName(a, b string) bool {
	return a == b || !d.numbered && strings.EqualFold(a, b) && (d.name == "mysql" || asciiLower(a) == asciiLower(b))
}

// asciiLower folds the case of a name as SQLite does.
func asciiLower(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, name)
}

// The maximum lengths of a name. PostgreSQL truncates a longer name, so that two tables or columns
// could become one.
const postgresNameBytes, mysqlNameCharacters = 63, 64

// checkName returns an error if the database cannot represent the name of a table or a column.
func (d *dialect) checkName(name string) error {
	switch {
	case name == "" || strings.ContainsRune(name, 0):
		return fmt.Errorf("%q is not a valid name", name)
	case d.name == "postgresql" && len(name) > postgresNameBytes:
		return fmt.Errorf("the name %s is longer than PostgreSQL's limit of %d bytes", name, postgresNameBytes)
	case d.name == "mysql" && utf8.RuneCountInString(name) > mysqlNameCharacters:
		return fmt.Errorf("the name %s is longer than MySQL's limit of %d characters", name, mysqlNameCharacters)
	}
	return nil
}

const (
	formatKey    = "table.name.format"
	sourcePrefix = "${source."
)

var placeholderPattern = regexp.MustCompile(`\$\{[^}]*\}`)

// formatProblems checks the placeholders of table.name.format.
func formatProblems(c *sdk.Config) (wrong []sdk.Problem) {
	for _, p := range placeholderPattern.FindAllString(c.Text(formatKey), -1) {
		if p != "${topic}" && !strings.HasPrefix(p, sourcePrefix) {
			wrong = append(wrong, sdk.Problem{Key: formatKey, Text: fmt.Sprintf("the placeholder %s is not supported: use ${topic}, or a field of the source block such as ${source.table}", p)})
		}
	}
	return wrong
}

// tableName returns the table for a record. source is the source block of a change event, or nil.
func tableName(c *sdk.Config, topic string, source *sdk.Struct) (name string, err error) {
	if c.Bool(flatKey) && strings.Count(topic, ".") > 1 {
		topic = strings.ReplaceAll(topic, ".", "_")
	}
	format := strings.ReplaceAll(c.Text(formatKey), "${topic}", topic)
	if !strings.Contains(format, sourcePrefix) {
		return format, nil
	}
	if source == nil {
		return "", errors.New(formatKey + " uses the source block, but the value is not a change event: remove the transform that unwraps events, or use ${topic}")
	}
	const hidden = "${source_" // the dots of placeholders and of their values do not separate parts
	parts := splitName(strings.ReplaceAll(format, sourcePrefix, hidden))
	for i := range parts {
		parts[i] = placeholderPattern.ReplaceAllStringFunc(parts[i], func(p string) string {
			field := strings.TrimSuffix(strings.TrimPrefix(p, hidden), "}")
			text, _ := sdk.Cast(source.Get(field), sdk.String)
			if text == nil {
				err = fmt.Errorf("%s uses source.%s, but the event has no such field", formatKey, field)
			}
			return fmt.Sprint(text)
		})
	}
	return joinName(parts...), err
}
