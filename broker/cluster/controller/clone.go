package controller

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Clone returns an independent copy of the state machine. The copies share only the entropy source,
// which generates topic ids.
func (m *Machine) Clone() *Machine {
	c := *m
	c.sessions.list = slices.Clone(m.sessions.list)
	c.aclHashes = aclHashes{}
	c.policies, c.policyImage = nil, nil
	c.tokens.byHMAC, c.tokens.byRequester = nil, nil
	return &c
}

// Fingerprint returns a 64-bit hash of the state. Barring collisions, two state machines have the
// same fingerprint exactly if they will make the same decisions. Offsets, epochs and times are not
// normalized.
func (m *Machine) Fingerprint() uint64 {
	h := fnv.New64a()
	var buf []byte
	put := func(v int64) { buf = binary.AppendVarint(buf, v) }
	flag := func(v bool) {
		if v {
			put(1)
		} else {
			put(0)
		}
	}
	flag(m.active)
	put(m.img.Offset())
	put(int64(m.epoch))
	put(int64(m.rng.state))
	put(int64(m.tickDue))
	put(int64(m.nextRebalance))
	put(int64(m.nextReassign))
	put(int64(m.nextHealthCheck))
	put(int64(m.fenceFrom))
	avoided := m.avoidance
	if avoided.pruned != nil {
		put(avoided.pruned.Offset())
		avoided.pruned = nil
	}
	buf = fmt.Append(buf, avoided)
	for i := range m.sessions.list {
		s := &m.sessions.list[i]
		for _, v := range []int64{int64(s.id), s.epoch, int64(s.renewedAt), int64(s.disconnectedAt), int64(s.lastContact), int64(s.leavingSince), s.offset, s.shutdownOffset, int64(s.handoffAt), s.handoffOffset, int64(s.beatsSinceRival), int64(len(s.stalled))} {
			put(v)
		}
		buf = fmt.Append(buf, s.report, s.slow, s.slowSince)
		if m.cfg.Adapts {
			buf = fmt.Append(buf, s.intervals, s.expired, s.record, s.advancedAt)
		}
		put(int64(len(s.corrupt)))
		for _, r := range s.corrupt {
			buf = append(buf, r.id.Topic[:]...)
			put(int64(r.id.Partition))
			put(int64(r.until))
		}
		flag(s.disconnected)
		flag(s.contacted)
		flag(s.connBroke)
		flag(s.leaving)
		flag(s.evicted)
		buf = append(buf, s.rival[:]...)
		for _, d := range s.stalled {
			buf = append(buf, d[:]...)
		}
	}
	flag(m.img.InTransaction())
	if !m.img.InTransaction() {
		for r := range m.img.Records() {
			buf = metarecord.Encode(buf, r, r.Type().MaxVersion())
		}
	}
	h.Write(buf)
	return h.Sum64()
}
