package plan

// share sets Aggregate.Same. The planner plans a common table expression once for each reference. Filters stay
// above an aggregation, and pruning keeps all its calls, so two aggregations from one SELECT have equal rows.
//
// Only streams are shared, because a table also serves lookups and retractions for the operator above it.
func share(root Node) {
	var first []*Aggregate
	var visit func(Node)
	visit = func(n Node) {
		if a, ok := n.(*Aggregate); ok && !a.Table && a.Windows != nil && stateless(a.Input) {
			for _, other := range first {
				if other.query == a.query {
					a.Same = other
					return
				}
			}
			first = append(first, a)
		}
		for _, input := range n.Inputs() {
			visit(input)
		}
	}
	visit(root)
}

// stateless reports whether an operator only filters and projects one source.
func stateless(n Node) bool {
	switch n.(type) {
	case *Scan:
		return true
	case *Filter, *Project:
		return stateless(n.Inputs()[0])
	}
	return false
}
