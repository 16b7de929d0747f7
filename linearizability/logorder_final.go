package linearizability

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// checkFinal checks all observations against the final log.
func (c *logOrder) checkFinal() {
	f := &c.p.final
	if c.p.unobserved(c.h.End) {
		return
	}
	c.epochsRise(f.records, func(i int) *history.Op { return f.from[i] })
	for _, op := range c.p.scans {
		c.epochsRise(op.Read.Records, func(int) *history.Op { return op })
	}
	if c.p.deletedAt < never && len(f.reads) == 0 {
		return // the topic no longer exists
	}
	if !f.complete {
		if c.excused(c.p, c.p.committed(), c.h.End, c.h.End) {
			c.note("%s: offsets %d to %d cannot be read because the log is damaged", c.p, f.holeAt, f.end)
			return
		}
		c.unread()
		return
	}
	c.lost()
	c.revived()
	c.replicas()
	c.order()
	c.torn()
	c.beyond()
	for _, op := range c.p.showing() {
		if end := shown(op); end > f.end && !c.excused(c.p, c.p.committed(), c.writtenSince(exposure{op, end}), c.h.End) {
			c.violation("committed-lost", append([]*history.Op{op}, f.reads...)[:2], "%s: offsets up to %d were committed, but the log ends at %d", c.p, end, f.end)
			return
		}
	}
}

// epochsRise checks that leader epochs never decrease along a log. Only corruption may change an
// epoch, because the batch checksum does not cover it.
func (c *logOrder) epochsRise(records []history.Record, from func(int) *history.Op) {
	for i := 1; i < len(records); i++ {
		a, b := &records[i-1], &records[i]
		if b.Epoch >= 0 && b.Epoch < a.Epoch && !c.excused(c.p, c.damage(), 0, c.h.End) {
			c.violation("epoch-falls", []*history.Op{from(i - 1), from(i)}, "%s: offset %d has leader epoch %d, but offset %d has leader epoch %d", c.p, a.Offset, a.Epoch, b.Offset, b.Epoch)
			return
		}
	}
}

// damage returns the guarantee for committed records with corruption as the only excuse. Elections
// do not alter a replica's records.
func (c *logOrder) damage() Expectation {
	return Expectation{Kept: c.p.committed().Kept, LostBy: []history.EventKind{history.EventDamage}}
}

// unread reports why there is no final log to check against.
func (c *logOrder) unread() {
	f := &c.p.final
	for _, op := range f.reads {
		if !c.p.topic.Sparse && len(op.Read.Records) == 0 && op.Read.Position >= max(f.start, 0) && op.Read.Position < op.Read.HighWatermark {
			c.violation("unreadable", []*history.Op{op}, "%s: offset %d is below the high watermark %d, but no fetch returns it", c.p, op.Read.Position, op.Read.HighWatermark)
			return
		}
	}
	switch {
	case len(c.p.appends) == 0, c.during(history.EventUnserved, c.p.key, 0, c.h.End): // the liveness checker reports this
	case len(f.reads) == 0:
		c.broken("%s: has appends but no final read", c.p)
	default:
		c.broken("%s: the final reads do not cover offsets %d to %d", c.p, f.holeAt, f.end)
	}
}

