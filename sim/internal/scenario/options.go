package scenario

import "github.com/moldau/moldau/sim/internal/harness"

// ParseOptions parses space-separated key=value pairs. An error lists the valid keys or values.
func ParseOptions(text string) (harness.Changes, error) {
	return harness.ParseOptions(text, checkFeatures)
}
