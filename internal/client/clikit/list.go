package clikit

import (
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// SplitNames returns the names in the values of a repeatable flag. Commas and white space separate
// them, so that a value can be the content of a file. A list flag of package pflag would silently drop
// all lines but the first. An empty element stays in the result, because it is usually an unset variable.
func SplitNames(values []string) (names []string) {
	for _, value := range values {
		value, _ = textfile.ToUTF8(value) // the caller rejects a name with a replaced character
		value = strings.TrimSpace(value)
		for element := range strings.SplitSeq(strings.TrimSuffix(value, ","), ",") {
			words := strings.Fields(element)
			if len(words) == 0 {
				words = []string{""}
			}
			names = append(names, words...)
		}
	}
	return names
}
