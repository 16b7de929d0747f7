package spelling

import "slices"

// Distance returns the cost of the edits that turn a into b, or limit if the cost is higher. Inserting,
// deleting or replacing a byte costs 1. Swapping two adjacent bytes costs swapCost, which is 1 or 2.
func Distance(a, b string, swapCost, limit int) int {
	if max(len(a)-len(b), len(b)-len(a)) >= limit {
		return limit
	}
	older, previous, current := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range previous {
		previous[j] = j
	}
	for i := 1; i <= len(a); i++ {
		current[0] = i
		for j := 1; j <= len(b); j++ {
			replacement := previous[j-1]
			if a[i-1] != b[j-1] {
				replacement++
			}
			current[j] = min(previous[j]+1, current[j-1]+1, replacement)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				current[j] = min(current[j], older[j-2]+swapCost)
			}
		}
		if slices.Min(current) >= limit {
			return limit
		}
		older, previous, current = previous, current, older
	}
	return min(previous[len(b)], limit)
}
