package monitoring

import (
	"regexp"
	"strings"
)

// Scope adds a label matcher to each selector of a PromQL expression. A selector that starts with a matcher
// for the label cluster stays as it is.
func Scope(expr, matcher string) string {
	selector := regexp.MustCompile(`\b((?:kafka|moldau|process)_\w+|up)\b(\{cluster|\{)?`)
	return selector.ReplaceAllStringFunc(expr, func(start string) string {
		switch {
		case strings.HasSuffix(start, "{cluster"):
			return start
		case strings.HasSuffix(start, "{"):
			return start + matcher + ","
		}
		return start + "{" + matcher + "}"
	})
}
