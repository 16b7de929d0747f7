package logmodel

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/sim/internal/records"
)

// appendBurst appends to one log or to all logs, in a few turns that do not wait for each other.
func (e *episode) appendBurst(l *log) {
	logs := oneOf(e.rand, []*log{l}, e.logs)
	for range 1 + e.rand.IntN(3) {
		orders := make([][]logdir.Order, len(e.dirs))
		for _, l := range logs {
			for range e.rand.IntN(3) {
				orders[l.dir] = append(orders[l.dir], logdir.Order{P: l.part, Op: e.append(l)})
			}
		}
		for i, dir := range e.dirs {
			dir.Submit(orders[i])
		}
		e.clock.Sleep(oneOf(e.rand, 0, 500*time.Microsecond), nil)
	}
	for _, l := range logs {
		e.note("%v: append up to %d", l, l.end())
	}
	for _, l := range logs {
		e.awaitWritten(l)
	}
}

// awaitWritten waits for all appends, and resumes the log if one has failed.
func (e *episode) awaitWritten(l *log) {
	e.await("appends", func() bool { return l.machine.Outstanding() == 0 })
	if l.refused {
		l.refused = false
		e.submit(l, seglog.Op{Kind: seglog.OpResume, Offset: l.end()})
	}
}

// append appends one batch as a leader, or several batches as a follower.
func (e *episode) append(l *log) (op seglog.Op) {
	if e.rand.IntN(12) == 0 {
		l.epoch += 1 + e.rand.Int32N(2)
	}
	before, first := *last(l.machine.Segments()), len(l.history)
	leads := e.rand.IntN(3) > 0
	var raw []byte
	var batches []seglog.Batch
	for len(batches) == 0 || !leads && e.rand.IntN(2) == 0 {
		b := e.drawBatch(l)
		l.history, raw, batches = append(l.history, b), append(raw, b.raw...), append(batches, e.describe(b.raw))
	}
	e.buffers.Add(1)
	frame := buffer.NewFrame(raw, e.process)
	defer frame.Release()
	if leads {
		verdict := l.machine.Producers().Check(&batches[0], !batches[0].Control).Verdict
		e.require(verdict == seglog.Accept || l.vague[batches[0].ProducerID], "%v: the valid batch %+v gets the verdict %d", l, batches[0], verdict)
		clear(raw[:8]) // the leader assigns the offset
		op = l.machine.Append(e.clock.Wall(), batches[0], l.epoch, frame.Slice(raw))
	} else {
		e.checkRejected(l, batches, raw)
		var err error
		op, err = l.machine.AppendFollower(e.clock.Wall(), l.epoch, batches, frame.Slice(raw))
		e.require(err == nil, "%v: a follower rejects valid batches: %v", l, err)
	}
	e.checkPlacement(l, before, l.history[first:], &op.Append)
	return op
}

func last[T any](list []T) *T { return &list[len(list)-1] }

func (e *episode) describe(raw []byte) seglog.Batch {
	h, b, _, err := batch.Next(raw)
	e.require(err == nil, "a valid batch is unreadable: %v", err)
	d, err := seglog.ReadBatch(&h, b)
	e.require(err == nil, "a valid batch is unreadable: %v", err)
	return d
}

// checkRejected checks that a follower rejects batches that do not continue its log (rule F2).
func (e *episode) checkRejected(l *log, valid []seglog.Batch, raw []byte) {
	batches := slices.Clone(valid)
	switch b := &batches[e.rand.IntN(len(batches))]; e.rand.IntN(5) {
	case 0:
		b.BaseOffset += oneOf[int64](e.rand, -1, 1)
	case 1:
		b.LeaderEpoch++
	case 2:
		b.Size += oneOf[int64](e.rand, -1, 1)
	case 3:
		b.LastOffsetDelta = -1
	default:
		previous := l.below(b.BaseOffset)
		if b.BaseOffset <= l.start {
			return
		}
		b.LeaderEpoch = (*last(previous)).LeaderEpoch - 1
	}
	_, err := l.machine.AppendFollower(e.clock.Wall(), l.epoch, batches, buffer.Own(raw))
	e.require(err != nil, "%v: a follower accepts the invalid batches %+v", l, batches)
}

