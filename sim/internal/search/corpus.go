package search

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

const (
	// A state is rare if at most one of rareOneIn runs has reached it, or at most fewRuns runs.
	rareOneIn, fewRuns = 16, 3
	// entriesMax is the maximum number of kept plans.
	entriesMax = 256
	// luck discounts the states of a kept plan's own run, because the plan was kept for them.
	luck = 0.5
	// forgottenBelow is the count below which an aged corpus forgets a state.
	forgottenBelow = 0.5
)

// Corpus is what a search has learned. The zero value is empty, and its JSON encoding is complete.
type Corpus struct {
	// Version identifies the code of the latest sweep.
	Version string `json:"version"`
	// Total holds the runs of all scenarios.
	Total     yield                        `json:"total"`
	Scenarios map[string]*yield            `json:"scenarios"`
	Features  map[string]map[string]*yield `json:"features"` // by scenario
	// Pairs holds the pairs of rare states that one run has reached.
	Pairs   map[string]bool `json:"pairs"`
	Entries []*entry        `json:"entries"`
}

// yield sums up runs. The numbers are fractional because old runs count less.
type yield struct {
	Runs       float64            `json:"runs"`
	CPUSeconds float64            `json:"cpuSeconds"`
	Reached    map[string]float64 `json:"reached"` // runs by state
}

// entry is a kept plan.
type entry struct {
	Plan Plan `json:"plan"`
	// Moments holds the time at which the run first reached each rare state. It is nil after an edit,
	// because the plan then produces another run.
	Moments map[string]time.Duration `json:"moments,omitzero"`
	// Yield holds the rare states of the run and of its variations.
	Yield yield `json:"yield"`
}

func (y *yield) add(cpu time.Duration, states []string, weight float64) {
	if y.Reached == nil {
		y.Reached = map[string]float64{}
	}
	y.Runs++
	y.CPUSeconds += cpu.Seconds()
	for _, name := range states {
		y.Reached[name] += weight
	}
}

func (y *yield) halve() {
	y.Runs /= 2
	y.CPUSeconds /= 2
	for name := range y.Reached { //det:ok entries are independent
		y.Reached[name] /= 2
	}
}

// yieldOf returns the named yield, which it adds if necessary.
func yieldOf(yields map[string]*yield, name string) *yield {
	if yields[name] == nil {
		yields[name] = &yield{}
	}
	return yields[name]
}

func sorted[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m)) //det:ok sorted
}

// worth returns what it is worth to reach a state once more.
func (c *Corpus) worth(state string) float64 {
	runs := c.Total.Reached[state]
	if runs == 0 { // forgotten
		return 0
	}
	return 1 / ((runs + 1) * math.Sqrt(runs+1))
}

// value returns the worth that a yield has brought per CPU second.
func (c *Corpus) value(y *yield) (sum float64) {
	const cpuSecondsMin = 0.1
	for _, name := range sorted(y.Reached) {
		sum += y.Reached[name] * c.worth(name)
	}
	return sum / max(y.CPUSeconds, cpuSecondsMin)
}

// rare returns those of the states that are rare.
func (c *Corpus) rare(states []string) []string {
	limit := max(c.Total.Runs/rareOneIn, fewRuns)
	return slices.DeleteFunc(slices.Clone(states), func(name string) bool { return c.Total.Reached[name] > limit })
}

// addPairs records the pairs of sorted states, and returns the number of new pairs.
func (c *Corpus) addPairs(states []string) (added int) {
	for i, first := range states {
		for _, second := range states[i+1:] {
			pair := first + " " + second
			if !c.Pairs[pair] {
				c.Pairs[pair] = true
				added++
			}
		}
	}
	return added
}

// keep adds a plan, and removes the least valuable plan from a full corpus.
func (c *Corpus) keep(e *entry) {
	c.Entries = append(c.Entries, e)
	if len(c.Entries) > entriesMax {
		worst := slices.MinFunc(c.Entries, func(a, b *entry) int { return cmp.Compare(c.value(&a.Yield), c.value(&b.Yield)) })
		c.Entries = slices.DeleteFunc(c.Entries, func(e *entry) bool { return e == worst })
	}
}

// Update adapts the corpus to a version of the code. It removes the plans, scenarios and features
// for which valid returns false.
//
// After an edit, a seed still chooses much the same cluster, clients and bounds, but the run takes
// another course. The plans therefore stay without their moments, and all earlier runs count half.
func (c *Corpus) Update(version string, valid func(scenario, feature string) bool) {
	c.Entries = slices.DeleteFunc(c.Entries, func(e *entry) bool { return e == nil || !valid(e.Plan.Scenario, e.Plan.Feature) })
	maps.DeleteFunc(c.Scenarios, func(name string, y *yield) bool { return y == nil || !valid(name, "") })
	for _, scenario := range sorted(c.Features) {
		maps.DeleteFunc(c.Features[scenario], func(name string, y *yield) bool { return y == nil || !valid(scenario, name) })
	}
	if c.Version == version {
		return
	}
	c.Version, c.Pairs = version, nil
	c.Total.halve()
	maps.DeleteFunc(c.Total.Reached, func(_ string, runs float64) bool { return runs < forgottenBelow })
	for _, scenario := range sorted(c.Scenarios) {
		c.Scenarios[scenario].halve()
		for _, name := range sorted(c.Features[scenario]) {
			c.Features[scenario][name].halve()
		}
	}
	for _, e := range c.Entries {
		e.Moments = nil
		e.Yield.halve()
	}
}
