//go:build !moldau_sim

package aim

// observePoints does nothing, because only a guest has yield points.
func (a *Aimer) observePoints() (stop func()) { return func() {} }

// observeMessages does nothing, because only a guest reports the messages within a node.
func (a *Aimer) observeMessages() {}
