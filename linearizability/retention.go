package linearizability

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/moldau/moldau/linearizability/history"
)

// checkRetention checks that every deleted record had a valid reason for deletion, and that an
// acknowledged log start offset never decreases.
func checkRetention(r *run) {
	for _, p := range r.parts {
		c := &retention{run: r, p: p}
		c.justified()
		c.regress()
		c.startsRise()
	}
}

// retention is the checker state for one partition.
type retention struct {
	*run
	p *partition
	// times and sizes are sorted by value. They are valid if loaded is set.
	times, sizes []limit
	loaded       bool
}

// logStart returns the log start offset that an operation returned, or Unknown. A follower's log
// start offset may lag.
func logStart(op *history.Op) int64 {
	switch {
	case !op.OK():
	case op.Produce != nil:
		return op.Produce.LogStart
	case op.Read != nil && !op.Read.Follower:
		return op.Read.LogStart
	case op.ListOffsets != nil && (op.ListOffsets.Target == history.Earliest || op.ListOffsets.Target == history.EarliestLocal && !op.ListOffsets.Tiered):
		return op.ListOffsets.Offset
	case op.Delete != nil:
		return op.Delete.LowWatermark
	}
	return history.Unknown
}

// all returns the operations that report a log start offset, sorted by invocation time.
func (p *partition) all() []*history.Op {
	ops := append(p.showing(), p.deletes...)
	sortOps(ops)
	return ops
}

// locatedRecord is a record with the offset that it had in the log.
type locatedRecord struct {
	offset int64
	a      *appended
}

// locatedRecords returns the records of a partition whose offsets are known, sorted by offset.
func (x *index) locatedRecords(p *partition) []locatedRecord {
	offsets := map[uint64]int64{}
	for _, op := range p.reads {
		for _, record := range op.Read.Records {
			offsets[record.Value] = record.Offset
		}
	}
	var all []locatedRecord
	for _, a := range p.appends {
		if offset, read := offsets[a.sent.Value]; read {
			all = append(all, locatedRecord{offset, a})
		} else if a.offset >= 0 {
			all = append(all, locatedRecord{a.offset, a})
		}
	}
	slices.SortFunc(all, func(a, b locatedRecord) int { return cmp.Compare(a.offset, b.offset) })
	return all
}

// justified checks each record at the time when a log start offset was first seen above it. By
// then, a client must have requested its deletion, or the time or size limit must have been
// reached.
func (c *retention) justified() {
	ops := c.p.all()
	slices.SortStableFunc(ops, func(a, b *history.Op) int { return cmp.Compare(a.Return, b.Return) })
	locatedRecords := c.locatedRecords(c.p)
	next := 0
	for _, op := range ops {
		start := logStart(op)
		if op.Read != nil && c.becameTiered(c.p, op.Return) && c.staleLeader(c.p, op.Node, op.Return) && c.p.mayBeUploaded(start-1, op.Return) {
			continue // a follower reports its local start until it has received the first root
		}
		reported := false
		for ; next < len(locatedRecords) && locatedRecords[next].offset < start; next++ {
			s := locatedRecords[next]
			if !reported && !c.mayBeGone(s, op) {
				c.violation("deleted-early", []*history.Op{op, s.a.first}, "%s offset %d: value %x was deleted (log start %d) without a request, before reaching the retention time of %d ms or the retention size of %d bytes",
					c.p, s.offset, s.a.sent.Value, start, leastLimit(c.times, op.Return), leastLimit(c.sizes, op.Return))
				reported = true
			}
		}
	}
}

// mayBeGone reports whether a record may have been deleted by the time an operation returned.
func (c *retention) mayBeGone(s locatedRecord, op *history.Op) bool {
	if s.a.returned() > op.Invoke && c.excused(c.p, c.p.committed(), op.Invoke, s.a.returned()) {
		return true // an unclean election has lowered the log start offset before the record was appended
	}
	return c.deleted(s, op.Return) || c.untiered(s, op.Return) || c.expired(s, op.Return) || c.compacted(c.p, s.a, s.offset, op.Return) || c.excused(c.p, c.p.committed(), s.a.first.Invoke, op.Return) ||
		s.a.ack != nil && c.excused(c.p, Expect(c.p.topic.Durability, s.a.acks), s.a.first.Invoke, op.Return)
}

