package search

import "slices"

// Tally counts the runs of a sweep that reached each state.
type Tally struct {
	Runs       int            `json:"runs"`
	CPUSeconds float64        `json:"cpuSeconds"`
	Reached    map[string]int `json:"reached"`
}

// Add counts a run.
func (t *Tally) Add(cpuSeconds float64, states []string) {
	if t.Reached == nil {
		t.Reached = map[string]int{}
	}
	t.Runs++
	t.CPUSeconds += cpuSeconds
	for _, name := range states {
		t.Reached[name]++
	}
}

// RarestTenth returns the tenth of the states that the fewest runs reached, with all that tie with
// the last of them. That tenth omits the states that no run reached, which may be unreachable.
func (t *Tally) RarestTenth(states []string) (rarest, unreached []string) {
	var counts []int
	for _, name := range states {
		if t.Reached[name] == 0 {
			unreached = append(unreached, name)
		} else {
			counts = append(counts, t.Reached[name])
		}
	}
	slices.Sort(counts)
	for _, name := range states {
		if t.Reached[name] > 0 && t.Reached[name] <= counts[(len(counts)-1)/10] {
			rarest = append(rarest, name)
		}
	}
	return rarest, unreached
}

// Count returns how often runs reached the states, and how many of the states they reached.
func (t *Tally) Count(states []string) (times, distinct int) {
	for _, name := range states {
		times += t.Reached[name]
		distinct += min(t.Reached[name], 1)
	}
	return times, distinct
}
