package controller

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// raiseChangesMax is the maximum number of partitions that get more replicas in one check. The rest
// wait for the next check.
const raiseChangesMax = 1000

// raiseInternal starts reassignments that raise internal topics to the default replication factor,
// and other topics to their targets, once there are enough brokers.
func (m *Machine) raiseInternal() []metarecord.Record {
	x := m.newBuilder()
	for _, name := range m.cfg.RaisedTopics {
		if topic := m.img.TopicByName(name); topic != nil {
			x.raise(topic, x.defaultTarget())
		}
	}
	for _, name := range m.targetedTopics() {
		if topic := m.img.TopicByName(name); topic != nil && !slices.Contains(m.cfg.RaisedTopics, name) {
			x.raise(topic, x.reachableTarget(name))
		}
	}
	return x.records
}

func (x *decisionBuilder) defaultTarget() int {
	brokers, _ := usableBrokers(x.img)
	want := min(int(x.m.defaultReplicationFactor()), len(brokers))
	if x.m.cfg.DefaultReplicationFactor == 0 && want == 2 {
		return 0 // a third broker usually follows, and everything would be copied twice
	}
	return want
}

func (x *decisionBuilder) raise(topic *metaimage.Topic, want int) {
	brokers, _ := usableBrokers(x.img)
	short := func(p *metaimage.Partition) bool {
		return len(p.Replicas) < want && !p.Reassigned() && p.Leader != metaimage.NoLeader
	}
	var replicas, firsts map[int32]int
	for _, p := range topic.Partitions() {
		if !short(p) || len(x.records) >= bound.Of("controller.raise-changes", raiseChangesMax, 1, 2) {
			continue
		}
		if replicas == nil {
			replicas, firsts = tallyReplicas(topic)
		}
		target := widen(p.Replicas, brokers, want, replicas)
		firsts[p.Replicas[0]]--
		first := leastOf(target, firsts)
		firsts[target[first]]++
		target[0], target[first] = target[first], target[0]
		c := x.newChange(topic, p)
		c.retarget(x.img, target)
		x.addRecord(c)
	}
}

// tallyReplicas counts a topic's replicas and preferred leaders per broker.
func tallyReplicas(topic *metaimage.Topic) (replicas, firsts map[int32]int) {
	replicas, firsts = make(map[int32]int), make(map[int32]int)
	for _, p := range topic.Partitions() {
		firsts[p.Replicas[0]]++
		for _, b := range p.Replicas {
			replicas[b]++
		}
	}
	return replicas, firsts
}

// widen adds brokers to replicas until there are want of them. It prefers unused racks, and then
// the brokers with the fewest replicas according to load, which it updates.
func widen(replicas []int32, brokers []*metaimage.Broker, want int, load map[int32]int) []int32 {
	target := slices.Clone(replicas)
	racks := make(map[string]bool)
	var open []*metaimage.Broker
	for _, b := range brokers {
		if slices.Contains(replicas, b.BrokerID) {
			racks[rackOf(b)] = true
		} else {
			open = append(open, b)
		}
	}
	for len(target) < want && len(open) > 0 {
		next := slices.MinFunc(open, func(a, b *metaimage.Broker) int {
			return cmp.Or(compareBool(racks[rackOf(a)], racks[rackOf(b)]), cmp.Compare(load[a.BrokerID], load[b.BrokerID]), cmp.Compare(a.BrokerID, b.BrokerID))
		})
		open = slices.DeleteFunc(open, func(b *metaimage.Broker) bool { return b == next })
		target = append(target, next.BrokerID)
		racks[rackOf(next)] = true
		load[next.BrokerID]++
	}
	return target
}

// compareBool orders false before true.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// leastOf returns the index of the first broker with the smallest count.
func leastOf(brokers []int32, count map[int32]int) int {
	least := 0
	for i, b := range brokers {
		if count[b] < count[brokers[least]] {
			least = i
		}
	}
	return least
}
