package linearizability

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// checkAnomalies checks for the anomalies of Jepsen's Kafka workload, using only client
// observations. It ignores high watermarks and leaders, and it uses faults only to excuse loss.
func checkAnomalies(r *run) {
	for _, p := range r.parts {
		a := &anomalies{run: r, p: p, at: map[int64][]observation{}, offsets: map[uint64]observation{}, highest: -1}
		a.collect()
		a.sends()
		a.polls()
		a.fetches()
		a.missing()
	}
	transactions(r)
}

// anomalies is the checker state for one partition.
type anomalies struct {
	*run
	p       *partition
	at      map[int64][]observation // the first read of each record, by offset
	offsets map[uint64]observation  // records that were read, by value
	highest int64                   // highest offset that was read
	log     []int64                 // offsets that were read, sorted
}

// collect indexes all reads and reports inconsistent offsets, duplicates and reads of failed
// writes.
func (a *anomalies) collect() {
	for _, op := range a.p.reads {
		for _, record := range op.Read.Records {
			s := observation{value: record.Value, offset: record.Offset, op: op, read: true}
			a.highest = max(a.highest, record.Offset)
			earlier := a.at[s.offset]
			switch {
			case len(earlier) == 0:
				a.log = append(a.log, s.offset)
			case earlier[0].value != s.value && !a.allowed(earlier[0], s):
				a.violation("inconsistent-offsets", []*history.Op{earlier[0].op, op}, "%s offset %d was read as %x and as %x", a.p, s.offset, earlier[0].value, s.value)
			}
			if !slices.ContainsFunc(earlier, func(before observation) bool { return before.value == s.value }) {
				a.at[s.offset] = append(earlier, s)
			}
			sent := a.appends[s.value]
			if before, there := a.offsets[s.value]; there && before.offset != s.offset && !(sent != nil && sent.repeats) && !a.allowed(before, s) {
				a.violation("duplicate", []*history.Op{before.op, op}, "%s value %x was read at offsets %d and %d", a.p, s.value, before.offset, s.offset)
			} else if !there {
				a.offsets[s.value] = s
			}
			if sent != nil && sent.attempts == 0 {
				a.violation("G1a", []*history.Op{sent.first, op}, "%s value %x was read, but its append had failed", a.p, s.value)
			}
		}
	}
	sortInts(a.log)
}

// allowed reports whether a fault that can lose committed records occurred between the first append
// and the last read of two observations.
func (a *anomalies) allowed(one, other observation) bool {
	from := min(one.op.Invoke, other.op.Invoke)
	for _, s := range []observation{one, other} {
		if sent := a.appends[s.value]; sent != nil {
			from = min(from, sent.first.Invoke)
		}
	}
	return a.excused(a.p, a.p.committed(), from, max(one.op.Return, other.op.Return))
}

// missing reports acknowledged records that were never read. Such a record is a lost-write if it is
// below the highest offset that was read, and unseen otherwise. The check applies only to
// partitions with final reads, because other reads need not cover the log. Records below the final
// log start offset were deleted and are ignored.
func (a *anomalies) missing() {
	if len(a.p.final.reads) == 0 {
		return
	}
	for _, sent := range a.p.appends {
		if _, seen := a.offsets[sent.sent.Value]; seen || sent.ack == nil || sent.offset < max(0, a.p.final.start) {
			continue
		}
		if a.compacted(a.p, sent, sent.offset, a.h.End) { // log-order checks that the newest record of the key remains
			continue
		}
		if a.ackedByStaleLeader(a.p, sent.ack) || a.excused(a.p, Expect(a.p.topic.Durability, sent.acks), sent.first.Invoke, a.h.End) {
			continue
		}
		if sent.offset < a.highest {
			a.violation("lost-write", []*history.Op{sent.ack, a.at[a.highest][0].op}, "%s value %x was acknowledged at offset %d and never read, but offset %d was read", a.p, sent.sent.Value, sent.offset, a.highest)
		} else {
			a.violation("unseen", []*history.Op{sent.ack}, "%s value %x was acknowledged at offset %d and never read; reading ended at offset %d", a.p, sent.sent.Value, sent.offset, a.highest)
		}
	}
}

// sends checks that the records that one client sent sequentially are in the same order in the log.
func (a *anomalies) sends() {
	last := map[string]*history.Op{}
	for _, op := range a.p.produces {
		if !op.OK() || op.Produce.Acks == 0 {
			continue
		}
		first, end := int64(history.Unknown), int64(history.Unknown)
		for i := range op.Produce.Records {
			offset := ackedOffset(op, i)
			if offset >= 0 && end >= 0 && offset <= end {
				a.violation("int-nonmonotonic-send", []*history.Op{op}, "%s: the batch has offset %d after %d", a.p, offset, end)
			}
			if first < 0 {
				first = offset
			}
			end = offset
		}
		before := last[op.Client]
		if before != nil && before.Return < op.Invoke && first >= 0 {
			n := len(before.Produce.Records)
			retry := before.Produce.Records[0].Value == op.Produce.Records[0].Value
			lost := a.ackedByStaleLeader(a.p, before) || a.ackedByStaleLeader(a.p, op)
			if offset := ackedOffset(before, n-1); offset >= first && !retry && !lost && !a.resent(op) &&
				!a.excused(a.p, Expect(a.p.topic.Durability, before.Produce.Acks), before.Invoke, op.Return) {
				a.violation("nonmonotonic-send", []*history.Op{before, op}, "%s: %s sent to offset %d and then to %d", a.p, op.Client, offset, first)
			}
		}
		if before == nil || op.Return >= before.Return {
			last[op.Client] = op
		}
	}
}

