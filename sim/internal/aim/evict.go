package aim

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/world"
)

// evicts draws whether a round evicts a node. It then evicts one end of the moment.
func (a *Aimer) evicts(s *fault.Site, m moment) bool {
	if !a.Evicts || s.Rand.IntN(3) > 0 {
		return false
	}
	n := m.node
	if m.peer != nil && (m.control || s.Rand.IntN(4) == 0) {
		n = m.peer
	}
	a.evict(s, n)
	return true
}

// evict replaces a node with another broker in the partitions that it leads, and waits until the node
// has lost those replicas, or for rejoinMax.
func (a *Aimer) evict(s *fault.Site, n *world.Node) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = int32(requestMax.Milliseconds())
	var moved []partition
	for _, p := range some(s, a.ledBy(n)) { // sorted by topic
		replicas := a.replicas(p)
		i, other := slices.Index(replicas, n.ID), slices.IndexFunc(a.World.Nodes(), func(o *world.Node) bool { return o.Broker() && !slices.Contains(replicas, o.ID) })
		if i < 0 || other < 0 {
			continue
		}
		replicas[i] = a.World.Nodes()[other].ID
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: p.topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p.number, Replicas: replicas})
		a.Reassigns(p.topic, p.number, replicas)
		moved = append(moved, p)
	}
	if len(moved) == 0 {
		return
	}
	s.Trace("evicts %s from %v", n.Host, moved)
	if err := a.request(s, req); err != nil {
		s.Trace("%v", err)
		return
	}
	a.World.Marks.Counter("aim.evict").Hit(fmt.Sprint(moved))
	for range rejoinMax / rejoinPoll {
		if !slices.ContainsFunc(moved, func(p partition) bool { return slices.Contains(a.replicas(p), n.ID) }) || !s.Hold(rejoinPoll) {
			return
		}
	}
}

// replicas returns a copy of a partition's replicas, including those that are being added or removed.
func (a *Aimer) replicas(of partition) []int32 {
	if t := a.Image().TopicByName(of.topic); t != nil && t.Partition(of.number) != nil {
		return slices.Clone(t.Partition(of.number).Replicas)
	}
	return nil
}
