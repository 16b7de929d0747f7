package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/internal/protocol/streamsinfo"
)

// auditExpiry returns the check of a group for a step that may start the search for expired offsets, or nil. The
// search must remove nothing but what has expired. If it ends in the same step, it must remove all of that.
func (m *Machine) auditExpiry(id string) func(kmsg.Response) {
	if !m.step.Expired(&m.sweep) || m.step.HasJobs() {
		return nil
	}
	v, before := m.step.ViewOf(id), m.offsetsOf(id)
	if v.Type != core.TypeClassic && v.Type != core.TypeConsumer || slices.ContainsFunc(v.Timers, m.step.Expired) {
		return nil // a timer may change the group before the search
	}
	kept := maps.Clone(before)
	maps.DeleteFunc(kept, func(slot offsetSlot, o offsetState) bool {
		return !before.pending(slot.topic, slot.partition) && m.hasExpired(v, slot.topic, o)
	})
	used := len(kept) > 0 || v.State != "Empty" || len(m.groups[id].openTxns) > 0 || slices.ContainsFunc(v.Timers, (*core.Timer).Armed)
	return func(kmsg.Response) {
		after := m.offsetsOf(id)
		for slot, o := range kept { //det:ok only checks
			core.Require(id, after[slot] == o, "an offset remains until it expires")
		}
		core.Require(id, !used || m.groups[id] != nil, "a group remains while it is in use")
		if m.step.Expired(&m.sweep) || m.step.HasJobs() || m.step.Now.Astray {
			return
		}
		core.Want(id, "the set of offsets after their expiry", after, kept)
		core.Require(id, used || m.groups[id] == nil, "an unused group expires")
		m.step.WantDeadline(id, "the next search for expired offsets", &m.sweep, m.cfg.OffsetsRetentionCheckInterval)
	}
}

// hasExpired applies the rules of KIP-211 and KIP-496 to a committed offset.
func (m *Machine) hasExpired(v core.View, topic string, o offsetState) bool {
	rebalancing := v.Type == core.TypeClassic && v.State != "Stable"
	switch {
	case v.State != "Empty" && (rebalancing || v.TopicsUnknown), slices.Contains(v.Topics, topic):
		return false
	case o.expires >= 0:
		return o.expires <= m.step.Now.Wall
	case streamsinfo.IsPermanent(o.metadata):
		return false
	}
	return max(o.commitTime, v.EmptySince)+m.cfg.OffsetsRetention.Milliseconds() <= m.step.Now.Wall
}
