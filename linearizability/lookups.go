package linearizability

import (
	"cmp"
	"slices"
	"sort"

	"github.com/moldau/moldau/linearizability/history"
)

// checkLookups checks lookups by timestamp and by leader epoch against a scan of the consumed
// records. It also checks fetch sessions against their shadow fetches.
func checkLookups(r *run) {
	for _, p := range r.parts {
		if len(p.lists)+len(p.epochEnds) > 0 {
			newLookups(r, p).check()
		}
	}
	checkSessions(r)
}

// lookups is the checker state for one partition.
type lookups struct {
	*run
	p        *partition
	ops      []*history.Op    // the operations on the final branch of the log, sorted by invocation time
	records  []history.Record // records that any client read, sorted by offset
	start    int64            // the highest log start offset
	low      int              // index of the first record that was never below a log start offset
	greatest []int64          // greatest[i] is the highest timestamp of the permanent records in records[low:low+i+1]
}

func newLookups(r *run, p *partition) *lookups {
	l := &lookups{run: r, p: p, ops: append(p.showing(), p.epochEnds...)}
	sortOps(l.ops)
	if r.excused(p, p.committed(), 0, r.h.End) {
		r.note("%s: a fault may have lost records, so only the later lookups are checked", p)
		l.ops = slices.DeleteFunc(l.ops, l.onLostBranch)
	}
	for _, op := range p.all() {
		l.start = max(l.start, logStart(op))
	}
	seen := make(map[int64]struct{}, len(p.appends))
	for _, op := range l.ops {
		if op.Read == nil || !op.OK() || !op.Read.Final && l.misled(op) {
			continue
		}
		for i := range op.Read.Records {
			if _, twice := seen[op.Read.Records[i].Offset]; !twice {
				seen[op.Read.Records[i].Offset] = struct{}{}
				l.records = append(l.records, op.Read.Records[i])
			}
		}
	}
	slices.SortFunc(l.records, func(a, b history.Record) int { return cmp.Compare(a.Offset, b.Offset) })
	l.low = l.from(l.start)
	greatest := int64(-1 << 62)
	for _, record := range l.records[l.low:] {
		if l.permanent(&record) {
			greatest = max(greatest, record.TimestampMs)
		}
		l.greatest = append(l.greatest, greatest)
	}
	return l
}

// onLostBranch reports whether an operation may have seen a log whose end a fault has removed. A replaced
// leader serves its old log even before its successor has started.
func (l *lookups) onLostBranch(op *history.Op) bool {
	if l.excused(l.p, l.p.committed(), op.Invoke, l.h.End) || l.staleLeader(l.p, op.Node, op.Invoke) {
		return true
	}
	t := l.p.tree
	return t != nil && slices.ContainsFunc(t.covering(shown(op)-1, op.Return), func(b *batch) bool { return t.removed(b, never) && !t.removed(b, op.Invoke) })
}

// permanent reports whether no replica can have compacted a record away.
func (l *lookups) permanent(record *history.Record) bool {
	a := l.appends[record.Value]
	return !l.p.topic.Sparse || a != nil && !l.compacted(l.p, a, record.Offset, l.h.End)
}

// from returns the index of the first record at or after an offset.
func (l *lookups) from(offset int64) int {
	return sort.Search(len(l.records), func(i int) bool { return l.records[i].Offset >= offset })
}

// at returns the record at an offset, or nil if no client read it.
func (l *lookups) at(offset int64) *history.Record {
	if i := l.from(offset); i < len(l.records) && l.records[i].Offset == offset {
		return &l.records[i]
	}
	return nil
}

// misled reports whether a timestamp lookup or a read may have used corrupt bytes. The lookup reads batch
// headers without verifying checksums, and none covers a batch's offset or leader epoch. This applies from
// the corruption of the responding replica until that replica is discarded.
func (l *lookups) misled(op *history.Op) (misled bool) {
	for _, event := range l.events {
		switch {
		case event.At > op.Return:
			return misled
		case event.Node != op.Node || event.Topic != op.Topic || event.Partition != op.Partition:
		case event.Kind == history.EventDamage:
			misled = true
		case event.Kind == history.EventReplaced && event.At < op.Invoke:
			misled = false
		}
	}
	return misled
}

