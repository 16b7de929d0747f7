// Package shrink searches for a smaller run that has the same violation as a failed run.
//
// The search is pure: it proposes cases, and the caller runs them. Every removal changes the order
// of goroutines in the rest of the run, so a case may pass only because a fault missed its moment.
// The search therefore tries several variants of a case, in which the faults start slightly later.
package shrink

import (
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/replay"
)

// Case is a run of the failed seed.
type Case struct {
	// Duration is the time during which clients run and faults are injected.
	Duration time.Duration
	replay.Reduction
}

// Failure describes the failed run.
type Failure struct {
	Case   Case
	Record replay.Record
	// Nodes is the number of nodes, or 0 if none may be removed.
	Nodes int
}

// Oracle runs cases and returns the index of the first case that has the violation, or -1. It ends
// the search early by always returning -1.
type Oracle func(cases []Case) int

const (
	durationMin = time.Second            // the shortest run
	resolution  = 500 * time.Millisecond // the precision of the search for the shortest duration
	gapMin      = time.Second            // the quiet time that remains before a round
	// variantDelay is the delay of the faults from one variant to the next. It is longer than a
	// request takes, and does not divide the usual timer intervals.
	variantDelay = 17 * time.Millisecond
	// A step of the search spends about stepRuns runs, within these limits for each candidate.
	stepRuns, variantsMin, variantsMax = 12, 2, 4
	// fixVariants is the number of variants when the schedule is fixed. Rounds can be removed only
	// after that step has succeeded.
	fixVariants = 8
	// passes is the number of times that all steps run. One removal often enables another.
	passes = 2
	// While more than fewRounds remain, the search multiplies its variants, up to effortMax times. A
	// violation that needs a rare race appears in few variants.
	fewRounds, effortMax = 3, 8
)

// Search returns the smallest case that it finds. The oracle has confirmed the result, unless the
// result is f.Case.
func Search(f Failure, oracle Oracle) Case {
	s := &search{failure: f, best: f.Case, oracle: oracle, effort: 1, passed: map[key]bool{}}
	s.endEarly()
	for range passes {
		before := keyOf(s.best)
		s.shorten()
		s.fixSchedule()
		s.removeRounds()
		s.healAll()
		s.closeGaps()
		s.removeNodes()
		s.removeClients()
		if keyOf(s.best) == before {
			break
		}
	}
	s.shorten()
	for s.effort < effortMax && len(s.rounds()) > fewRounds {
		s.effort *= 2
		s.fixSchedule()
		s.removeRounds()
		s.shorten()
	}
	return s.best
}

// search is the state of Search.
type search struct {
	failure Failure
	oracle  Oracle
	best    Case
	effort  int          // multiplies the number of variants
	passed  map[key]bool // cases without the violation
}

// key identifies a case.
type key struct {
	duration  time.Duration
	reduction string
}

func keyOf(c Case) key { return key{c.Duration, c.Reduction.String()} }

// try adopts the first candidate that fails in any variant, and returns its index, or -1.
func (s *search) try(candidates ...Case) int {
	return s.tryVariants(s.effort*min(max(stepRuns/max(len(candidates), 1), variantsMin), variantsMax), candidates...)
}

func (s *search) tryVariants(variants int, candidates ...Case) int {
	var cases []Case
	var origins []int
	for v := range variants {
		for i, c := range candidates {
			if v > 0 && len(c.Rounds) == 0 {
				continue // there is nothing to delay
			}
			if c = delayed(c, 0, time.Duration(v)*variantDelay); !s.passed[keyOf(c)] {
				cases, origins = append(cases, c), append(origins, i)
			}
		}
	}
	if len(cases) == 0 {
		return -1
	}
	found := s.oracle(cases)
	for i, c := range cases {
		if i == found {
			s.best = c
			return origins[i]
		}
		s.passed[keyOf(c)] = true
	}
	return -1
}

// delayed returns c with the rounds from an index on, and the end, later by d.
func delayed(c Case, from int, d time.Duration) Case {
	c.Rounds, c.Duration = slices.Clone(c.Rounds), max(c.Duration+d, durationMin)
	for i := from; i < len(c.Rounds); i++ {
		c.Rounds[i].At += d
		c.Rounds[i].End += d
	}
	return c
}

// startedBy returns the rounds that start before the end of a run.
func startedBy(rounds []replay.Round, end time.Duration) []replay.Round {
	return slices.DeleteFunc(slices.Clone(rounds), func(r replay.Round) bool { return r.At >= end })
}