// checkPlacement checks the roll and the offset index entries of an append by the rules of Kafka's
// LogSegment. s is the active segment before the append.
func (e *episode) checkPlacement(l *log, s seglog.Segment, batches []*entry, ap *seglog.Append) {
	c, newest := &l.config, int64(-1)
	for _, b := range batches {
		newest = max(newest, b.timestamp)
	}
	full := s.Size+int64(len(ap.Data.Bytes)) > c.SegmentBytes || s.IndexEntries >= c.IndexBytes/8 || s.TimeEntries >= c.IndexBytes/12-1
	age, now := newest-s.FirstTimestamp, e.clock.Wall()
	if s.FirstTimestamp > now { // unlike in Kafka, a future timestamp does not keep the segment open
		age = max(age, now-s.Created)
	}
	must, may := s.Size > 0 && (full || age > c.SegmentMs), s.Size > 0 && (full || age > c.SegmentMs-c.SegmentJitterMs)
	e.require(ap.Roll != nil && may || ap.Roll == nil && !must, "%v: the append at offset %d to %+v has the roll %+v", l, ap.FirstOffset, s, ap.Roll)
	if ap.Roll != nil {
		s = seglog.Segment{}
	}
	var index []seglog.IndexEntry
	for _, b := range batches {
		if s.SinceIndex > c.IndexIntervalBytes {
			index, s.SinceIndex = append(index, seglog.IndexEntry{Offset: b.end - 1, Position: s.Size}), 0
		}
		s.Size, s.SinceIndex = s.Size+int64(len(b.raw)), s.SinceIndex+int64(len(b.raw))
	}
	got := ap.Entries.Index()
	e.require(slices.Equal(got, index),
		"%v: the append at offset %d has the index entries %v, not %v", l, ap.FirstOffset, got, index)
}

// drawBatch returns a valid next batch of the log.
func (e *episode) drawBatch(l *log) *entry {
	b := &entry{Batch: records.Batch{BaseOffset: l.end(), LeaderEpoch: l.epoch, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}}
	now := e.clock.Wall() / 50 * 50 // equal timestamps are common
	if e.rand.IntN(4) > 0 {
		e.drawProducer(l, b)
	}
	var err error
	if b.Control {
		b.end, b.timestamp, b.Records = b.BaseOffset+1, now, []records.Record{{TimestampMs: now}}
		control := batch.Control{Type: batch.ControlAbort, EndTxn: &batch.EndTxnMarker{CoordinatorEpoch: b.coordinatorEpoch}}
		if b.commits {
			control.Type = batch.ControlCommit
		}
		b.raw, err = batch.EncodeControl(batch.BuilderOptions{
			BaseOffset: b.BaseOffset, LeaderEpoch: b.LeaderEpoch, Transactional: true, Control: true,
			Producer: &batch.Producer{ID: b.ProducerID, Epoch: b.ProducerEpoch, BaseSequence: -1},
		}, now, control)
	} else {
		for i := range 1 + e.rand.Int32N(3) {
			r := records.Record{Delta: i, TimestampMs: now + 10*e.between(-20, 20), Key: fmt.Appendf(nil, "k%d", e.rand.IntN(8))}
			if e.rand.IntN(5) > 0 {
				r.Value = e.drawValue()
			}
			b.Records, b.timestamp = append(b.Records, r), max(b.timestamp, r.TimestampMs)
		}
		b.Codec, b.end = oneOf(e.rand, records.None, records.None, records.None, records.Snappy), b.BaseOffset+int64(len(b.Records))
		b.raw, err = e.writer.Write(&b.Batch)
	}
	e.require(err == nil, "cannot encode a batch: %v", err)
	return b
}

