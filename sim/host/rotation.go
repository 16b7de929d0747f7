package main

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/sim/internal/harness"
)

// rotation returns the scenarios among which a sweep spreads its seeds. Each appears as often as its
// weight, at even distances, so that a short sweep has the same shares as a long one.
func rotation(scenarios []harness.Scenario) []harness.Scenario {
	list := slices.Clone(scenarios)
	for _, s := range scenarios {
		for i, n := s.Weight-1, len(list); i > 0; i-- {
			list = slices.Insert(list, i*n/s.Weight, s)
		}
	}
	return list
}

// heaviestFirst sorts the jobs of a spread sweep for a search that may end before its first rotation does.
// The scenarios of weight 1 come last in each rotation, because most of them replay one situation.
func heaviestFirst(jobs []job, scenarios []harness.Scenario) []job {
	weights, runs, due := map[string]int{}, map[string]int{}, map[job]float64{}
	for _, s := range scenarios {
		weights[s.Name] = max(s.Weight, 1)
	}
	for _, j := range jobs {
		runs[j.scenario]++
		due[j] = float64(runs[j.scenario]) / float64(weights[j.scenario])
	}
	return slices.SortedStableFunc(slices.Values(jobs), func(a, b job) int { return cmp.Compare(due[a], due[b]) })
}
