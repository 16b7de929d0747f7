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
	next, produced, size := 0, 0, newLogSize(c.p.topic)
	for _, op := range ops {
		start := logStart(op)
		for ; produced < len(c.p.produces) && c.p.produces[produced].Invoke <= op.Return; produced++ {
			size.send(c.p.produces[produced], c.appends)
		}
		if c.becameTiered(c.p) && c.staleLeader(c.p, op.Node, op.Return) {
			continue // a follower reports its local start until it has received the first root
		}
		reported := false
		for ; next < len(locatedRecords) && locatedRecords[next].offset < start; next++ {
			s := locatedRecords[next]
			if s.a.first.Invoke <= op.Return { // otherwise it reuses the offset after an unclean election
				size.remove(s.a)
			}
			if !reported && !c.mayBeGone(s, op, size.bytes) {
				c.violation("deleted-early", []*history.Op{op, s.a.first}, "%s offset %d: value %x was deleted (log start %d) without a request, before reaching the retention time of %d ms or the retention size of %d bytes",
					c.p, s.offset, s.a.sent.Value, start, c.leastMs(op.Return), c.leastBytes(op.Return))
				reported = true
			}
		}
	}
}

// mayBeGone reports whether a record may have been deleted by the time an operation returned. left
// is an upper bound on the size in bytes of the records after it.
func (c *retention) mayBeGone(s locatedRecord, op *history.Op, left int64) bool {
	if s.a.returned() > op.Invoke && c.excused(c.p, c.p.committed(), op.Invoke, s.a.returned()) {
		return true // an unclean election has lowered the log start offset before the record was appended
	}
	return c.deleted(s, op.Return) || c.untiered(s, op.Return) || c.expired(s, op.Return, left) || c.compacted(c.p, s.a, s.offset, op.Return) || c.excused(c.p, c.p.committed(), s.a.first.Invoke, op.Return) ||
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
		return mayPrecede(s.a, d)
	})
}

// untiered reports whether a client had turned off tiered storage by the given time, which deletes the
// records that are only in the object store. The record must have been sent before that change.
func (c *retention) untiered(s locatedRecord, by int64) bool {
	return slices.ContainsFunc(c.settings(c.p, "remote.storage.enable"), func(op *history.Op) bool {
		return op.Config.Value == "false" && op.Invoke <= by && mayPrecede(s.a, op)
	})
}

// mayPrecede reports whether a record may have been appended before a request took effect.
func mayPrecede(a *appended, op *history.Op) bool {
	if op.OK() {
		return a.first.Invoke <= op.Return
	}
	return a.first.Invoke-lateMax <= op.Return
}

// expired reports whether the record may have reached the retention time, or the log the retention
// size, by the given time.
func (c *retention) expired(s locatedRecord, by, left int64) bool {
	if keep := c.leastMs(by); keep >= 0 {
		stamped := s.a.sent.TimestampMs
		if c.p.topic.AppendTime || stamped <= 0 {
			stamped, _ = c.wallRange(s.a.first.Invoke, min(s.a.returned(), by))
		}
		if _, now := c.wallRange(s.a.first.Invoke, by); now-stamped >= keep {
			return true
		}
	}
	if c.p.topic.Compacted { // the log cleaner recompresses and adds delete horizons, which can make a batch larger
		left += left / 2
	}
	keep := c.leastBytes(by)
	if left < keep && c.recompressed(by) {
		left *= compressionRatioMax
	}
	return keep >= 0 && (left >= keep || s.a.first.Produce.Bytes == 0)
}

// compressionRatioMax limits the growth of a batch that a broker stores with another codec.
const compressionRatioMax = 10

// recompressed reports whether the topic may have had its own compression codec by the given time.
// Its log may then be larger than the bytes that were sent.
func (c *retention) recompressed(by int64) bool {
	return slices.ContainsFunc(c.settings(c.p, "compression.type"), func(op *history.Op) bool { return op.Invoke <= by && !op.Config.Unset && op.Config.Value != "producer" })
}

func (c *retention) leastMs(by int64) int64 {
	return c.least("retention.ms", c.p.topic.RetentionMs, c.h.Header.RetentionMs, by)
}

func (c *retention) leastBytes(by int64) int64 {
	return c.least("retention.bytes", c.p.topic.RetentionBytes, c.h.Header.RetentionBytes, by)
}

// least returns the smallest value that a topic config may have had up to the given time, or -1 for
// no limit. first is the initial value, and unset is the value that applies if the config is
// removed.
func (c *retention) least(name string, first, unset, by int64) int64 {
	least := first
	for _, op := range c.settings(c.p, name) {
		value := unset
		if !op.Config.Unset {
			var err error
			if value, err = strconv.ParseInt(op.Config.Value, 10, 64); err != nil {
				continue // brokers reject this value
			}
		}
		if op.Invoke <= by && value >= 0 && (least < 0 || value < least) {
			least = value
		}
	}
	return least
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
