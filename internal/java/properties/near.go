package properties

import "strings"

// nearMax is the maximum edit distance between a name and its suggestion. nameLenMax limits the
// work.
const (
	nearMax    = 4
	nameLenMax = 256 // bytes
)

// Near returns the element of names that is most similar to name, or "" if none is similar enough.
func Near(name string, names []string) string {
	if len(name) > nameLenMax {
		return ""
	}
	// Kafka's container image spells node.id as the environment variable KAFKA_NODE_ID.
	name = strings.ReplaceAll(strings.TrimPrefix(strings.ToLower(name), "kafka_"), "_", ".")
	best, at := "", min(nearMax, len(name)/3)+1
	for _, candidate := range names {
		if d := distance(name, candidate, at); d < at {
			best, at = candidate, d
		}
	}
	return best
}

// distance returns the edit distance from a to b in bytes, or limit if it is at least that.
func distance(a, b string, limit int) int {
	if len(a)-len(b) >= limit || len(b)-len(a) >= limit {
		return limit
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		diagonal, least := row[0], i
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := diagonal
			if a[i-1] != b[j-1] {
				cost++
			}
			diagonal = row[j]
			row[j] = min(cost, row[j]+1, row[j-1]+1)
			least = min(least, row[j])
		}
		if least >= limit {
			return limit
		}
	}
	return row[len(b)]
}
