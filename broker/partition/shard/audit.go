package shard

import (
	"reflect"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks that changes reach the replicas, the waiting requests and the fetcher. A timeout or
// the next change usually hides a lost notification from clients. Only the simulator runs the audits.

// auditImage checks that the open replicas match an image that has just been applied.
func (m *Manager) auditImage(img *metaimage.Image, d *metaimage.Delta) {
	if len(d.Partitions)+len(d.Brokers)+len(d.Configs)+len(d.TopicsDeleted) == 0 {
		return
	}
	for _, h := range m.InOrder() {
		p := img.Partition(h.ID)
		invariant.Expect(p != nil && p.HasReplica(m.cfg.NodeID), "shard: a deleted or reassigned replica stays open")
		cfg := m.topic(img, h.Topic)
		invariant.Expect(reflect.DeepEqual(h.Settings(), &cfg.Settings), "shard: a replica has outdated settings")
		h.shard.in.Offer(&auditRole{h, m.role(img, h.Topic, p), cfg.Replica})
	}
}

// auditRole follows the messages that an image has caused for a replica.
type auditRole struct {
	h    *Handle
	role replica.Role
	cfg  replica.Config
}

func (m *auditRole) on(*Shard) {
	if !m.h.closed {
		m.h.machine.AuditApplied(&m.role, &m.cfg)
	}
}

// auditClosed checks that nothing waits for the replicas that were closed in this turn.
func (s *Shard) auditClosed() {
	for _, m := range s.closed {
		h := m.h
		invariant.Expect(len(h.watchers.list) == 0 && h.follower.leader == noLeader, "shard: a closed replica is still fetched or still fetches")
		for _, w := range s.tokens.refs {
			invariant.Expect((w.produce == nil || w.produce.Parts[w.part].Handle != h) && (w.query == nil || w.query.Handle != h), "shard: a request waits for a closed replica")
		}
	}
}

// auditWoken checks that the fetches that were waiting for a closed replica have been woken.
func auditWoken(list []watcher) {
	for _, w := range list {
		invariant.Expect(w.wait.woken.Load() || w.use != w.wait.use.Load(), "shard: a fetch waits for a closed replica")
	}
}

// auditRest checks that a tick would have had no effect on a replica that it skips.
func (s *Shard) auditRest(h *Handle) {
	h.machine.Tick(s.now, &s.ready)
	invariant.Expect(s.ready.Empty() && !h.machine.AwaitsPositions(s.now), "shard: a resting replica has timed work")
}

// auditTurn checks that a turn has announced all changes, and that each waiting request will time out.
func (s *Shard) auditTurn() {
	for _, h := range s.replicas {
		h.auditWatches()
	}
	for _, w := range s.tokens.refs {
		timed := func(d *deadline) bool {
			return (d.of == w.produce || d.of == w.query) && d.at >= s.now.Mono.Add(-2*tickEvery)
		}
		invariant.Expect(w == ref{} || slices.ContainsFunc(s.deadlines, timed),
			"shard: a request waits beyond its timeout")
	}
}

func (h *Handle) auditWatches() {
	now := h.machine.Marks()
	for _, w := range h.watchers.list {
		if w.standing.key != nil {
			a := h.machine.Fetch(w.ask)
			invariant.Expect(w.holds(&a), "shard: a consumer's session is not notified of a change")
		} else if w.use == w.wait.use.Load() {
			a := h.machine.Fetch(w.ask)
			invariant.Expect(a.Code == kafka.ErrNone && (w.seen > 0 || a.Available == 0), "shard: a consumer's fetch is not notified of records or of an error")
		}
	}
	for _, w := range h.followers {
		stale := w.urgent && (now.Leading && h.replicated.Load() && now.LEO > w.seen.LEO || now.LeaderEpoch != w.seen.LeaderEpoch) ||
			w.progress && (now.HighWatermark > w.seen.HighWatermark || now.LogStart > w.seen.LogStart)
		invariant.Expect(!stale || w.session.ended.Load(), "shard: a follower's fetch is not notified of a change")
	}
	invariant.Expect(h.follower.leader == now.Leader || h.follower.leader == noLeader && now.Leader == h.shard.node, "shard: a replica fetches from the wrong broker")
}
