package search

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/replay"
)

// shares holds each step's share of the CPU time. New seeds get almost half, because a variation
// keeps the settings of its seed, and many bugs need no state that has a name.
var shares = [...]struct {
	step  Step
	share float64
}{{Rotate, 0.2}, {Favor, 0.25}, {Vary, 0.15}, {Branch, 0.15}, {Approach, 0.2}, {Extend, 0.05}}

// durations holds the durations of new seeds. Many short runs reach more than a few long ones.
var durations = [...]time.Duration{10 * time.Second, 10 * time.Second, 20 * time.Second, 20 * time.Second, 40 * time.Second}

const (
	// A branch continues for branchFor, and an extension doubles the duration, up to durationMax.
	branchFor, durationMax = 10 * time.Second, 2 * time.Minute
	// An approach leaves its parent between leadMin and leadMax before a rare state. A shorter lead would change
	// no fault before the state, and a longer one would rarely reach it.
	leadMin, leadMax = 500 * time.Millisecond, 3 * time.Second
	// branchesMax limits the length of a plan's options.
	branchesMax = 8
	// seedMax keeps seeds short enough to read.
	seedMax = 1_000_000_000
)

// Config configures a search.
type Config struct {
	// Rotation lists the scenarios, each as often as its weight.
	Rotation []string
	// Duration, if not zero, is the duration of new seeds.
	Duration time.Duration
	Rand     *rand.Rand
}

// Search proposes plans, and learns from their results.
type Search struct {
	cfg    Config
	corpus *Corpus
	// untried holds the scenarios that neither the corpus nor this search has run.
	untried []string
	turn    int // index in cfg.Rotation
	spent   map[Step]time.Duration
}

// New returns a search that continues from a corpus, and adds to it.
func New(cfg Config, c *Corpus) *Search {
	if c.Scenarios == nil {
		c.Scenarios = map[string]*yield{}
	}
	if c.Features == nil {
		c.Features = map[string]map[string]*yield{}
	}
	if c.Pairs == nil {
		c.Pairs = map[string]bool{}
	}
	s := &Search{cfg: cfg, corpus: c, turn: cfg.Rand.IntN(len(cfg.Rotation)), spent: map[Step]time.Duration{}}
	for _, name := range cfg.Rotation {
		if c.Scenarios[name] == nil && !slices.Contains(s.untried, name) {
			s.untried = append(s.untried, name)
		}
	}
	return s
}

// Next returns the next plan. Several plans may be running at a time.
func (s *Search) Next() Proposal {
	p := s.propose(s.nextStep())
	p.Ending = replay.Mixed.Resolve(s.cfg.Rand)
	return p
}

// nextStep returns the step that is furthest behind its share, once every scenario has run.
func (s *Search) nextStep() Step {
	next := shares[0]
	for _, other := range shares {
		if len(s.untried) == 0 && s.spent[other.step].Seconds()/other.share < s.spent[next.step].Seconds()/next.share {
			next = other
		}
	}
	return next.step
}

// propose takes a step. If the corpus has nothing for that step, a new seed gets the step's time.
func (s *Search) propose(step Step) Proposal {
	p, ok := Proposal{}, false
	switch step {
	case Favor:
		p, ok = s.favor()
	case Vary:
		p, ok = s.vary()
	case Branch:
		p, ok = s.branch(0)
	case Approach:
		p, ok = s.branch(leadMin + time.Duration(s.cfg.Rand.Int64N(int64(leadMax-leadMin))))
	case Extend:
		p, ok = s.extend()
	}
	if !ok {
		p = s.rotate()
	}
	p.Step = step
	return p
}

func (s *Search) newSeed(scenario string) Proposal {
	duration := cmp.Or(s.cfg.Duration, durations[s.cfg.Rand.IntN(len(durations))])
	return Proposal{Plan: Plan{Scenario: scenario, Seed: 1 + s.cfg.Rand.Uint64N(seedMax), Duration: duration}}
}

func (s *Search) rotate() Proposal {
	if len(s.untried) > 0 {
		p := s.newSeed(s.untried[0])
		p.Duration = cmp.Or(s.cfg.Duration, durations[0])
		s.untried = s.untried[1:]
		return p
	}
	s.turn = (s.turn + 1) % len(s.cfg.Rotation)
	return s.newSeed(s.cfg.Rotation[s.turn])
}

func (s *Search) favor() (Proposal, bool) {
	scenario, ok := choose(s.cfg.Rand, sorted(s.corpus.Scenarios), func(name string) float64 {
		if !slices.Contains(s.cfg.Rotation, name) {
			return 0
		}
		return s.corpus.value(s.corpus.Scenarios[name])
	})
	p, features := s.newSeed(scenario), s.corpus.Features[scenario]
	p.Feature, _ = choose(s.cfg.Rand, sorted(features), func(name string) float64 { return s.corpus.value(features[name]) })
	return p, ok
}