// endEarly tries the cheap ending, which makes all later steps faster. The faults stay the same, so
// variants are not needed.
func (s *search) endEarly() {
	if s.best.Ending != replay.Safety {
		c := s.best
		c.Ending = replay.Safety
		s.tryVariants(1, c)
	}
}

// shorten ends the run as early as possible, by bisection. A shorter run is identical to the longer
// run until it ends, so variants are not needed.
func (s *search) shorten() {
	for tooShort := durationMin - resolution; s.best.Duration-tooShort >= 2*resolution; {
		c := s.best
		c.Duration = ((tooShort + c.Duration) / 2).Truncate(time.Millisecond)
		c.Rounds = startedBy(c.Rounds, c.Duration)
		if s.tryVariants(1, c) < 0 {
			tooShort = c.Duration
		}
	}
}

// fixSchedule replaces the seed's choice of rounds with a list. After shorten, the cause is usually
// among the last rounds, so the candidates are growing suffixes.
func (s *search) fixSchedule() {
	if s.best.Fixed {
		return
	}
	rounds := s.rounds()
	candidates := []Case{s.withRounds(nil)}
	for n := 1; n < 2*len(rounds); n *= 2 {
		candidates = append(candidates, s.withRounds(rounds[max(len(rounds)-n, 0):]))
	}
	s.tryVariants(s.effort*fixVariants, candidates...)
}

// rounds returns the rounds of the best case.
func (s *search) rounds() []replay.Round {
	if s.best.Fixed {
		return s.best.Rounds
	}
	return startedBy(s.failure.Record.Rounds, s.best.Duration)
}

func (s *search) withRounds(rounds []replay.Round) Case {
	c := s.best
	c.Fixed, c.Rounds = true, rounds
	return c
}

// keepFew minimizes items. The function with returns the best case so far with only some items.
func keepFew[T any](s *search, items []T, with func(kept []T) Case) {
	minimize(items, func(subsets [][]T) int {
		var candidates []Case
		for _, kept := range subsets {
			candidates = append(candidates, with(kept))
		}
		return s.try(candidates...)
	})
}

// removeRounds removes whole tracks and then single rounds.
func (s *search) removeRounds() {
	// Variants change the start of a round, but not its track or its position in the stream.
	only := func(keep func(replay.Round) bool) Case {
		return s.withRounds(slices.DeleteFunc(slices.Clone(s.best.Rounds), func(r replay.Round) bool { return !keep(r) }))
	}
	keepFew(s, replay.Tracks(s.best.Rounds), func(kept []string) Case {
		return only(func(r replay.Round) bool { return slices.Contains(kept, r.Track) })
	})
	keepFew(s, s.best.Rounds, func(kept []replay.Round) Case {
		return only(func(r replay.Round) bool {
			return slices.ContainsFunc(kept, func(k replay.Round) bool { return k.Track == r.Track && k.Draws == r.Draws })
		})
	})
}

// healAll restarts all nodes at the heal.
func (s *search) healAll() {
	if c := s.best; !c.HealAll && len(s.failure.Record.LeftDead) > 0 {
		c.HealAll = true
		s.try(c)
	}
}

// closeGaps shortens the quiet time before each round, which removes the operations in that time.
func (s *search) closeGaps() {
	for i := range s.best.Rounds {
		var quietFrom time.Duration
		for _, r := range s.best.Rounds[:i] {
			quietFrom = max(quietFrom, r.End)
		}
		if excess := (s.best.Rounds[i].At - quietFrom - gapMin).Truncate(time.Millisecond); excess >= gapMin {
			s.try(delayed(s.best, i, -excess), delayed(s.best, i, -(excess/2).Truncate(time.Millisecond)))
		}
	}
}

// removeNodes tries clusters with fewer nodes, smallest first.
func (s *search) removeNodes() {
	var candidates []Case
	for n := 1; n < s.failure.Nodes && (s.best.Nodes == 0 || n < s.best.Nodes); n++ {
		c := s.best
		c.Nodes = n
		candidates = append(candidates, c)
	}
	s.try(candidates...)
}

// removeClients makes as many clients idle as possible.
func (s *search) removeClients() {
	without := func(clients, removed []string) []string {
		return slices.DeleteFunc(slices.Clone(clients), func(name string) bool { return slices.Contains(removed, name) })
	}
	idle := s.best.Idle
	running := without(s.failure.Record.Clients, idle)
	keepFew(s, running, func(kept []string) Case {
		c := s.best
		c.Idle = slices.Sorted(slices.Values(slices.Concat(idle, without(running, kept))))
		return c
	})
}