// lost checks that every record that was acknowledged or read is in the final log.
func (c *logOrder) lost() {
	f := &c.p.final
	at := map[uint64]int64{}
	for _, record := range f.records {
		at[record.Value] = record.Offset
	}
	for _, a := range c.p.appends {
		if a.ack == nil {
			continue
		}
		if _, there := at[a.sent.Value]; there || (a.offset >= 0 && a.offset < f.start) || (a.offset < 0 && f.start > 0) {
			continue
		}
		if c.compacted(c.p, a, a.offset, c.h.End) && c.newer(a, a.offset) {
			continue
		}
		if !c.ackedByStaleLeader(c.p, a.ack) && !c.mayBeLost(Expect(c.p.topic.Durability, a.acks), a, observation{offset: a.offset, op: a.ack}) {
			c.violation("lost", []*history.Op{a.ack}, "%s offset %d: value %x was acknowledged with acks %d but is missing; the log is %d..%d", c.p, a.offset, a.sent.Value, a.acks, f.start, f.end)
		}
	}
	for _, s := range c.observations() {
		record, by := f.at(s.offset)
		if !s.read || s.offset < f.start || (record != nil && record.Value == s.value) {
			continue
		}
		a := c.appends[s.value]
		if a == nil || c.mayBeLost(c.p.committed(), a, s) || c.compacted(c.p, a, s.offset, c.h.End) && c.newer(a, s.offset) {
			continue
		}
		c.violation("read-then-lost", []*history.Op{s.op, by, a.first}, "%s offset %d: value %x was read but is missing; the log is %d..%d", c.p, s.offset, s.value, f.start, f.end)
	}
}

// observations returns the observations sorted by offset, so that reports are ordered.
func (c *logOrder) observations() []observation {
	all := make([]observation, 0, len(c.model))
	for _, s := range c.model {
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b observation) int { return cmp.Compare(a.offset, b.offset) })
	return all
}

// order checks that an append that was acknowledged before another append was sent has the lower
// offset. It scans the log backward. The earliest acknowledgement seen so far must not precede the
// sending of any lower record.
func (c *logOrder) order() {
	f := &c.p.final
	var above *appended
	for i := len(f.records) - 1; i >= 0; i-- {
		a := c.appends[f.records[i].Value]
		if a == nil {
			continue
		}
		if above != nil && above.returned() < a.first.Invoke && !c.excused(c.p, Expect(c.p.topic.Durability, above.acks), above.first.Invoke, a.first.Invoke) {
			c.violation("order", []*history.Op{above.ack, a.first}, "%s: value %x at offset %d was sent after value %x had been acknowledged at offset %d",
				c.p, a.sent.Value, f.records[i].Offset, above.sent.Value, above.offset)
			return
		}
		if a.ack != nil && a.offset == f.records[i].Offset && (above == nil || a.returned() < above.returned()) {
			above = a
		}
	}
}

// beyond checks that no response exposes more of a log than can have existed at that time.
func (c *logOrder) beyond() {
	if c.excused(c.p, c.damage(), 0, c.h.End) {
		return
	}
	for _, op := range c.p.showing() {
		end, most := shown(op), c.p.endMax(op.Return)
		if op.Produce == nil && end > most {
			c.violation("beyond-end", []*history.Op{op}, "%s: offsets up to %d were exposed, but no log can have ended beyond %d at that time", c.p, end, most)
			return
		}
	}
}

// torn checks that a batch is either absent or complete, with consecutive offsets.
func (c *logOrder) torn() {
	for _, op := range c.p.produces {
		records := op.Produce.Records
		kept := slices.IndexFunc(records, func(r history.Record) bool { return c.finalOffset(r.Value) >= 0 })
		if kept < 0 {
			continue
		}
		base := c.finalOffset(records[kept].Value) - int64(kept)
		for i := range records {
			a, offset, want := c.appends[records[i].Value], c.finalOffset(records[i].Value), base+int64(i)
			gone := offset < 0 && want >= 0 && (want < c.p.final.start || c.compacted(c.p, a, want, c.h.End))
			if offset == want && want >= 0 || gone || a.repeats || c.excused(c.p, c.p.committed(), op.Invoke, c.h.End) {
				continue
			}
			c.violation("torn", []*history.Op{op}, "%s: value %x is at offset %d, but value %x of the same batch is at offset %d", c.p, records[kept].Value, base+int64(kept), records[i].Value, offset)
			break
		}
	}
}

// finalOffset returns the offset at which a value was first observed if the final log has it there, or else Unknown.
func (c *logOrder) finalOffset(value uint64) int64 {
	s, observed := c.offsets[value]
	record, _ := c.p.final.at(s.offset)
	if !observed || record == nil || record.Value != value {
		return history.Unknown
	}
	return s.offset
}
