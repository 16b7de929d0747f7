package replication

import (
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/cluster/prober"
	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file checks that a constant fault of one node causes few decisions, and none against another node.

const (
	// controllerChangesMax permits the loss of the role, and one successor that turns out to be worse.
	controllerChangesMax = 2
	// leaderChangesMax applies to each partition. A broker can lose and regain a partition four times before it is
	// demoted, and one that loses few packets can do so once more.
	leaderChangesMax = 10
)

// decisions counts the decisions of a cluster. It is safe for concurrent use.
type decisions struct {
	mu          sync.Mutex
	controllers int64
	leaders     map[replica.Source]int64
	blamed      []*world.Node
	cutOff      map[*world.Node]bool
}

func newDecisions() *decisions {
	return &decisions{leaders: map[replica.Source]int64{}, cutOff: map[*world.Node]bool{}}
}

// note receives the events of all nodes.
func (d *decisions) note(n *world.Node, e event.Event) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch e := e.(type) {
	case quorum.OfficeWon:
		d.controllers++
	case replica.LeaderEpochStarted:
		d.leaders[e.Source]++
	case prober.Avoided, prober.Demoted:
		d.blamed = append(d.blamed, n)
	case prober.CutOff:
		d.cutOff[n] = true
	case prober.CutOffEnded:
		d.cutOff[n] = false
	}
}

// restart forgets the decisions so far.
func (d *decisions) restart() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.controllers = 0
	d.blamed = nil
	clear(d.leaders)
}

// expectCalm judges the decisions since restart. Only the suspects may have been avoided or demoted.
func (d *decisions) expectCalm(s *harness.Stage, suspects []*world.Node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var leaders int64
	for partition, changes := range d.leaders { //det:ok a maximum
		if partition.Topic == s.Topics[0].Spec.Name {
			leaders = max(leaders, changes)
		}
	}
	suspect := func(n *world.Node) bool { return slices.Contains(suspects, n) }
	healthy := slices.DeleteFunc(slices.Clone(d.blamed), suspect)
	s.Leave(history.Leftover{What: "changes of the controller", Count: d.controllers, Allowed: controllerChangesMax})
	s.Leave(history.Leftover{What: "changes of one partition's leader", Count: leaders, Allowed: leaderChangesMax})
	s.Leave(history.Leftover{What: "healthy brokers that were avoided or demoted", Count: int64(len(healthy))})
}

// expectCutOff requires that exactly the given brokers are cut off now.
func (d *decisions) expectCutOff(s *harness.Stage, isolated []*world.Node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var wrong int64
	for _, n := range s.World.Nodes() {
		if d.cutOff[n] != slices.Contains(isolated, n) {
			wrong++
		}
	}
	s.Leave(history.Leftover{What: "brokers that misjudge whether they are cut off", Count: wrong})
}
