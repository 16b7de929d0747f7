package fakes

import (
	"slices"
	"time"
)

// Budget is a limit on the number of operations in a sliding window. It is not safe for concurrent use.
type Budget struct {
	Limit  int
	Window time.Duration

	used []time.Time
}

// Take counts an operation, unless the budget is used up.
func (b *Budget) Take(now time.Time) bool {
	if b.Used(now) >= b.Limit {
		return false
	}
	b.used = append(b.used, now)
	return true
}

// Used returns the number of operations in the window that ends at now.
func (b *Budget) Used(now time.Time) int {
	current := slices.IndexFunc(b.used, func(at time.Time) bool { return now.Sub(at) < b.Window })
	if current < 0 {
		current = len(b.used)
	}
	b.used = b.used[current:]
	return len(b.used)
}
