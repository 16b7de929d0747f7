package logdir

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// A truncation must restore the state that its producers had at the new log end offset (ADR 0075).
// The removed batches show which producers are affected. The producer table can usually undo these
// batches. Otherwise the state is replayed from a producer snapshot. A replay can read a whole
// segment, so it runs on its own goroutine while the truncation waits.

const (
	// removedBytesMax is the size up to which the append lane reads the removed batches itself.
	removedBytesMax = 1 << 20
	// replaysMax is the maximum number of concurrent replays in a log directory.
	replaysMax = 4
)

// producerCut finds the producer state after one truncation. The log does not change until the
// truncation runs.
type producerCut struct {
	v       CleanView
	stop    <-chan struct{}
	end     int64 // the new log end offset
	segment int   // index of the segment that contains end
	size    int64 // of that segment after the truncation
	before  seglog.ProducerCopy

	// The append lane uses these fields only while no replay is running.
	restored *seglog.RestoredProducers // nil if no producer is affected
	done     bool
	err      error

	running bool // owned by the append lane
}

// prepareProducers finds the producer state after the truncation, unless that takes long. It runs
// while the append lane waits.
func (o *cutOp) prepareProducers() error {
	t := &o.p.lane
	if o.restart() || o.damage != nil {
		return nil
	}
	if t.producerCut != nil && t.producerCut.end == o.op.Offset {
		o.producers = t.producerCut
		return nil
	}
	c := &producerCut{v: o.p.cleanView(), stop: o.p.d.lane.done, end: o.op.Offset, size: o.last.Size}
	c.segment = segmentAt(c.v.segs, o.last.Base)
	if t.producers != nil {
		c.before = t.producers.Copy()
	}
	o.producers = c
	removed := -c.size
	for _, s := range c.v.Segments[c.segment:] {
		removed += s.Size
	}
	if o.blocking || removed <= bound.Of[int64]("log.removed-bytes", removedBytesMax, 1, 2048) {
		return c.find(o.blocking)
	}
	return nil
}

// awaitReplays makes the truncations wait whose producer state is not known yet, and returns the
// other truncations.
func (l *lane) awaitReplays(cuts []cutOp) (ready []cutOp) {
	for i := range cuts {
		o := &cuts[i]
		c := o.producers
		switch {
		case c == nil:
			ready = append(ready, *o)
		case c.running || !c.done:
			l.postpone(o)
			l.startReplay(o.p, c)
		case c.err != nil:
			if !o.p.deleted.Load() {
				l.d.fail(c.err)
			}
			l.failOp(o.p, &o.op)
		default:
			ready = append(ready, *o)
		}
	}
	return ready
}

// startReplay completes c in the background, unless that has already started, and then retries the
// truncation.
func (l *lane) startReplay(p *Partition, c *producerCut) {
	if c.running {
		return
	}
	p.lane.producerCut, c.running = c, true
	l.d.callers.Go(func() {
		c.err = durable.ErrEnded // if the call does not return
		defer l.in.Offer(laneMsg{call: func(l *lane) { l.endReplay(p, c) }})
		l.replays <- struct{}{}
		defer func() { <-l.replays }()
		c.err = c.find(true)
	})
}

// endReplay retries the truncation that waits for c.
func (l *lane) endReplay(p *Partition, c *producerCut) {
	c.running, c.done = false, true
	l.waiting = slices.DeleteFunc(l.waiting, func(q *Partition) bool { return q == p })
	p.lane.waits = false
	l.touch(p)
	l.execute()
}

// find sets restored and done. It does nothing if a replay is necessary and mayReplay is not set.
func (c *producerCut) find(mayReplay bool) error {
	removed, all, err := c.readRemoved()
	if err != nil {
		return err
	}
	if len(removed) == 0 && !all {
		c.done = true
		return nil
	}
	before := c.before.Entries()
	ids := slices.Collect(maps.Keys(removed)) //det:ok sorted below
	state := seglog.ProducersBelow(before, c.end)
	lost := slices.DeleteFunc(slices.Clone(ids), func(id int64) bool { return cachesState(entryOf(before, id), removed[id], c.end) })
	var replayed []seglog.ProducerEntry
	if all || len(lost) > 0 {
		if !mayReplay {
			return nil
		}
		replayed, err = c.replay(before)
		if err != nil {
			return err
		}
	}
	if all {
		for _, e := range slices.Concat(before, replayed) {
			ids = append(ids, e.ProducerID)
		}
	}
	slices.Sort(ids)
	slices.Sort(lost)
	c.restored, c.done = &seglog.RestoredProducers{IDs: slices.Compact(ids)}, true
	for _, id := range c.restored.IDs {
		e := entryOf(state, id)
		_, isLost := slices.BinarySearch(lost, id)
		if all || isLost {
			e = entryOf(replayed, id)
		}
		if e != nil {
			c.restored.Entries = append(c.restored.Entries, *e)
		}
	}
	return nil
}

// entryOf returns the entry of a producer, or nil. entries must ascend by id.
func entryOf(entries []seglog.ProducerEntry, id int64) *seglog.ProducerEntry {
	i, found := slices.BinarySearchFunc(entries, id, func(e seglog.ProducerEntry, id int64) int { return cmp.Compare(e.ProducerID, id) })
	if !found {
		return nil
	}
	return &entries[i]
}

