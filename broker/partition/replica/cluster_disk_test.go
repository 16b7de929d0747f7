package replica

import (
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// memBytes is the size of a batch per record in the cluster's logs.
const memBytes = 100

// entry is one record. It holds the leader epoch of its batch, its value and its index in the
// batch.
type entry struct {
	epoch  int32
	value  uint64
	before int64
}

// newBatch returns a batch as a producer sends it. records must be at least 1.
func newBatch(value uint64, records int) []byte {
	b := make([]byte, records*memBytes)
	b[memBytes-9] = byte(records)
	binary.BigEndian.PutUint64(b[memBytes-8:], value)
	return b
}

// memDisk models one replica's log on disk. It executes operations one at a time and syncs on
// request. A power loss drops any part of the unsynced data.
type memDisk struct {
	t           tester
	base        int64 // of the first entry
	active      int64 // base of the active segment
	entries     []entry
	synced      int64 // one past the last offset that a sync covered
	syncing     int64 // what the sync in progress will cover; -1 for none
	mark        int64 // S
	start       int64 // the durable log start
	hint        int64 // the checkpointed high watermark
	queue       []seglog.Op
	rejecting   bool
	completions []seglog.Done
	seen        func(offset int64, e entry, before int32)
}

func newMemDisk(t tester, seen func(int64, entry, int32)) *memDisk {
	return &memDisk{t: t, syncing: -1, seen: seen}
}

func (d *memDisk) end() int64 { return d.base + int64(len(d.entries)) }

// batchStart returns the base offset of the batch that contains offset, or the end of the log.
func (d *memDisk) batchStart(offset int64) int64 {
	e, _ := d.at(offset)
	return offset - e.before
}

// at returns the entry at offset.
func (d *memDisk) at(offset int64) (entry, bool) {
	if offset < d.base || offset >= d.end() {
		return entry{}, false
	}
	return d.entries[offset-d.base], true
}

func (d *memDisk) complete(kind seglog.DoneKind, upTo int64) {
	d.completions = append(d.completions, seglog.Done{Kind: kind, UpTo: upTo})
}

// step executes the next operation.
func (d *memDisk) step() {
	op := d.queue[0]
	d.queue = d.queue[1:]
	if d.rejecting && op.Kind != seglog.OpResume {
		return
	}
	switch op.Kind {
	case seglog.OpAppend:
		if op.Append.Roll != nil {
			d.active = d.end()
		}
		if op.Append.FirstOffset != d.end() || op.Append.Position != (d.end()-d.active)*memBytes {
			d.t.Fatalf("append at %d, byte %d; the end is %d", op.Append.FirstOffset, op.Append.Position, d.end())
		}
		for b := op.Append.Data.Bytes; len(b) > 0; {
			if offset := int64(binary.BigEndian.Uint64(b)); offset != d.end() {
				d.t.Fatalf("batch of offset %d at %d", offset, d.end())
			}
			e := entry{epoch: int32(binary.BigEndian.Uint32(b[12:])), value: binary.BigEndian.Uint64(b[memBytes-8:])}
			for last := int64(b[memBytes-9]); e.before < last; e.before++ {
				before := NoEpoch
				if len(d.entries) > 0 {
					before = d.entries[len(d.entries)-1].epoch
				}
				d.seen(d.end(), e, before)
				d.entries = append(d.entries, e)
			}
			b = b[e.before*memBytes:]
		}
		d.complete(seglog.Written, d.end())
	case seglog.OpTruncate:
		if op.Offset < d.base || op.Offset > d.end() {
			d.t.Fatalf("truncation to %d of %d to %d", op.Offset, d.base, d.end())
		}
		end := d.batchStart(op.Offset)
		d.entries = slices.Clone(d.entries[:end-d.base])
		d.synced, d.mark, d.syncing = min(d.synced, end), min(d.mark, end), min(d.syncing, end)
		last := d.segment()
		d.completions = append(d.completions, seglog.Done{Kind: seglog.Truncated, UpTo: end, Last: &last})
	case seglog.OpRestartAt:
		d.base, d.active, d.entries, d.synced, d.mark, d.start = op.Offset, op.Offset, nil, op.Offset, 0, op.Offset
		d.syncing = min(d.syncing, op.Offset)
		d.complete(seglog.Truncated, op.Offset)
	case seglog.OpLogStart:
		d.start = max(d.start, op.Offset)
		d.complete(seglog.LogStarted, op.Offset)
	case seglog.OpResume:
		d.rejecting = false
	}
}

// fail fails the append at the front of the queue.
func (d *memDisk) fail() {
	d.queue, d.rejecting = d.queue[1:], true
	d.completions = append(d.completions, seglog.Done{Kind: seglog.Failed, UpTo: d.end(), Class: seglog.ClassNoSpace})
}

// sync starts a sync or completes the sync in progress.
func (d *memDisk) sync() {
	if d.syncing < 0 {
		d.syncing = d.end()
		return
	}
	if d.syncing > d.synced {
		d.mark, d.synced = max(d.mark, d.synced), d.syncing // S is one turn behind
		d.complete(seglog.Durable, d.synced)
	}
	d.syncing = -1
}

// segment returns the active segment.
func (d *memDisk) segment() seglog.Segment {
	s := seglog.EmptySegment(d.active, 0)
	if s.Size = (d.end() - d.active) * memBytes; s.Size > 0 {
		s.FirstTimestamp, s.MaxTimestamp, s.MaxTimestampOffset = 0, 0, d.active
	}
	return s
}

// powerLoss keeps up to keep unsynced entries, in whole batches.
func (d *memDisk) powerLoss(keep, hint int64) {
	end := d.batchStart(min(max(d.synced, d.base)+keep, d.end()))
	d.entries = slices.Clone(d.entries[:end-d.base])
	d.queue, d.completions, d.rejecting, d.syncing = nil, nil, false, -1
	d.hint = hint
	d.synced = d.end() // recovery syncs what it kept
}

// state returns the result of recovery, as a single segment.
func (d *memDisk) state(cut, hole bool) seglog.State {
	d.active = d.base
	st := seglog.State{
		LogStart: max(d.start, d.base), End: d.end(), Segments: []seglog.Segment{d.segment()}, HighWatermark: min(d.hint, d.end()),
		Evidence: seglog.Evidence{SyncedThrough: d.mark, Cut: cut, Hole: hole, LastEpoch: NoEpoch, End: d.end()},
	}
	for i, e := range d.entries {
		if i == 0 || e.epoch != d.entries[i-1].epoch {
			st.Epochs = append(st.Epochs, seglog.EpochStart{Epoch: e.epoch, Offset: d.base + int64(i)})
		}
		st.Evidence.LastEpoch = e.epoch
	}
	if st.LogStart > st.End { // the entries below it were never synced
		d.base, d.entries, d.synced = st.LogStart, nil, st.LogStart
		return d.state(cut, hole)
	}
	return st
}

// read returns at most n batches for a fetch.
func (d *memDisk) read(p seglog.ReadPlan, n int) (list []seglog.Batch, data buffer.Slice) {
	var bytes []byte
	for offset := d.batchStart(p.From); offset < p.UpTo && len(list) < n; {
		e, ok := d.at(offset)
		if !ok {
			break // truncated since the plan was made
		}
		end := offset + 1
		for d.batchStart(end) == offset {
			end++
		}
		b := newBatch(e.value, int(end-offset))
		binary.BigEndian.PutUint64(b, uint64(offset))
		binary.BigEndian.PutUint32(b[12:], uint32(e.epoch))
		bytes = append(bytes, b...)
		list = append(list, seglog.Batch{
			BaseOffset: offset, LastOffsetDelta: int32(end - offset - 1), LeaderEpoch: e.epoch, Size: int64(len(b)), ProducerID: -1, BaseSequence: -1,
		})
		offset = end
	}
	return list, buffer.Own(bytes)
}
