package sdk

import (
	"regexp"

	"github.com/moldau/moldau/internal/java/regex"
)

// ParseRegex compiles a Java regular expression that must match an entire string. Lookaround and
// backreferences are not supported.
func ParseRegex(text string) (*regexp.Regexp, error) { return regex.CompileLinear(text) }

// Replacement converts a Java replacement string, with references such as $1 or ${name}, to Go's
// syntax.
func Replacement(text string) string { return regex.GoReplacement(text) }

// IsRegex is a Key.Check function that validates a regular expression.
func IsRegex(value string) error {
	_, err := ParseRegex(value)
	return err
}
