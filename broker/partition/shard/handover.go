package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/internal/base/life"
)

// While a leader drains its log for a planned change (rule L8), exposed batches wait in the shard. They are
// then appended in order, or rejected with the new leader. An immediate rejection would use up the retries
// of their producers, and reorder their records if the change is postponed.

// deferredPart is a batch that waits for the end of a drain.
type deferredPart struct {
	produce *Produce
	part    int
}

// deferPart keeps a batch back if it must wait for a drain, and reports whether it did.
func (s *Shard) deferPart(h *Handle, batch *replica.Produce, part deferredPart) bool {
	waits := len(h.deferred) > 0 || h.machine.Draining()
	if !waits || batch.Acks == replica.AcksNone || !batch.Exposed() {
		return false
	}
	if !h.deferring {
		h.deferring = true
		s.deferring = append(s.deferring, h)
	}
	h.deferred = append(h.deferred, part)
	return true
}

// forgetDeferred drops the waiting batches of a request that has timed out.
func (h *Handle) forgetDeferred(p *Produce) {
	h.deferred = slices.DeleteFunc(h.deferred, func(d deferredPart) bool {
		if d.produce == p {
			p.Parts[d.part].Data.Release()
		}
		return d.produce == p
	})
}

// tickDeferring ticks the replicas with waiting batches, so that their drains end on time.
func (s *Shard) tickDeferring() {
	for _, h := range s.deferring {
		if !h.closed {
			h.machine.Tick(s.now, &s.ready)
			s.execute(h)
		}
	}
}

// resumeDeferred passes on the batches whose drains have ended.
func (s *Shard) resumeDeferred() {
	handles := s.deferring
	s.deferring = nil
	for _, h := range handles {
		if !h.closed && h.machine.Draining() {
			s.deferring = append(s.deferring, h)
			continue
		}
		parts := h.deferred
		h.deferred = nil
		h.deferring = false
		for _, d := range parts {
			d.produce.admitted(s, d.part, kafka.ErrNone)
		}
	}
}

// Undrained is a leader with a possible successor that lacks records.
type Undrained struct {
	*Handle
	LeaderEpoch int32
	Complete    []int32 // the members of the ISR that have them
}

// Leave prepares all replicas, including those that open later, for a controlled shutdown. It returns the
// leaders whose successors still lack records. The caller repeats it until there are none.
func (m *Manager) Leave() (undrained []Undrained) {
	for _, s := range m.shards {
		message := &leave{done: make(chan struct{})}
		if s.in.Put(message) {
			life.Receive(m.cfg.Life, message.done)
			undrained = append(undrained, message.undrained...)
		}
	}
	return undrained
}

type leave struct {
	undrained []Undrained
	done      chan struct{}
}

func (m *leave) on(s *Shard) {
	s.leaving = true
	for _, h := range s.replicas {
		if h.closed {
			continue
		}
		h.machine.Leave(s.now, &s.ready)
		s.execute(h)
		if !h.machine.Drained() {
			m.undrained = append(m.undrained, Undrained{h, h.machine.LeaderEpoch(), h.machine.CompleteMembers()})
		}
	}
	close(m.done)
}
