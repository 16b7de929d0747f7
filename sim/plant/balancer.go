package plant

// balancers returns the bugs in the balancer.
func balancers() []Plant {
	plant := func(name, about, file, declaration, old, replacement string) Plant {
		by := []string{"liveness"} // this checker evaluates leftovers
		return Plant{Name: name, Scenario: "balancer", By: by, About: about, Edits: []Edit{{"balancer/internal/" + file, declaration, old, replacement}}}
	}
	return []Plant{
		plant("balancer-state-overwritten", "the later of two concurrent changes of the balancer's state replaces the earlier change",
			"store/store.go", "Store.apply", "if version > s.version {", "if version >= s.version {"),
		plant("balancer-task-not-resumed", "a new leader of the balancer does not resume the task of its predecessor",
			"engine/leader.go", "Engine.lead", "case state.Task != nil:", `case state.Task != nil && state.Task.Executor == "":`),
	}
}