// drawValue returns a value that is unlike other values, zeros and freed memory in all its parts.
func (e *episode) drawValue() []byte {
	word := fmt.Appendf(nil, "%x", e.rand.Uint32())
	return bytes.Repeat(word, 1+oneOf(e.rand, e.settings.valueBytes...)/len(word))
}

// drawProducer makes b the next batch or marker of a new or known producer. Producers with even IDs
// are transactional. A coordinator allows the next transaction only after the last marker is committed.
func (e *episode) drawProducer(l *log, b *entry) {
	known := slices.DeleteFunc(l.producers(), func(p *producer) bool { return l.vague[p.id] && p.open < 0 })
	if len(known) < 3 && e.rand.IntN(1+2*len(known)) == 0 {
		e.serial++
		b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = e.serial, 0, oneOf[int32](e.rand, 0, 0, math.MaxInt32-4), e.serial%2 == 0
		return
	}
	p := oneOf(e.rand, known...)
	if p.marker >= l.hw {
		return
	}
	b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = p.id, p.epoch, p.nextSequence(), p.id%2 == 0
	if p.open >= 0 && (l.vague[p.id] || e.rand.IntN(2) == 0) {
		b.Control, b.commits, b.coordinatorEpoch = true, e.rand.IntN(2) == 0, l.epoch
	}
	if (b.Control || p.open < 0) && e.rand.IntN(8) == 0 {
		b.ProducerEpoch, b.BaseSequence = p.epoch+1, 0
	}
}

// complete applies a completion.
func (e *episode) complete(l *log, d seglog.Done) {
	switch d.Kind {
	case seglog.Written:
		e.require(d.UpTo >= l.written && d.UpTo <= l.end(), "%v: written up to %d, after %d of %d", l, d.UpTo, l.written, l.end())
		l.written = d.UpTo
		l.machine.Written(d.UpTo)
	case seglog.Durable:
		e.require(d.UpTo <= l.written, "%v: durable up to %d, but written up to %d", l, d.UpTo, l.written)
		l.durable = max(l.durable, d.UpTo)
		l.machine.Durable(d.UpTo)
	case seglog.LogStarted:
		e.require(d.UpTo <= l.start, "%v: the log starts at %d, not at %d", l, l.start, d.UpTo)
		l.started = max(l.started, d.UpTo)
	case seglog.Truncated:
		e.truncated(l, d)
	case seglog.Exchanged:
		l.machine.Exchanged(*d.Last, d.UpTo)
	case seglog.Failed:
		injected, _ := e.disk.state()
		e.require(injected.fault != noFault, "%v: an operation fails without a fault: %v", l, d.Err)
		if d.Class == seglog.ClassNoSpace {
			e.note("%v: the append at %d fails: %v", l, d.UpTo, d.Err)
			e.require(d.UpTo == l.written && !l.refused, "%v: the append at %d fails, but the log is written up to %d", l, d.UpTo, l.written)
			l.machine.Void(d.UpTo)
			l.cut(d.UpTo)
			l.refused = true
		}
	}
}

// commit makes the log durable and raises the high watermark.
func (e *episode) commit(l *log) {
	e.flush(l)
	hw := l.end()
	if above := l.from(l.hw); len(above) > 0 && e.rand.IntN(2) == 0 {
		hw = oneOf(e.rand, above...).end
	}
	e.note("%v: high watermark %d of %d", l, hw, l.end())
	e.setHighWatermark(l, hw)
}

// flush waits until the log is durable.
func (e *episode) flush(l *log) {
	if l.options.Durability == kafka.DurabilityOS && l.durable < l.end() {
		e.submit(l, seglog.Op{Kind: seglog.OpSync})
	}
	e.await("a sync", func() bool { return l.durable == l.end() })
}

func (e *episode) setHighWatermark(l *log, hw int64) {
	l.hw = hw
	l.part.SetHighWatermark(hw)
	l.machine.Producers().HighWatermark(hw)
}
