package audit

import (
	"strings"

	"github.com/moldau/moldau/internal/security/redact"
)

// Hidden replaces a value that may be a secret.
const Hidden = "(hidden)"

// Assignment returns a line of Entry.Values, such as retention.ms=1000. A nil value removes the property. The result
// omits what looks like a secret.
func Assignment(name, operator string, value *string) string {
	var text string
	switch {
	case value == nil:
		text = name + " (removed)"
	case redact.IsSecretName(name):
		text = name + operator + Hidden
	default:
		text = name + operator + redact.Text(redact.Value(*value))
	}
	return strings.ReplaceAll(text, "\n", " ")
}
