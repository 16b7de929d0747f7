package logmodel

import (
	"bytes"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// checkQueries compares random queries with the batches in the files.
func (e *episode) checkQueries(l *log, batches []stored) {
	if l.start == l.end() {
		return
	}
	for range 2 {
		from := oneOf(e.rand, l.start, e.between(l.start, l.end()-1), e.between(l.start, l.end()-1))
		upTo := oneOf(e.rand, l.end(), e.between(from+1, l.end()))
		inRange := slices.DeleteFunc(slices.Clone(batches), func(b stored) bool { return b.end <= from || b.BaseOffset >= upTo })
		if next := e.checkRead(l, inRange, from, last(inRange).end); next > from && next < last(inRange).end {
			e.checkRead(l, slices.DeleteFunc(slices.Clone(inRange), func(b stored) bool { return b.end <= next }), next, last(inRange).end)
		}
		e.checkTimestamps(l, inRange, from, upTo)
		e.checkAborted(l, inRange, from, upTo)
	}
}

// checkRead checks a fetch of the batches, which cover the offsets from from to upTo. It returns the
// offset after the result.
func (e *episode) checkRead(l *log, batches []stored, from, upTo int64) int64 {
	plan := seglog.ReadPlan{From: from, UpTo: upTo, AtLeastOne: e.rand.IntN(2) == 0, Start: seglog.Unknown(), End: seglog.Unknown()}
	first, limit := &batches[0], oneOf(e.rand, batches...)
	exact := max(1, limit.position+int64(len(limit.raw))-first.position)
	plan.MaxBytes, plan.Epochs = int(oneOf(e.rand, exact, exact-1, exact+1, math.MaxInt32)), oneOf(e.rand, 0, l.epoch+1)
	if e.rand.IntN(2) == 0 {
		plan.Start, plan.End = l.machine.StartOf(from), l.machine.EndOf(upTo)
	}
	var want []byte
	next, total := from, int64(0)
	for i, b := range batches {
		fits := len(want)+len(b.raw) <= plan.MaxBytes || i == 0 && plan.AtLeastOne
		if total += int64(len(b.raw)); fits && b.segment == first.segment && (i == 0 || b.BaseOffset == next) {
			want, next = append(want, b.raw...), b.end
		}
	}
	e.checkSize(l, batches, from, total)
	got, gotNext, err := read(l.part, plan)
	e.must(err)
	e.require(bytes.Equal(got, want) && (gotNext == next || gotNext < 0), "%v: the read %+v returns %d bytes up to %d, not %d bytes up to %d", l, plan, len(got), gotNext, len(want), next)
	return next
}

// checkSize checks the replica's estimate for the size of the batches. It must be exact if the replica
// knows the positions at both ends.
func (e *episode) checkSize(l *log, batches []stored, from, total int64) {
	m, upTo := l.machine, last(batches).end
	got, known := m.BytesBetween(from, upTo), m.StartOf(from).Segment >= 0 && m.EndOf(upTo).Segment >= 0
	e.require(got >= 1 && got <= m.Size() && (got == total || !known), "%v: the offsets %d to %d have %d bytes, not %d", l, from, upTo, total, got)
}

// read returns the bytes of a fetch and the offset after them.
func read(p *logdir.Partition, plan seglog.ReadPlan) (raw []byte, next int64, err error) {
	x, err := p.Read(plan)
	if x == nil {
		return nil, -1, err
	}
	defer x.Release()
	raw = make([]byte, x.Len)
	if _, err = x.File.ReadAt(raw, x.Off); err == nil && !x.Valid() {
		err = logdir.ErrChanged
	}
	return raw, x.Next, err
}

// checkTimestamps checks the two searches of ListOffsets (KIP-79, KIP-734).
func (e *episode) checkTimestamps(l *log, batches []stored, from, upTo int64) {
	timestamp := max(0, oneOf(e.rand, batches...).timestamp+oneOf[int64](e.rand, -10, -1, 0, 0, 1))
	since := logdir.TimestampOffset{Offset: -1, Timestamp: -1, LeaderEpoch: -1}
	latest := since
	for _, b := range batches {
		for _, r := range b.Records {
			x := logdir.TimestampOffset{Offset: b.offset(&r), Timestamp: r.TimestampMs, LeaderEpoch: b.LeaderEpoch}
			if x.Offset < from || x.Offset >= upTo {
				continue
			}
			if since.Offset < 0 && x.Timestamp >= timestamp {
				since = x
			}
			if x.Timestamp > latest.Timestamp {
				latest = x
			}
		}
	}
	got, err := l.part.OffsetForTimestamp(timestamp, from, upTo)
	e.must(err)
	e.require(got == since, "%v: the first record since %d in %d to %d is %+v, not %+v", l, timestamp, from, upTo, since, got)
	got, err = l.part.MaxTimestampOffset(from, upTo)
	e.must(err)
	e.require(got == latest, "%v: the latest record in %d to %d is %+v, not %+v", l, from, upTo, latest, got)
}

// checkAborted checks that a consumer would skip exactly the aborted batches, and that FirstRecord does.
func (e *episode) checkAborted(l *log, batches []stored, from, upTo int64) {
	list, err := l.part.AbortedTransactions(from, upTo)
	e.must(err)
	_, of := l.transactions()
	for _, x := range list {
		rest := l.from(x.LastOffset)
		ok := len(rest) > 0 && rest[0].Control && of[rest[0]].aborted() && x.ProducerID == rest[0].ProducerID && x.FirstOffset >= of[rest[0]].first
		e.require(ok && x.LastOffset >= from && x.FirstOffset < upTo, "%v lists %+v as aborted in %d to %d", l, x, from, upTo)
	}
	first := logdir.TimestampOffset{Offset: -1, Timestamp: -1, LeaderEpoch: -1}
	for _, b := range batches {
		if b.Control || len(b.Records) == 0 {
			continue
		}
		aborted := of[l.from(b.BaseOffset)[0]].aborted()
		listed := slices.ContainsFunc(list, func(x seglog.AbortedTxn) bool {
			return x.ProducerID == b.ProducerID && x.FirstOffset <= b.BaseOffset && b.BaseOffset < x.LastOffset
		})
		e.require(listed == aborted, "%v lists %+v as aborted in %d to %d, but offset %d is aborted: %t", l, list, from, upTo, b.BaseOffset, aborted)
		if first.Offset < 0 && !aborted {
			first = logdir.TimestampOffset{Offset: max(b.BaseOffset, from), Timestamp: b.timestamp, LeaderEpoch: b.LeaderEpoch}
		}
	}
	got, err := l.part.FirstRecord(from, upTo)
	e.must(err)
	e.require(got == first, "%v: the first record in %d to %d is %+v, not %+v", l, from, upTo, first, got)
}
