package shard

import (
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
)

// HeldLog is the state of a leader's log at the beginning of a hold.
type HeldLog struct {
	ID          kafka.TopicPartition
	LeaderEpoch int32
	Start, End  int64 // of the local log
	Epochs      []seglog.EpochStart
	Version     int64 // see logdir.Partition.Version
	// CompactedBytes is the size of a compacted log, and 0 for other logs.
	CompactedBytes int64
}

// hold is a shard's part in a backup's cut (ADR 0043). While it lasts, the shard defers the
// completions of the disk workers. Appends and syncs continue, but no log end offset advances, so
// no later record is acknowledged, replicated or read.
type hold struct {
	id      uint64
	timeout time.Duration
	began   chan struct{}

	until    clock.Mono
	logs     []HeldLog
	deferred []*diskDone
}

// Hold returns when all shards hold. The hold lasts until Release, the timeout or another Hold.
func (m *Manager) Hold(id uint64, timeout time.Duration) {
	began, sent := make(chan struct{}, len(m.shards)), 0
	for _, s := range m.shards {
		if s.in.Put(&hold{id: id, timeout: timeout, began: began}) {
			sent++
		}
	}
	for range sent {
		life.Receive(m.cfg.Life, began)
	}
}

func (m *hold) on(s *Shard) {
	s.endHold()
	for _, h := range s.replicas {
		if st := h.machine.Status(); !h.closed && st.Leader && !st.Offline {
			l := HeldLog{ID: h.ID, LeaderEpoch: st.LeaderEpoch, Start: st.LocalStart, End: st.LEO, Epochs: h.machine.Epochs(), Version: h.Partition().Version()}
			if h.Settings().Compacted {
				l.CompactedBytes = st.Bytes
			}
			m.logs = append(m.logs, l)
		}
	}
	m.until, s.hold = s.now.Mono.Add(m.timeout), m
	s.wantTick(m.until)
	m.began <- struct{}{}
}

// release ends a hold. It responds with the hold, or with nil if that has already ended.
type release struct {
	id    uint64
	ended chan *hold
}

// Release ends a hold and returns the logs that this broker led when it began. held reports whether
// the hold has lasted on all shards.
func (m *Manager) Release(id uint64) (logs []HeldLog, held bool) {
	requests := make([]release, len(m.shards))
	for i, s := range m.shards {
		if requests[i] = (release{id, make(chan *hold, 1)}); !s.in.Put(&requests[i]) {
			requests[i].ended <- nil
		}
	}
	for _, r := range requests {
		h := life.Receive(m.cfg.Life, r.ended)
		if h == nil {
			return nil, false
		}
		logs = append(logs, h.logs...)
	}
	return logs, true
}

func (m *release) on(s *Shard) {
	if s.hold == nil || s.hold.id != m.id {
		m.ended <- nil
		return
	}
	m.ended <- s.hold
	s.endHold()
}

// expireHold ends a hold whose timeout has passed.
func (s *Shard) expireHold() {
	switch {
	case s.hold == nil:
	case s.now.Mono >= s.hold.until:
		s.endHold()
	default:
		s.wantTick(s.hold.until)
	}
}

// endHold applies the completions that the hold has deferred.
func (s *Shard) endHold() {
	if h := s.hold; h != nil {
		s.hold = nil
		for _, m := range h.deferred {
			m.on(s)
		}
	}
}
