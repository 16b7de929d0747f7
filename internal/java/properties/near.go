package properties

import (
	"strings"

	"github.com/moldau/moldau/internal/base/spelling"
)

// nearMax is the maximum edit distance between a name and its suggestion. nameLenMax limits the
// work.
const (
	nearMax    = 4
	nameLenMax = 256 // bytes
)

// swapCost counts swapped letters as two edits. Callers reject some properties that are near a known
// name, so a lower cost would reject configurations that are valid today.
const swapCost = 2

// Near returns the element of names that is most similar to name, or "" if none is similar enough.
func Near(name string, names []string) string {
	if len(name) > nameLenMax {
		return ""
	}
	// Kafka's container image spells node.id as the environment variable KAFKA_NODE_ID.
	name = strings.ReplaceAll(strings.TrimPrefix(strings.ToLower(name), "kafka_"), "_", ".")
	best, at := "", min(nearMax, len(name)/3)+1
	for _, candidate := range names {
		if d := spelling.Distance(name, candidate, swapCost, at); d < at {
			best, at = candidate, d
		}
	}
	return best
}
