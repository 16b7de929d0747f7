package cuts

import "slices"

// Bug names a rule that a model omits. The zero value omits none.
type Bug string

// Result is the outcome of a search.
type Result struct {
	States int
	// Completed is the number of states that have a completed cut.
	Completed int
	// Wrong describes the violation, and Trace lists the fewest steps that lead to it.
	Wrong string
	Trace []string
}

// state is a state of a model.
type state[S any] interface {
	comparable
	// steps calls next for each possible step.
	steps(next func(step string, to S))
	// check reports whether the state has a completed cut, and describes any violation.
	check() (completed bool, wrong string)
}

// search explores breadth-first from the initial states, until it finds a violation.
func search[S state[S]](initial ...S) (r Result) {
	type node struct {
		state  S
		parent int
		step   string
	}
	var nodes []node
	seen := map[S]bool{}
	add := func(n node) {
		if !seen[n.state] {
			seen[n.state], nodes = true, append(nodes, n)
		}
	}
	for _, s := range initial {
		add(node{state: s, parent: -1})
	}
	for ; r.States < len(nodes); r.States++ {
		s := nodes[r.States].state
		completed, wrong := s.check()
		if completed {
			r.Completed++
		}
		if r.Wrong = wrong; wrong != "" {
			for at := r.States; nodes[at].parent >= 0; at = nodes[at].parent {
				r.Trace = append(r.Trace, nodes[at].step)
			}
			slices.Reverse(r.Trace)
			return r
		}
		s.steps(func(step string, to S) { add(node{to, r.States, step}) })
	}
	return r
}