// child returns a copy of a valuable plan among those that fit.
func (s *Search) child(fits func(*entry) bool) (Proposal, bool) {
	parent, ok := choose(s.cfg.Rand, s.corpus.Entries, func(e *entry) float64 {
		if !fits(e) || !slices.Contains(s.cfg.Rotation, e.Plan.Scenario) {
			return 0
		}
		return s.corpus.value(&e.Yield)
	})
	if !ok {
		return Proposal{}, false
	}
	return Proposal{Plan: parent.Plan, parent: parent}, true
}

// branchAt makes a plan repeat its parent until a time. It replaces the parent's later branches.
func (s *Search) branchAt(p *Proposal, at time.Duration) {
	earlier := slices.DeleteFunc(slices.Clone(p.Branches), func(b replay.Branch) bool { return b.At >= at })
	p.Branches, p.repeats = append(earlier, replay.Branch{At: at, Skip: uint16(1 + s.cfg.Rand.IntN(1<<16-1))}), at
}

func (s *Search) vary() (Proposal, bool) {
	p, ok := s.child(func(*entry) bool { return true })
	p.Nudge = 1 + s.cfg.Rand.IntN(replay.NudgeMax)
	s.branchAt(&p, 0)
	return p, ok
}

// branch repeats a plan until lead before a rare state.
func (s *Search) branch(lead time.Duration) (Proposal, bool) {
	p, ok := s.child(func(e *entry) bool { return len(e.Moments) > 0 && len(e.Plan.Branches) < branchesMax })
	if !ok {
		return p, false
	}
	state, ok := choose(s.cfg.Rand, sorted(p.parent.Moments), s.corpus.worth)
	at := max(p.parent.Moments[state]-lead, 0).Truncate(time.Millisecond) + time.Millisecond
	p.Duration = min(at+branchFor, max(p.Duration, durationMax))
	s.branchAt(&p, at)
	return p, ok
}

func (s *Search) extend() (Proposal, bool) {
	p, ok := s.child(func(e *entry) bool { return 2*e.Plan.Duration <= durationMax && len(e.Plan.Branches) < branchesMax })
	s.branchAt(&p, p.Duration)
	p.Duration *= 2
	return p, ok
}

// choose draws an item with a chance that is proportional to the square of its value. It returns
// false if no item has a value.
func choose[T any](draw *rand.Rand, items []T, value func(T) float64) (chosen T, ok bool) {
	var sum float64
	for _, item := range items {
		v := value(item)
		sum += v * v
		if v > 0 && draw.Float64()*sum <= v*v {
			chosen, ok = item, true
		}
	}
	return chosen, ok
}

// Lesson is what a run has added to the corpus.
type Lesson struct {
	States []string // reached for the first time
	Rare   int      // rare states that the run reached after the part that it repeated
	Pairs  int      // pairs of rare states that were reached for the first time
	Kept   bool
}

// Learn adds the result of a plan to the corpus. It keeps the plan if the run reached a new pair of
// rare states, or a state that few runs have reached. It never keeps a plan that failed, because its
// variations would report the same bug again.
func (s *Search) Learn(p Proposal, r Result) (l Lesson) {
	c, reached := s.corpus, p.Reached(r)
	s.spent[p.Step] += r.CPU
	for _, name := range reached {
		if c.Total.Reached[name] == 0 {
			l.States = append(l.States, name)
		}
	}
	c.Total.add(r.CPU, reached, 1)
	s.credit(p, r, reached)
	rare := c.rare(sorted(r.States))
	l.Rare, l.Pairs = len(c.rare(reached)), c.addPairs(rare)
	l.Kept = !r.Failed && (l.Pairs > 0 || slices.ContainsFunc(reached, func(name string) bool { return c.Total.Reached[name] <= fewRuns }))
	if l.Kept {
		e := &entry{Plan: p.Plan, Moments: map[string]time.Duration{}}
		e.Yield.add(r.CPU, rare, luck)
		for _, name := range rare {
			if at := r.States[name].First; at >= 0 && at < p.Duration { // a branch changes only the faults
				e.Moments[name] = at
			}
		}
		c.keep(e)
	}
	return l
}

// credit adds a run to the yield of its parent, or of its scenario and features.
func (s *Search) credit(p Proposal, r Result, reached []string) {
	c := s.corpus
	if p.parent != nil {
		p.parent.Yield.add(r.CPU, c.rare(reached), 1)
		return
	}
	yieldOf(c.Scenarios, p.Scenario).add(r.CPU, reached, 1)
	for _, name := range r.Features {
		if c.Features[p.Scenario] == nil {
			c.Features[p.Scenario] = map[string]*yield{}
		}
		yieldOf(c.Features[p.Scenario], name).add(r.CPU, reached, 1)
	}
}