// firstSince returns the first record that certainly existed and whose timestamp is at least
// timestampMs, or nil.
func (l *lookups) firstSince(timestampMs int64) *history.Record {
	i := sort.Search(len(l.greatest), func(i int) bool { return l.greatest[i] >= timestampMs })
	if i == len(l.greatest) {
		return nil
	}
	return &l.records[l.low+i]
}

func (l *lookups) check() {
	seen := newExposed(l.p)
	sweep(l.ops, seen.add, func(op *history.Op) {
		switch {
		case l.staleLeader(l.p, op.Node, op.Return): // it responds from its outdated log
		case op.EpochEnd != nil:
			l.epochEnd(op, seen.committed.end)
		case op.ListOffsets == nil, l.misled(op):
		case op.ListOffsets.Target >= 0:
			l.byTime(op, seen.to(op.ListOffsets).end)
		case op.ListOffsets.Target == history.MaxTimestamp:
			l.newest(op, seen.to(op.ListOffsets).end)
		case op.ListOffsets.Tiered && (op.ListOffsets.Target == history.LatestTiered || op.ListOffsets.Target == history.EarliestLocal):
			l.tierBound(op)
		case op.ListOffsets.Target == history.LatestTiered && op.ListOffsets.Offset >= 0:
			l.violation("tiered", []*history.Op{op}, "%s: offset %d was reported in tiered storage, which does not exist", l.p, op.ListOffsets.Offset)
		}
	})
}

// tierBound checks that the end of the uploaded records and the start of the local records are within the log.
// The uploaded records must reach every earlier local start, unless the records below it were deleted.
func (l *lookups) tierBound(op *history.Op) {
	bound, uploaded := op.ListOffsets.Offset, op.ListOffsets.Target == history.LatestTiered
	if uploaded {
		bound++
	}
	if l.p.final.complete && bound > l.p.final.end {
		l.violation("tier-beyond", []*history.Op{op}, "%s: offset %d was returned, but the log ends at %d", l.p, op.ListOffsets.Offset, l.p.final.end)
	}
	if !uploaded {
		return
	}
	for _, local := range l.ops {
		if local.ListOffsets != nil && local.ListOffsets.Target == history.EarliestLocal && local.Return < op.Invoke && local.ListOffsets.Offset > max(bound, l.start) {
			l.violation("tier-gap", []*history.Op{local, op}, "%s: offset %d is neither local nor uploaded", l.p, local.ListOffsets.Offset-1)
			return
		}
	}
}

// byTime checks that the result is the first record with the target timestamp or a later timestamp.
func (l *lookups) byTime(op *history.Op, committed int64) {
	result := op.ListOffsets
	first := l.firstSince(result.Target)
	if result.Offset < 0 {
		if first != nil && first.Offset < committed {
			l.violation("time-missed", []*history.Op{op}, "%s: the lookup of timestamp %d found nothing, but offset %d already existed with timestamp %d", l.p, result.Target, first.Offset, first.TimestampMs)
		}
		return
	}
	if first != nil && first.Offset < result.Offset {
		l.violation("time-not-first", []*history.Op{op}, "%s: offset %d was returned for timestamp %d, but the earlier offset %d has timestamp %d", l.p, result.Offset, result.Target, first.Offset, first.TimestampMs)
	}
	l.found(op)
	if record := l.at(result.Offset); record != nil && record.TimestampMs < result.Target {
		l.violation("time-wrong", []*history.Op{op}, "%s: offset %d was returned for timestamp %d, but it has timestamp %d", l.p, result.Offset, result.Target, record.TimestampMs)
	}
}

// found checks that the returned record exists and has the returned timestamp.
func (l *lookups) found(op *history.Op) {
	result := op.ListOffsets
	record := l.at(result.Offset)
	switch {
	case record == nil && l.p.final.complete && result.Offset >= l.p.final.end:
		l.violation("time-beyond", []*history.Op{op}, "%s: offset %d was returned, but the log ends at %d", l.p, result.Offset, l.p.final.end)
	case record != nil && record.TimestampMs != result.TimestampMs:
		l.violation("time-wrong", []*history.Op{op}, "%s: offset %d was returned with timestamp %d, but it has timestamp %d", l.p, result.Offset, result.TimestampMs, record.TimestampMs)
	}
}

