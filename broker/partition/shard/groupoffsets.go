package shard

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/life"
)

// groupOffsets requests the committed offsets of one coordinator, so that no single turn copies the
// offsets of several.
type groupOffsets struct {
	handle *Handle
	atMost int
	done   chan<- []coord.Kept
}

func (m *groupOffsets) on(*Shard) {
	var out []coord.Kept
	if m.handle.coord != nil && !m.handle.closed {
		out = m.handle.coord.runtime.Kept(m.atMost)
	}
	m.done <- out
}

// Kept returns the offsets that groups have committed to this broker's coordinators in the
// partitions of topic. If there are more than atMost offsets, some groups are omitted.
func (m *Manager) Kept(topic string, atMost int) []coord.Kept {
	handles := slices.DeleteFunc(m.Handles(), func(h *Handle) bool { return h.Topic != topic })
	slices.SortFunc(handles, func(a, b *Handle) int { return cmp.Compare(a.ID.Partition, b.ID.Partition) })
	var all []coord.Kept
	for _, h := range handles {
		done := make(chan []coord.Kept, 1)
		if len(all) < atMost && h.shard.in.Put(&groupOffsets{h, atMost - len(all), done}) {
			all = append(all, life.Receive(m.cfg.Life, done)...)
		}
	}
	return all
}
