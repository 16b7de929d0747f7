package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// open adds a replica to its shard.
type open struct {
	h    *Handle
	role replica.Role
}

func (m *open) on(s *Shard) {
	s.replicas = append(s.replicas, m.h)
	m.h.follower.leader = noLeader
	s.list(m.h)
	s.byKey[m.h.key] = m.h
	if s.probe != nil {
		m.h.observer = s.probe(probe.Partition{Topic: m.h.Topic, TopicID: m.h.ID.Topic, Index: m.h.ID.Partition}, source{m.h})
	}
	if s.leaving {
		m.h.machine.Leave(s.now, &s.ready)
	}
	s.apply(m.h, m.role)
	s.execute(m.h)
	s.roleChanged(m.h)
}

// roles applies a replica's role from a newer image.
type roles struct {
	h    *Handle
	role replica.Role
}

func (m *roles) on(s *Shard) {
	if m.h.closed {
		return
	}
	s.list(m.h)
	s.apply(m.h, m.role)
	s.execute(m.h)
	m.h.recheckFollowers()
	s.roleChanged(m.h)
}

// roleChanged starts or stops the coordinator of an internal partition.
func (s *Shard) roleChanged(h *Handle) {
	if h.coord == nil {
		return
	}
	if !slices.Contains(s.coords, h) {
		s.coords = append(s.coords, h)
	}
	h.coord.role(s, h)
}

// configure applies a changed topic configuration to a replica.
type configure struct {
	h   *Handle
	cfg replica.Config
}

func (m *configure) on(*Shard) {
	if m.h.closed {
		return
	}
	m.h.machine.SetConfig(m.cfg)
	m.h.restsUntil = 0
	if m.h.coord != nil {
		m.h.coord.configure(m.h)
	}
}

// closeActive makes a replica close its active segment.
type closeActive struct{ h *Handle }

func (m *closeActive) on(s *Shard) {
	if !m.h.closed {
		m.h.machine.CloseActive(s.now, &s.ready)
		s.execute(m.h)
	}
}

// closeReplica removes a replica from its shard. Its waiting requests fail with
// NOT_LEADER_OR_FOLLOWER.
type closeReplica struct {
	h    *Handle
	done chan<- *Handle // buffered; receives h at the end of the turn, after the fetcher was notified
}

func (m *closeReplica) on(s *Shard) {
	s.closed = append(s.closed, m)
	h := m.h
	if h.closed {
		return
	}
	if invariant.Enabled {
		defer auditWoken(h.watchers.list)
	}
	h.closed = true
	delete(s.byKey, h.key)
	if h.observer != nil {
		h.observer.Close()
	}
	if h.coord != nil {
		h.coord.unload(s, h)
	}
	for _, w := range h.watchers.list {
		w.endStanding()
		w.wait.woken.Store(true)
		w.wait.signal()
	}
	h.watchers = watchers{}
	h.moved()
	h.followers = nil
	s.unfollow(h)
}

// dropClosed removes the replicas that were closed in this turn. It makes one pass for all of them,
// because there may be thousands. It must run before the tick.
func (s *Shard) dropClosed() {
	if len(s.closed) == 0 {
		return
	}
	s.failWaiting()
	closed := func(h *Handle) bool { return h.closed }
	for _, h := range s.replicas[:s.sweep] { // keep the position of the next replica to tick
		if h.closed {
			s.sweep--
		}
	}
	s.replicas = slices.DeleteFunc(s.replicas, closed)
	s.coords = slices.DeleteFunc(s.coords, closed)
}

// failWaiting fails the requests that wait for acks from closed replicas.
func (s *Shard) failWaiting() {
	for i := range s.tokens.refs {
		w := s.tokens.refs[i]
		switch {
		case w.produce != nil && w.produce.Parts[w.part].Handle.closed, w.query != nil && w.query.Handle.closed:
			token := uint64(s.tokens.gen[i])<<32 | uint64(i)
			s.ack(replica.Ack{Token: token, Code: kafka.ErrNotLeaderOrFollower, BaseOffset: -1, LastOffset: -1, LogAppendTime: -1})
		}
	}
}

// apply applies a role to a replica.
func (s *Shard) apply(h *Handle, role replica.Role) {
	h.replicated.Store(len(role.Replicas) > 1)
	h.machine.Apply(s.now, role, &s.ready)
}
