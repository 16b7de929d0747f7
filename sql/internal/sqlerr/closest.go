package sqlerr

import (
	"strings"

	"github.com/moldau/moldau/internal/base/spelling"
)

// closestMax is the length of the longest name for which Closest looks for a match.
const closestMax = 100

// Closest returns the candidate that name most likely misspells, or "". It ignores case.
func Closest(name string, candidates []string) string {
	if len(name) > closestMax {
		return ""
	}
	name = strings.ToUpper(name)
	best, bestDistance := "", min((len(name)+1)/3, 3)+1
	for _, candidate := range candidates {
		if d := spelling.Distance(name, strings.ToUpper(candidate), 1, bestDistance); d < bestDistance {
			best, bestDistance = candidate, d
		}
	}
	return best
}