// resent reports whether an operation is a retry of an earlier attempt.
func (a *anomalies) resent(op *history.Op) bool {
	sent := a.appends[op.Produce.Records[0].Value]
	return sent.first != op
}

// polls checks that a consumer receives consecutive offsets, within a poll ("int-") and from one
// poll to the next. An assignment, a seek or leaving the group lets the consumer continue at any
// offset.
func (a *anomalies) polls() {
	next := map[string]*history.Op{}
	moved := a.moves()
	for _, op := range a.p.reads {
		if op.Kind != history.KindPoll || len(op.Read.Records) == 0 {
			continue
		}
		at := int64(-1)
		for _, record := range op.Read.Records {
			if at >= 0 {
				a.step("int-", at, record.Offset, op, op)
			}
			at = record.Offset
		}
		if before := next[op.Client]; before != nil && !movedBetween(moved[op.Client], before.Invoke, op.Return) {
			a.step("", lastOffset(before), op.Read.Records[0].Offset, before, op)
		}
		next[op.Client] = op
	}
}

// fetches checks that a fetch from a log with gaps omits no record below its next position. The checker
// log-order finds the gaps in other logs.
func (a *anomalies) fetches() {
	for _, op := range a.p.reads {
		if !a.p.topic.Sparse || op.Kind == history.KindPoll || op.Read.Position < 0 {
			continue
		}
		at := op.Read.Position - 1
		for _, record := range op.Read.Records {
			a.step("int-", at, record.Offset, op, op)
			at = record.Offset
		}
		if op.Read.Next > at+1 {
			a.step("int-", at, op.Read.Next, op, op)
		}
	}
}

// step checks a consumer's step from one offset to the next offset that it received.
func (a *anomalies) step(prefix string, from, to int64, before, op *history.Op) {
	if to <= from && !a.excused(a.p, a.p.committed(), before.Invoke, op.Return) {
		a.violation(prefix+"nonmonotonic-poll", []*history.Op{before, op}, "%s: %s got offset %d after %d", a.p, op.Client, to, from)
	}
	for skipped := a.known(max(from+1, op.Read.LogStart), to); skipped >= 0; skipped = a.known(skipped+1, to) {
		for _, s := range a.at[skipped] {
			if !a.maySkip(s, before, op) {
				a.violation(prefix+"poll-skip", []*history.Op{before, op, s.op}, "%s: %s got offset %d after %d and skipped offset %d, which holds %x", a.p, op.Client, to, from, skipped, s.value)
				return
			}
		}
	}
}

// maySkip reports whether a consumer's reads from before to op need not return a record that was observed.
func (a *anomalies) maySkip(s observation, before, op *history.Op) bool {
	sent := a.appends[s.value]
	switch {
	case op.Read.Committed && maybeHidden(sent), a.compacted(a.p, sent, s.offset, op.Return):
		return true
	case a.droppedByRepair(a.p, s.offset, op):
		return true
	case a.excused(a.p, a.p.committed(), before.Invoke, max(op.Return, s.op.Return)):
		return true // the offset may have been rewritten since
	}
	return a.p.tree != nil && a.excused(a.p, a.p.committed(), 0, op.Return) && a.inOtherLog(s, op)
}

// inOtherLog reports whether an election has put a record and the node of a read on different branches of the log.
func (a *anomalies) inOtherLog(s observation, op *history.Op) bool {
	atRead, atObservation := len(a.p.tree.covering(s.offset, op.Return)), len(a.p.tree.covering(s.offset, s.op.Return))
	switch {
	case atRead > 0 && atObservation > atRead:
		return true // the offset was reused after the read
	case atObservation > 1 && a.staleLeader(a.p, op.Node, op.Return):
		return true // the node may not have truncated its log yet
	}
	return a.p.removed(a.appends[s.value], s, op.Return)
}

// maybeHidden reports whether a transaction wrote a record, and no read_committed read has returned
// that record since its last marker. The transactions checker verifies that it was aborted.
func maybeHidden(sent *appended) bool {
	return sent != nil && sent.first.Produce.Txn != "" && (!sent.visible || sent.repeats || sent.reopened)
}

// known returns an offset in [from, to) that some client read, or -1 if there is none.
func (a *anomalies) known(from, to int64) int64 {
	if i := searchInts(a.log, from); i < len(a.log) && a.log[i] < to {
		return a.log[i]
	}
	return -1
}

// moves returns, for each client, the operations that may change its read position.
func (a *anomalies) moves() map[string][]*history.Op {
	moves := map[string][]*history.Op{}
	for _, op := range a.ops {
		switch {
		case op.Kind == history.KindAssign, op.Kind == history.KindLeaveGroup,
			op.Kind == history.KindSeek && op.Topic == a.p.key.Topic && op.Partition == a.p.key.Partition:
			moves[op.Client] = append(moves[op.Client], op)
		}
	}
	return moves
}

// movedBetween reports whether any of the moves overlaps the interval from from to to.
func movedBetween(moves []*history.Op, from, to int64) bool {
	for _, op := range moves {
		if op.Invoke <= to && (op.Return >= from || op.Return == history.Never) {
			return true
		}
	}
	return false
}