// deleted reports whether a client had requested the deletion of a record by the given time, and
// the request was not rejected.
func (c *retention) deleted(s locatedRecord, by int64) bool {
	return slices.ContainsFunc(c.p.deletes, func(d *history.Op) bool {
		switch {
		case d.Outcome == history.OutcomeFailed || d.Invoke > by:
			return false
		case d.Delete.Before != history.Latest:
			return d.Delete.Before > s.offset
		case d.OK():
			return d.Delete.LowWatermark > s.offset
		}
		return s.a.first.Invoke <= effectiveBy(d)
	})
}

// untiered reports whether a client had turned off tiered storage by the given time, which deletes the
// records that are only in the object store. The record must have been uploaded before that change.
func (c *retention) untiered(s locatedRecord, by int64) bool {
	return slices.ContainsFunc(c.settings(c.p, "remote.storage.enable"), func(op *history.Op) bool {
		return op.Config.Value == "false" && op.Invoke <= by && c.p.mayBeUploaded(s.offset, min(by, effectiveBy(op)))
	})
}

// mayBeUploaded reports whether the object store may have had an offset by the given time.
func (p *partition) mayBeUploaded(offset, by int64) bool {
	return p.tree == nil || offset < p.tree.uploaded(by)
}

// effectiveBy returns the time after which a request takes no effect, or never.
func effectiveBy(op *history.Op) int64 {
	switch {
	case op.OK():
		return op.Return
	case op.Return == history.Never:
		return never
	}
	return op.Return + lateMax
}

// expired reports whether the record may have reached a retention time, or the log a retention
// size, by the given time and while that limit may have applied.
func (c *retention) expired(s locatedRecord, by int64) bool {
	c.loadLimits()
	for _, l := range c.times {
		if at, ok := l.lastChance(s.a, by); ok && c.ageMs(s.a, at) >= l.value {
			return true
		}
	}
	for _, l := range c.sizes {
		if at, ok := l.lastChance(s.a, by); ok && c.exceeds(s.offset, at, l.value) {
			return true
		}
	}
	return false
}

// ageMs returns the greatest age that a record may have had on any clock up to the given time.
func (c *retention) ageMs(a *appended, by int64) int64 {
	stamped := a.sent.TimestampMs
	if c.p.topic.AppendTime || stamped <= 0 {
		stamped, _ = c.wallRange(a.first.Invoke, min(a.returned(), by))
	}
	_, now := c.wallRange(a.first.Invoke, by)
	return now - stamped
}

// exceeds reports whether the batches after an offset may have taken keep bytes in the log by the given time.
func (c *retention) exceeds(offset, by, keep int64) bool {
	if c.p.tree == nil {
		return true
	}
	left := c.p.tree.bytesAfter(offset, by)
	if c.p.topic.Compacted { // the log cleaner recompresses and adds delete horizons, which can make a batch larger
		left += left / 2
	}
	return left >= keep
}

// limit is a value of retention.ms or retention.bytes, with the period in which a broker may apply it.
type limit struct {
	value       int64 // not negative
	from, until int64 // until is never if no change is known to have replaced the value
}

// lastChance returns the latest time, up to by, at which the limit may have deleted a record.
func (l limit) lastChance(a *appended, by int64) (at int64, ok bool) {
	return min(by, l.until), l.from <= by && a.first.Invoke <= l.until
}

// leastLimit returns the smallest limit that may apply at the given time, or -1 for no limit.
func leastLimit(sorted []limit, at int64) int64 {
	for _, l := range sorted {
		if l.from <= at && at <= l.until {
			return l.value
		}
	}
	return -1
}

// loadLimits sets times and sizes, unless they are set.
func (c *retention) loadLimits() {
	if c.loaded {
		return
	}
	c.times = c.limits("retention.ms", c.p.topic.RetentionMs, c.h.Header.RetentionMs)
	c.sizes = c.limits("retention.bytes", c.p.topic.RetentionBytes, c.h.Header.RetentionBytes)
	c.loaded = true
}

