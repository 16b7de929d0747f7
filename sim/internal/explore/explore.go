package explore

import (
	"fmt"
	"math"
	"slices"

	"github.com/moldau/moldau/internal/base/invariant"
)

// Heal selects the states that are healed to check that the cluster recovers from them.
type Heal uint8

const (
	HealNone Heal = iota
	// HealCalm heals the states in which only fetches and proposals make progress. Every other
	// state reaches such a state through the brokers' own steps, so all states are covered.
	HealCalm
	// HealAll heals every state, so a violation is found in the fewest steps.
	HealAll
)

// Options holds the limits of a search.
type Options struct {
	// StatesMax is the maximum number of states. Zero means the highest possible value, 1<<32 - 1.
	StatesMax int
	// DepthMax is the maximum number of steps after the prefix. Zero means no limit.
	DepthMax int
	Heal     Heal
	// Stop, if not nil, is called periodically and ends the search by returning true.
	Stop func() bool
	// Progress, if not nil, is called after each level of the search.
	Progress func(Result)
}

// Result is the result of a search.
type Result struct {
	World    string
	States   int
	Depth    int // depth of the last complete level
	Frontier int // number of states in that level
	// Complete is true if every state within the budgets was visited.
	Complete bool
	Healed   int
	// Parts holds the numbers of distinct brokers, controllers and pasts.
	Parts [3]int
	// Wrong describes the contract violation, or is empty. Steps lists the steps that lead to the
	// violation. Trace lists the same steps with the state after each.
	Wrong string
	Steps []string
	Trace string
}

// search is a search in progress.
type search struct {
	x      *worker
	st     store
	o      Options
	healed int
	found  *finding // the violation that ended the search
}

// finding is a violation in a state or in a step from that state.
type finding struct {
	violation string
	at        uint32
	by        step
	onto      bool // the violation is in the step by
}

// stopEvery is the number of states between calls of Options.Stop.
const stopEvery = 4096

// Explore searches a world breadth-first.
func Explore(w World, o Options) Result {
	_, r := explore(w, o)
	return r
}

func explore(w World, o Options) (*search, Result) {
	if o.StatesMax <= 0 || o.StatesMax > math.MaxUint32 {
		o.StatesMax = math.MaxUint32
	}
	s := &search{x: newWorker(w), o: o}
	r := Result{World: w.Name}
	begin, steps, violation := s.x.script(w.Prefix)
	if violation != "" {
		r.Wrong, r.Steps = violation, steps
		r.Trace = s.x.trace(steps)
		return s, r
	}
	s.st.add(&begin, begin.hash(), 0, 0)
	s.levels(&r)
	if f := s.found; f != nil {
		r.Wrong = f.violation
		r.Steps = append(steps, s.history(f)...)
		r.Trace = s.x.trace(r.Steps)
	}
	return s, r
}

// levels visits the states level by level.
func (s *search) levels(r *Result) {
	for from := uint32(0); s.o.DepthMax == 0 || r.Depth < s.o.DepthMax; {
		to := s.st.n
		if from == to {
			r.Complete = true
			return
		}
		whole := s.expand(from, to)
		s.fillResult(r)
		if !whole {
			return
		}
		from = to
		r.Depth++
		r.Frontier = int(s.st.n - from)
		if s.o.Progress != nil {
			s.o.Progress(*r)
		}
	}
}

// fill sets the defaults of unset fields.
func (w *World) fill() {
	if w.MinISR == 0 {
		w.MinISR = 2
	}
	if len(w.ISR) == 0 {
		w.ISR = []int{0, 1}
	}
	if len(w.Order) == 0 {
		w.Order = []int{0, 1, 2}
	}
	invariant.Check(w.Alters+w.Held < 8, "%d requests, %d of them late", w.Alters+w.Held, w.Held) // a late request is processed beyond the budget
	if w.copies = slices.Min(append([]int{w.MinISR}, w.MinISRs...)); w.loses() && (!w.Mixed || w.Unclean) {
		w.copies = 1
	}
	w.budgets = 0x8888888888888888
	for at, n := range []int{
		spentAppends: w.Appends, spentCrashes: w.Crashes, spentFences: w.Fences, spentAlters: w.Alters, spentHeld: w.Held, spentRots: w.Rots,
		spentReplaced: w.Replaced, spentLags: w.Lags, spentDeletes: w.Deletes, spentOperator: w.Operator, spentElections: w.Elections,
		spentReported: w.Reported, spentFailures: w.Failures,
	} {
		invariant.Check(n >= 0 && n < 7, "a budget of %d", n)
		w.budgets += spent(n) << (4 * at)
	}
}

func (s *search) fillResult(r *Result) {
	r.States, r.Healed = int(s.st.n), s.healed
	r.Parts = [3]int{s.x.brokers.len(), s.x.controls.len(), s.x.pasts.len()}
}

// expand takes all steps from all states of a level. It returns false if it stopped early.
func (s *search) expand(from, to uint32) bool {
	x := s.x
	for at := from; at < to; at++ {
		if at%stopEvery == 0 && s.o.Stop != nil && s.o.Stop() || int(s.st.n) > s.o.StatesMax {
			return false
		}
		n := s.st.at(at)
		if x.void(&n.state) {
			continue
		}
		list := x.successors(&n.state)
		s.st.touch(list)
		if s.o.Heal == HealAll || s.o.Heal == HealCalm && x.calm(&n.state, list) {
			s.healed++
			if violation := x.heal(n.state); violation != "" {
				s.found = &finding{violation: violation, at: at}
				return false
			}
		}
		for i := range list {
			if violation := s.arrive(&list[i], at); violation != "" {
				s.found = &finding{violation: violation, at: at, by: list[i].by, onto: true}
				return false
			}
		}
	}
	return true
}

// arrive adds a state, if it is new, and returns its violation, if any.
func (s *search) arrive(n *successor, from uint32) (violation string) {
	if violation = n.violation; violation == "" && (s.x.beyond(&n.state) || s.st.add(&n.state, n.hash, from, n.by)) {
		violation = s.x.check(&n.state)
	}
	if violation != "" && s.x.void(&n.state) {
		return ""
	}
	return violation
}

// history returns the steps that lead to a finding.
func (s *search) history(f *finding) (steps []string) {
	if f.onto {
		steps = append(steps, f.by.String())
	}
	for at := f.at; at != 0; at = s.st.at(at).parent {
		steps = append(steps, s.st.at(at).step.String())
	}
	slices.Reverse(steps)
	return steps
}

// String formats a step as in scripts, such as "fetch B" or "crash A 1 torn".
func (s step) String() string {
	k, i, n := s.kind(), s.broker(), s.number()
	switch k {
	case stepCrash:
		text := fmt.Sprintf("crash %s %d", name(i), n/2)
		if n%2 != 0 {
			text += " torn"
		}
		return text
	case stepDeliver, stepSetMinISR:
		return fmt.Sprintf("%s %d", stepNames[k], n)
	case stepElect, stepElectUnclean, stepReassign:
		return stepNames[k]
	}
	return stepNames[k] + " " + name(i)
}
