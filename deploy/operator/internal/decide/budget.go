package decide

// MinAvailable returns the minimum of the disruption budget while a step runs. Kubernetes may evict one node of a
// healthy cluster, or the only unready one. The usual minimum is also correct while no operator runs, because the
// pod of a lagging broker is not ready. It is higher during a restart, and for a problem that readiness misses.
func MinAvailable(s State, next Step) int {
	nodes := s.ids(func(n Node) bool { return n.Held != 0 })
	missed := s.ids(func(n Node) bool { return n.Held != 0 && n.Pod == Ready && s.Problem(n) != "" })
	if !s.Observed || len(missed) > 0 || next.Action == DeletePod {
		return len(nodes)
	}
	return max(0, len(nodes)-1)
}
