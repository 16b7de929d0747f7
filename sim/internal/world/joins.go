package world

import (
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/partition/replica"
)

// joins tracks the replicas that a process, as their leader, has proposed for the ISR.
type joins struct {
	mu sync.Mutex
	of map[replica.Source]joining
}

// joining holds the replicas that were proposed in a partition epoch and not rejected.
type joining struct {
	partitionEpoch int32
	nodes          []int32
}

func (j *joins) proposed(e replica.ISRProposed) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.of == nil {
		j.of = map[replica.Source]joining{}
	}
	now := joining{e.PartitionEpoch, e.Adding}
	if before := j.of[e.Source]; before.partitionEpoch == e.PartitionEpoch {
		now.nodes = slices.Concat(before.nodes, e.Adding) // a request without a response may still be applied
	}
	j.of[e.Source] = now
}

// forget discards the proposals for a partition.
func (j *joins) forget(of replica.Source) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.of, of)
}

// AsksFor reports whether the node, as the partition's leader in the given partition epoch, has
// proposed adding other to the ISR, and the proposal has not been rejected.
func (n *Node) AsksFor(other *Node, topic string, partition, partitionEpoch int32) bool {
	p := n.process()
	if !p.exists() {
		return false
	}
	p.joins.mu.Lock()
	defer p.joins.mu.Unlock()
	asked := p.joins.of[replica.Source{Topic: topic, Partition: partition}]
	return asked.partitionEpoch == partitionEpoch && slices.Contains(asked.nodes, other.ID)
}
