package shard

import (
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/life"
)

// tierQuery requests the tier states of the replicas of one shard.
type tierQuery struct {
	handles []*Handle
	indexes []int // of this shard's replicas in handles and states
	states  []replica.TierState
	done    chan<- struct{} // buffered
}

func (m *tierQuery) on(s *Shard) {
	for _, i := range m.indexes {
		if h := m.handles[i]; !h.closed {
			m.states[i] = h.machine.TierState(s.now)
		}
	}
	m.done <- struct{}{}
}

// TierStates returns the tier state of each replica. A closed replica has the zero state.
func (m *Manager) TierStates(handles []*Handle) []replica.TierState {
	states := make([]replica.TierState, len(handles))
	indexes := make([][]int, len(m.shards))
	for i, h := range handles {
		indexes[h.shard.index] = append(indexes[h.shard.index], i)
	}
	done, asked := make(chan struct{}, len(m.shards)), 0
	for n, s := range m.shards {
		if len(indexes[n]) > 0 && s.in.Put(&tierQuery{handles, indexes[n], states, done}) {
			asked++
		}
	}
	for range asked {
		life.Receive(m.cfg.Life, done)
	}
	return states
}

// step is a message that steps a replica's state machine.
type step struct {
	h  *Handle
	do func(s *Shard)
}

func (m *step) on(s *Shard) {
	if !m.h.closed {
		m.do(s)
		s.execute(m.h)
	}
}

// FreeSpace makes a tiered replica remove its closed segments that are in the object store. The shard calls
// both functions, which must not block. keepFrom replaces Config.KeepsUploaded for this step, and removed receives the
// offsets [from, to) that have left the disk, if there are any.
func (h *Handle) FreeSpace(keepFrom func() int64, removed func(from, to int64)) {
	h.shard.in.Put(&step{h, func(s *Shard) {
		from := h.machine.Status().LocalStart
		h.machine.KeepUploaded(keepFrom())
		h.machine.FreeSpace(&s.ready)
		to := h.machine.Status().LocalStart
		if to > from {
			removed(from, to)
		}
	}})
}

// updateKept sets the uploaded segments that a replica must keep. It must precede each step that removes
// segments, because an earlier limit may allow the removal of the only copy.
func (s *Shard) updateKept(h *Handle) {
	if s.keepsUploaded != nil {
		h.machine.KeepUploaded(s.keepsUploaded(h))
	}
}

// RestartAtRoot restarts the log of an elected replica at the end of root; see
// replica.TierState.AwaitsRestart.
func (h *Handle) RestartAtRoot(root *metarecord.Root, producers []seglog.ProducerEntry) {
	h.shard.in.Put(&step{h, func(s *Shard) { h.machine.RestartAtRoot(s.now, root, producers, &s.ready) }})
}

// RestoreMarkers passes the markers that an unclean election has lost to the leader; see
// replica.TierState.AwaitsMarkers.
func (h *Handle) RestoreMarkers(leaderEpoch int32, searched int64, markers []seglog.Batch) {
	h.shard.in.Put(&step{h, func(s *Shard) { h.machine.RestoreMarkers(s.now, leaderEpoch, searched, markers, &s.ready) }})
}