// limits returns the limits that a topic config may have set, sorted by value. first is the initial
// value, and unset is the value that applies if the config is removed.
func (c *retention) limits(name string, first, unset int64) []limit {
	changes := c.settings(c.p, name)
	all := []limit{{value: first, until: replacedAt(changes, -1)}}
	for _, op := range changes {
		value := unset
		if !op.Config.Unset {
			var err error
			if value, err = strconv.ParseInt(op.Config.Value, 10, 64); err != nil {
				continue // brokers reject this value
			}
		}
		all = append(all, limit{value: value, from: op.Invoke, until: replacedAt(changes, c.committedBy(op))})
	}
	all = slices.DeleteFunc(all, func(l limit) bool { return l.value < 0 })
	slices.SortStableFunc(all, func(a, b limit) int { return cmp.Compare(a.value, b.value) })
	return all
}

// committedBy returns the time after which the controller no longer commits a change, or never. If
// the active controller changed, the first attempt of an acknowledged change may still arrive.
func (c *retention) committedBy(op *history.Op) int64 {
	if op.Return == history.Never {
		return never
	}
	repeated := slices.ContainsFunc(c.events, func(e *history.Event) bool {
		return e.Kind == history.EventOffice && op.Invoke <= e.At && e.At <= op.Return
	})
	if op.OK() && !repeated {
		return op.Return
	}
	return op.Return + lateMax
}

// replacedAt returns the time after which no broker applies a value that was committed by the given
// time, or never.
func replacedAt(changes []*history.Op, committed int64) int64 {
	at := never
	for _, op := range changes {
		if op.OK() && op.Invoke > committed {
			at = min(at, op.Return+lateMax)
		}
	}
	return at
}

// regress checks that an acknowledged DeleteRecords deleted the requested records. Afterward no
// client may see a lower log start offset or a deleted record, except from a replaced leader with
// an outdated log.
func (c *retention) regress() {
	if len(c.p.deletes) == 0 {
		return
	}
	for _, op := range c.p.deletes {
		if op.OK() && op.Delete.LowWatermark < op.Delete.Before {
			c.violation("not-deleted", []*history.Op{op}, "%s: a deletion below %d was acknowledged with log start %d", c.p, op.Delete.Before, op.Delete.LowWatermark)
		}
	}
	var acked *history.Op
	sweep(c.p.all(), func(op *history.Op) {
		if op.Delete != nil && op.OK() && (acked == nil || op.Delete.LowWatermark > acked.Delete.LowWatermark) {
			acked = op
		}
	}, func(op *history.Op) {
		if acked == nil || !op.OK() {
			return
		}
		low := acked.Delete.LowWatermark
		below := op.Read != nil && !op.Read.Follower && len(op.Read.Records) > 0 && op.Read.Records[0].Offset < low
		start := logStart(op)
		if (start < 0 || start >= low) && !below || c.staleLeader(c.p, op.Node, op.Return) || c.excused(c.p, c.p.committed(), acked.Invoke, op.Return) {
			return
		}
		if start >= 0 && start < low {
			c.violation("log-start-back", []*history.Op{acked, op}, "%s: the log start offset was %d after %d had been acknowledged", c.p, start, low)
		}
		if below {
			c.violation("deleted-read", []*history.Op{acked, op}, "%s: offset %d was read after all records below %d had been deleted", c.p, op.Read.Records[0].Offset, low)
		}
	})
}

// startsRise checks that a leader's log start offset never decreases in real time within an epoch.
// The next leader may have deleted fewer records.
func (c *retention) startsRise() {
	best := map[epochNode]*history.Op{}
	key := func(op *history.Op) (epochNode, bool) {
		return epochNode{op.Node, op.Read.LeaderEpoch}, op.Read.LeaderEpoch >= 0 && logStart(op) >= 0
	}
	sweep(c.p.reads, func(op *history.Op) {
		if k, known := key(op); known && (best[k] == nil || logStart(best[k]) < logStart(op)) {
			best[k] = op
		}
	}, func(op *history.Op) {
		if k, known := key(op); known && best[k] != nil && logStart(best[k]) > logStart(op) {
			c.violation("log-start-fell", []*history.Op{best[k], op}, "%s node %d epoch %d: the log start offset went from %d back to %d",
				c.p, op.Node, op.Read.LeaderEpoch, logStart(best[k]), logStart(op))
		}
	})
}