// cachesState reports whether a producer's current state e, which may be nil, includes its state below
// end. marker is the offset of its first marker from end on, or -1.
func cachesState(e *seglog.ProducerEntry, marker, end int64) bool {
	if e == nil {
		return false
	}
	if marker >= 0 {
		if e.Reopens == nil || e.Marker != marker || e.Reopens.FirstTxnOffset >= end {
			return false
		}
		e = e.Reopens
	}
	if len(e.Earlier) > 0 {
		return e.Earlier[0].LastOffset < end
	}
	return e.LastOffset >= 0 && e.LastOffset < end
}

// readRemoved reads the batches that the truncation removes. removed holds, for each of their producers,
// the offset of its first marker or -1. all reports that any producer may be affected, because a batch is
// corrupt or resets the producers.
func (c *producerCut) readRemoved() (removed map[int64]int64, all bool, err error) {
	removed = map[int64]int64{}
	err = c.read(c.segment, c.size, c.end, c.v.End, func(h batch.Header, raw []byte) error {
		b, err := seglog.ReadBatch(&h, raw)
		if err != nil || b.ProducerID < 0 {
			return err
		}
		all = all || b.ResetsProducers()
		marker, seen := removed[b.ProducerID]
		if !seen {
			marker = -1
		}
		if b.Control && marker < 0 {
			marker = b.BaseOffset
		}
		removed[b.ProducerID] = marker
		return nil
	})
	if errors.Is(err, ErrCorrupt) {
		return nil, true, nil
	}
	return removed, all, err
}

// replay returns the producer state at the new log end offset. before is the current state.
func (c *producerCut) replay(before []seglog.ProducerEntry) ([]seglog.ProducerEntry, error) {
	mark.Hit("log.producers-replayed")
	entries, err := c.replayFrom(c.segment, before)
	if errors.Is(err, ErrCorrupt) { // the first read may have had a flipped bit
		entries, err = c.replayFrom(c.segment, before)
	}
	if errors.Is(err, ErrCorrupt) {
		return c.salvage(before)
	}
	return entries, err
}

// errCleaned means that a replay has reached a compacted batch.
var errCleaned = errors.New("the batch is compacted")

// replayFrom replays the log from the last snapshot at or before segment i.
func (c *producerCut) replayFrom(i int, before []seglog.ProducerEntry) ([]seglog.ProducerEntry, error) {
	i, entries, err := c.snapshot(i, before)
	if err != nil {
		return nil, err
	}
	base := c.v.Segments[i].Base
	table := seglog.NewProducerTable(0, entries)
	table.HighWatermark(math.MaxInt64)
	scanner := seglog.NewScanner(seglog.ScanConfig{Next: base, Producers: table, Whole: true})
	// The cleaner may have removed the marker of a transaction that is open in the snapshot. Only the
	// earlier segments show whether the transaction still has records.
	open := i > 0 && table.FirstUnstable() >= 0
	err = c.read(i, 0, base, c.end, func(h batch.Header, raw []byte) error {
		if open && seglog.BatchOf(&h).Compacted {
			return errCleaned
		}
		err := scanner.Begin(seglog.EmptySegment(h.BaseOffset, 0))
		if err == nil {
			_, _, err = scanner.Step(raw)
		}
		if err != nil {
			return errors.Join(ErrCorrupt, err)
		}
		return nil
	})
	if errors.Is(err, errCleaned) {
		return c.replayFrom(0, before)
	}
	return table.Entries(), err
}

// snapshot returns the last segment up to i at whose base offset the producer state is known, and that
// state. If there is none, it derives the state at the first segment from before.
func (c *producerCut) snapshot(i int, before []seglog.ProducerEntry) (int, []seglog.ProducerEntry, error) {
	p := c.v.p
	for ; i >= 0; i-- {
		s := c.v.segs[i]
		if s.base == 0 {
			return i, nil, nil
		}
		name, decode := s.Name(seglog.SnapshotSuffix), seglog.DecodeSnapshot
		_, err := p.d.cfg.FS.Stat(p.path() + "/" + seglog.RestartProducersFile(s.base))
		if err == nil {
			name, decode = p.path()+"/"+seglog.RestartProducersFile(s.base), seglog.DecodeProducers
		}
		raw, err := vfs.ReadFile(p.d.cfg.FS, name, durable.SmallFileMax)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, nil, err
		}
		entries, err := decode(raw)
		if err == nil { // snapshots are not synced, so they may be torn
			return i, entries, nil
		}
	}
	return 0, seglog.ProducersBelow(before, c.v.segs[0].base), nil
}

// errEnough ends a read early.
var errEnough = errors.New("the read has reached its end")

// read calls show for the batches with offsets in [from, to). The first batch is at the given position
// of segment i.
func (c *producerCut) read(i int, position, from, to int64, show func(batch.Header, []byte) error) error {
	reader := &cleaning{v: &c.v, j: &CleanJob{Pace: c.pace}}
	showUpTo := func(h batch.Header, raw []byte) error {
		err := show(h, raw)
		from = h.NextOffset()
		if err == nil && from >= to {
			return errEnough
		}
		return err
	}
	for ; from < to && i < len(c.v.segs); i, position = i+1, 0 {
		s, left := c.v.segs[i], c.v.Segments[i].Size-position
		if left == 0 {
			continue
		}
		f, err := s.acquire(c.v.p.d.cfg.FS)
		if err != nil {
			return c.v.p.wrapRead(err)
		}
		reader.buf = make([]byte, min(left, cleanBufferMin))
		err = reader.batchesAt(f, i, position, from, showUpTo)
		s.release()
		if err != nil && !errors.Is(err, errEnough) {
			return err
		}
	}
	return nil
}

// pace stops a read when the log directory closes.
func (c *producerCut) pace(int) error {
	select {
	case <-c.stop:
		return ErrClosed
	default:
		return nil
	}
}
