package logdir

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// item is one partition's pending work for the committer's next turn.
type item struct {
	p        *Partition
	upTo     int64           // D after the turn; -1 if no bytes are pending
	segments []*segment      // written segments, oldest first
	entries  []journal.Entry // the appends, if all are small enough for the journal
	inline   int             // size of entries, including headers
	bytes    int64           // bytes written
	direct   bool            // some append is too large for the journal: sync the files
	tailed   bool            // the partition has a tail in memory

	logStart    int64 // log start offset to make durable; -1 for none
	reportStart bool  // the replica is waiting for LogStarted
	detached    []*segment
}

// item returns p's item for this turn.
func (l *lane) item(p *Partition) *item {
	if p.lane.item == nil {
		it := l.spareItem()
		it.p, it.upTo, it.logStart, it.tailed = p, -1, -1, p.hasTail()
		p.lane.item = it
		l.handed = append(l.handed, p)
	}
	return p.lane.item
}

const (
	// spareItemsMax is the maximum number of items kept for reuse.
	spareItemsMax = 4096
	// spareEntriesMax is the maximum capacity of a spare item's slices.
	spareEntriesMax = 16
)

// spareItem returns an empty item, reusing one if possible.
func (l *lane) spareItem() *item {
	n := len(l.spare)
	if n == 0 {
		return &item{}
	}
	it := l.spare[n-1]
	l.spare[n-1] = nil
	l.spare = l.spare[:n-1]
	return it
}

// retire saves a finished item for reuse. The caller holds the lock.
func (c *committer) retire(it *item) {
	if len(c.spare) >= bound.Of("log.spare-items", spareItemsMax, 1, 2) || cap(it.entries) > spareEntriesMax || cap(it.segments) > spareEntriesMax {
		return
	}
	clear(it.entries)
	clear(it.segments)
	*it = item{entries: it.entries[:0], segments: it.segments[:0]}
	c.spare = append(c.spare, it)
}

// add records appends that were written to s. end is the new log end offset. The item keeps their
// buffers as long as they may go through the journal.
func (it *item) add(s *segment, ops []seglog.Op, end int64) {
	it.upTo = end
	it.segments = addSegment(it.segments, s)
	for i := range ops {
		ap := &ops[i].Append
		if len(ap.Data.Bytes) > it.appendBytesMax() {
			it.goDirect()
		}
		if it.direct {
			it.bytes += int64(len(ap.Data.Bytes))
			ap.Data.Release()
			continue
		}
		it.carry(ap, ap.Data)
	}
}

// share records small appends that are about to be written to s, and takes its own references to
// their buffers.
func (it *item) share(s *segment, ops []seglog.Op) {
	it.upTo = ops[len(ops)-1].Append.LastOffset + 1
	it.segments = addSegment(it.segments, s)
	for i := range ops {
		it.carry(&ops[i].Append, ops[i].Append.Data.Share())
	}
}

// carry adds an append that may go through the journal. An append that only rolls needs no entry,
// because the first bytes in the new segment identify that segment.
func (it *item) carry(ap *seglog.Append, data buffer.Slice) {
	n := len(data.Bytes)
	if n == 0 {
		data.Release()
		return
	}
	it.bytes += int64(n)
	it.entries = append(it.entries, journal.Entry{
		Segment: ap.Segment, Position: ap.Position, First: ap.FirstOffset, Last: ap.LastOffset, Data: data,
	})
	it.inline += journal.EntryHeadLen + n
}

// goDirect releases the buffers. The item's files will be synced instead.
func (it *item) goDirect() {
	it.direct = true
	it.release()
}

func (it *item) release() {
	for i := range it.entries {
		it.entries[i].Data.Release()
	}
	clear(it.entries)
	it.entries, it.inline = it.entries[:0], 0
}

// force requests a sync of everything written so far (OpSync).
func (it *item) force(t *laneState) {
	it.upTo = t.end
	if it.p.options.Load().Durability == kafka.DurabilityOS || t.hasUnsynced() {
		for _, s := range slices.Concat(t.syncing, t.unsynced) {
			it.segments = addSegment(it.segments, s)
		}
		t.syncing, t.unsynced = nil, nil
		it.goDirect()
	}
}

// merge adds a later item of the same partition.
func (it *item) merge(later *item) {
	it.upTo = max(it.upTo, later.upTo)
	for _, s := range later.segments {
		it.segments = addSegment(it.segments, s)
	}
	it.bytes += later.bytes
	it.tailed = it.tailed || later.tailed
	if later.direct {
		it.goDirect()
	}
	if it.direct {
		later.release()
	} else {
		it.entries = append(it.entries, later.entries...)
		it.inline += later.inline
	}
	it.logStart = max(it.logStart, later.logStart)
	it.reportStart = it.reportStart || later.reportStart
	it.detached = append(it.detached, later.detached...)
}

// addSegment adds s unless the list contains it. Lists are short, because only a roll adds a
// segment.
func addSegment(list []*segment, s *segment) []*segment {
	for _, have := range list {
		if have == s {
			return list
		}
	}
	return append(list, s)
}
