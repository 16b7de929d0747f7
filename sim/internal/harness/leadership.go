package harness

import (
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/world"
)

// leadership tracks which nodes consider themselves the leader of a partition, and in which epochs.
// A record that only the leader acknowledged may be lost once another node leads, whether or not
// the old leader knows.
type leadership struct {
	mu               sync.Mutex
	newest           map[PartitionKey]lead
	activeController int32                // the node that last became the active controller
	active           map[int32]bool       // nodes that consider themselves the active controller
	held             map[ReplicaKey]int32 // the epoch in which a node considers itself the leader
}

type lead struct {
	node  int32
	epoch int32
}

func newLeadership() *leadership {
	return &leadership{newest: map[PartitionKey]lead{}, held: map[ReplicaKey]int32{}, active: map[int32]bool{}}
}

// begin records that a node leads, and reports whether the leader changed. A late report from an
// older epoch is not a change.
func (l *leadership) begin(node int32, f PartitionKey, epoch int32) (moved bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held[ReplicaKey{node, f}] = epoch
	before, there := l.newest[f]
	if there && before.epoch >= epoch {
		return false
	}
	l.newest[f] = lead{node, epoch}
	return !there || before.node != node
}

// end records that a node has stepped down, and reports whether another node had already taken
// over.
func (l *leadership) end(node int32, f PartitionKey) (stale bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := ReplicaKey{node, f}
	epoch, held := l.held[at]
	delete(l.held, at)
	return held && l.newest[f].epoch > epoch
}

// dead returns the partitions that a node still considered itself to lead when its process ended,
// although another node had taken over.
func (l *leadership) dead(node int32) (stale []PartitionKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.active, node)
	for at, epoch := range l.held { //det:ok each becomes a separate event with the same time
		if at.Node != node {
			continue
		}
		if l.newest[at.PartitionKey].epoch > epoch {
			stale = append(stale, at.PartitionKey)
		}
		delete(l.held, at)
	}
	sortPartitions(stale)
	return stale
}

// leader returns the latest leader of a partition, or 0 if there has been none.
func (l *leadership) leader(f PartitionKey) int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newest[f].node
}

// controls records that a node became the active controller or stepped down. It reports a new
// active controller to the checkers.
func (r *run) controls(n *world.Node, active bool) {
	r.leads.controls(n, active)
	if active {
		r.recorder.Event(history.Event{Kind: history.EventOffice, Node: n.ID})
	}
}

func (l *leadership) controls(n *world.Node, active bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active[n.ID] = active
	if active {
		l.activeController = n.ID
	}
}

func (l *leadership) isActive(n *world.Node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.active[n.ID]
}

func (l *leadership) controller() int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.activeController
}

// led reports a change of leader to the checkers.
func (r *run) led(n *world.Node, topic string, partition, epoch int32, leads bool) {
	f := PartitionKey{topic, partition}
	if leads && topic == GroupsTopic {
		r.recorder.Coordinates(n.ID, partition, epoch)
	}
	switch {
	case leads && r.leads.begin(n.ID, f, epoch):
		if r.electedBySetting(n, f, epoch) {
			r.maybeElected(f)
		}
		r.partitionEvent(history.EventLeader, n.ID, f)
	case !leads && r.leads.end(n.ID, f):
		r.staleLeader(n.ID, f)
	}
}

// electedBySetting reports whether a leader epoch began with an unclean election that the topic permits.
// After a controller change, the leader can learn of the election before any controller reports it.
func (r *run) electedBySetting(n *world.Node, f PartitionKey, epoch int32) bool {
	if !slices.ContainsFunc(r.plan.Topics, func(t actor.TopicSpec) bool { return t.Unclean }) {
		return false
	}
	img := n.Metadata()
	return img != nil && slices.ContainsFunc(r.topicsOf(f.Topic), func(t *actor.Topic) bool {
		p := img.Partition(kafka.TopicPartition{Topic: t.ID, Partition: f.Partition})
		return t.Spec.Unclean && p != nil && p.LeaderEpoch == epoch && p.Recovery == metaimage.Recovering
	})
}

// processEnded reports to the checkers the leaders that died without learning of their successors.
func (r *run) processEnded(node int32) {
	for _, f := range r.leads.dead(node) {
		r.staleLeader(node, f)
	}
}

func (r *run) staleLeader(node int32, f PartitionKey) {
	r.recordPartitionEvent(history.Event{Kind: history.EventLeader, Node: node, Name: history.StaleLeader}, f)
}
