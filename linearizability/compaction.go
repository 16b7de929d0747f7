package linearizability

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// compacted reports whether compaction may have removed the record at an offset by the given time.
// This requires that the record was old enough and that a newer record with its key may have
// existed.
func (r *run) compacted(p *partition, a *appended, offset, by int64) bool {
	if !p.topic.Compacted || a == nil || a.sent.Key == "" || !p.mayCompact(a.first.Invoke, by) {
		return false
	}
	if r.maybeAborted(a) {
		return true
	}
	stamped := a.sent.TimestampMs
	if p.topic.AppendTime || stamped <= 0 {
		stamped, _ = r.wallRange(a.first.Invoke, min(a.returned(), by))
	}
	if _, now := r.wallRange(a.first.Invoke, by); p.topic.LagMs > 0 && max(now, r.extrapolatedWall(by))-stamped < p.topic.LagMs {
		return false
	}
	return r.tombstoneExpired(p, a, by) || slices.ContainsFunc(p.appends, func(b *appended) bool {
		if b.first == a.first && b.position <= a.position { // only a retry can have appended it after the record
			return b.sent.Key == a.sent.Key && b.repeats
		}
		return b.sent.Key == a.sent.Key && b.attempts > 0 && !r.aborted(b) && b.first.Invoke <= by && (b.offset < 0 || b.offset > offset)
	})
}

// mayCompact reports whether the cleanup policy may have included compaction between two times. It has not if a
// change to delete was in effect before the first time, and no other change can have followed it by the second.
func (p *partition) mayCompact(from, to int64) bool {
	return !slices.ContainsFunc(p.policies, func(off *history.Op) bool {
		if off.Config.Value != "delete" || !off.OK() || off.Return+lateMax >= from {
			return false
		}
		return !slices.ContainsFunc(p.policies, func(on *history.Op) bool {
			return on.Config.Value != "delete" && on.Invoke <= to && (!on.OK() || on.Return >= off.Invoke)
		})
	})
}

// tombstoneExpired reports whether a record is a tombstone whose delete horizon may have passed by
// the given time. The horizon is set when the tombstone is first compacted, which clients cannot
// observe.
func (r *run) tombstoneExpired(p *partition, a *appended, by int64) bool {
	if !a.sent.Deletes {
		return false
	}
	first, now := r.wallRange(a.first.Invoke, by)
	return max(now, r.extrapolatedWall(by))-first >= p.topic.TombstonesMs
}

// newer reports whether the final log has a newer record with the same key, or had a tombstone for
// the key that may have expired, or a newer record that a fault may have removed. Otherwise
// the record is the newest for its key and must remain.
func (c *logOrder) newer(a *appended, offset int64) bool {
	return c.maybeAborted(a) || slices.ContainsFunc(c.p.final.records, func(r history.Record) bool {
		b := c.appends[r.Value]
		return r.Key == a.sent.Key && r.Offset > offset && (b == nil || !c.aborted(b))
	}) || slices.ContainsFunc(c.p.appends, func(b *appended) bool {
		if b == a || b.sent.Key != a.sent.Key {
			return b == a && c.tombstoneExpired(c.p, a, c.h.End)
		}
		supersedes := b.attempts > 0 && !c.aborted(b) && (b.offset < 0 || b.offset > offset)
		return supersedes && (c.tombstoneExpired(c.p, b, c.h.End) || c.excused(c.p, c.p.committed(), b.first.Invoke, c.h.End))
	})
}

// aborted reports whether a record belongs to a transaction that cannot have been committed. Such a
// record never causes compaction to remove another record.
func (x *index) aborted(a *appended) bool {
	_, may := x.mayCommit[a.first.Produce.Txn]
	return a.first.Produce.Txn != "" && !may
}

// maybeAborted reports whether a record belongs to a transaction that may have been aborted.
// Compaction may remove such a record immediately.
func (x *index) maybeAborted(a *appended) bool {
	return a.reopened || a.first.Produce.Txn != "" && !x.mayCommit[a.first.Produce.Txn] && !a.visible
}

// revived checks that no older record of a key remains after the key's newest record, a tombstone,
// has been removed.
func (c *logOrder) revived() {
	if !c.p.topic.Compacted {
		return
	}
	newest := map[string]*history.Record{} // per key, in the final log
	for i := range c.p.final.records {
		r := &c.p.final.records[i]
		if b := c.appends[r.Value]; b != nil && !c.maybeAborted(b) {
			newest[r.Key] = r
		}
	}
	for _, s := range c.locatedRecords(c.p) {
		left := newest[s.a.sent.Key]
		if !s.a.sent.Deletes || s.a.repeats || c.maybeAborted(s.a) || left == nil || left.Offset >= s.offset {
			continue
		}
		by := c.appends[left.Value].first
		if s.a.ack != nil && c.ackedByStaleLeader(c.p, s.a.ack) || c.excused(c.p, c.p.committed(), min(by.Invoke, s.a.first.Invoke), c.h.End) ||
			s.a.ack != nil && c.excused(c.p, Expect(c.p.topic.Durability, s.a.acks), s.a.first.Invoke, c.h.End) {
			continue
		}
		c.violation("revived", []*history.Op{s.a.first, by}, "%s: key %s was deleted at offset %d, but its record at offset %d still exists", c.p, left.Key, s.offset, left.Offset)
		return
	}
}
