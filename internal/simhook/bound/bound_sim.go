//go:build moldau_sim

package bound

type choice struct {
	value   int64
	changed bool
}

// A guest executes one run on one thread and never preempts a goroutine, so this state needs no
// lock.
var (
	chooser Chooser
	choices = map[string]choice{}
)

// Of returns the run's value for a bound. It never exceeds value.
func Of[T Integer](name string, value, least, most T) T {
	c, known := choices[name]
	if !known && chooser != nil {
		c.value, c.changed = chooser.Bound(name, int64(least), int64(most))
		choices[name] = c
	}
	if c.changed {
		return min(value, T(c.value))
	}
	return value
}

// Raise returns the value of a counter, or the run's minimum for the counter if that is higher.
func Raise[T Integer](name string, value T, edges ...T) T {
	c, known := choices[name]
	if !known && chooser != nil {
		wide := make([]int64, len(edges))
		for i, edge := range edges {
			wide[i] = int64(edge)
		}
		c.value, c.changed = chooser.Counter(name, wide)
		choices[name] = c
	}
	if c.changed {
		return max(value, T(c.value))
	}
	return value
}

// Set installs the simulator's choices.
func Set(c Chooser) {
	chooser = c
	clear(choices)
}