// newest checks that no existing record has a later timestamp than the result.
func (l *lookups) newest(op *history.Op, committed int64) {
	result := op.ListOffsets
	i := l.from(committed) - l.low // the records before this index already existed
	if result.Offset >= 0 {
		l.found(op)
	}
	if i <= 0 || l.greatest[i-1] < 0 {
		return
	}
	if greatest := l.greatest[i-1]; result.Offset < 0 || result.TimestampMs < greatest {
		l.violation("newest-missed", []*history.Op{op}, "%s: the max timestamp was reported as %d at offset %d, but an existing record has timestamp %d", l.p, result.TimestampMs, result.Offset, greatest)
	}
}

// epochEnd checks an OffsetForLeaderEpoch result. It must be the highest epoch that is at most the
// requested epoch, with the start offset of the next epoch or the log end offset.
func (l *lookups) epochEnd(op *history.Op, committed int64) {
	result := op.EpochEnd
	if result.Epoch > result.Asked {
		l.violation("epoch-above", []*history.Op{op}, "%s: the end of epoch %d was requested, but epoch %d was returned", l.p, result.Asked, result.Epoch)
		return
	}
	if i := l.from(result.EndOffset); result.EndOffset >= 0 && i < len(l.records) {
		if record := l.records[i]; record.Epoch >= 0 && record.Epoch <= result.Epoch && record.Offset < committed {
			l.violation("epoch-end-short", []*history.Op{op}, "%s: epoch %d was reported to end at %d, but offset %d already existed with epoch %d", l.p, result.Epoch, result.EndOffset, record.Offset, record.Epoch)
		}
	}
	later := l.low + sort.Search(len(l.records)-l.low, func(i int) bool { return l.records[l.low+i].Epoch > result.Epoch })
	switch {
	case later < len(l.records) && l.records[later].Offset < min(committed, result.EndOffset):
		l.violation("epoch-end-long", []*history.Op{op}, "%s: epoch %d was reported to end at %d, but offset %d already existed with epoch %d", l.p, result.Epoch, result.EndOffset, l.records[later].Offset, l.records[later].Epoch)
		return
	case result.EndOffset > l.p.endMax(op.Return):
		l.violation("epoch-end-beyond", []*history.Op{op}, "%s: epoch %d was reported to end at %d, but no log had more than %d records at that time", l.p, result.Epoch, result.EndOffset, l.p.endMax(op.Return))
		return
	}
	if l.excused(l.p, Expect(l.p.topic.Durability, 1), op.Invoke, l.h.End) {
		return // a leader's current epoch ends at its log end offset, and its tail may be lost
	}
	end := result.EndOffset
	if l.powerLost(op.Invoke) {
		end = min(end, committed) // a power loss may have lost unacknowledged records, and their offsets may be reused
	}
	if i := l.from(end) - 1; i >= l.low && result.EndOffset >= 0 && l.records[i].Epoch > result.Epoch {
		l.violation("epoch-end-long", []*history.Op{op}, "%s: epoch %d was reported to end at %d, but offset %d has epoch %d", l.p, result.Epoch, result.EndOffset, l.records[i].Offset, l.records[i].Epoch)
	}
	if later < len(l.records) && l.records[later].Epoch <= result.Asked && l.records[later].Offset < committed {
		l.violation("epoch-missed", []*history.Op{op}, "%s: epoch %d was requested and epoch %d was returned, but offset %d already existed with epoch %d", l.p, result.Asked, result.Epoch, l.records[later].Offset, l.records[later].Epoch)
	}
}

// powerLost reports whether a power loss affected the partition since the given time. It applies
// even if the history records elections, because the records in question were never guaranteed.
func (l *lookups) powerLost(since int64) bool {
	for _, event := range l.events {
		if event.Kind == history.EventPowerLoss && event.At >= since && affects(event, l.p) {
			return true
		}
	}
	return false
}
