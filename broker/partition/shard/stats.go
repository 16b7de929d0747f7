package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/partition/coord"
)

// statsQuery requests the object counts of a shard's coordinators.
type statsQuery struct{ done chan<- []coord.Count }

func (m *statsQuery) on(s *Shard) {
	var sum []coord.Count
	for _, h := range s.coords {
		sum = add(sum, h.coord.runtime.Census())
	}
	m.done <- sum
}

// Census returns the summed object counts of this broker's active coordinators.
func (m *Manager) Census() []coord.Count {
	done := make(chan []coord.Count, len(m.shards))
	asked := 0
	for _, s := range m.shards {
		if s.in.Put(&statsQuery{done}) {
			asked++
		}
	}
	var sum []coord.Count
	for range asked {
		sum = add(sum, <-done)
	}
	return sum
}

// add adds the counts in more to the counts of the same kind in sum.
func add(sum, more []coord.Count) []coord.Count {
	for _, c := range more {
		at := slices.IndexFunc(sum, func(o coord.Count) bool { return o.What == c.What })
		if at < 0 {
			sum = append(sum, c)
			continue
		}
		sum[at].N += c.N
	}
	return sum
}
