//go:build !moldau_sim

package aim

// jobsReported is true if the nodes report their background jobs.
const jobsReported = false

// observePoints does nothing, because only a guest has yield points.
func (a *Aimer) observePoints() (stop func()) { return func() {} }

// observeMessages does nothing, because only a guest reports the messages within a node.
func (a *Aimer) observeMessages() {}

// observeJobs does nothing, because only a guest reports its jobs.
func (a *Aimer) observeJobs() {}
