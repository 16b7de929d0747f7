package seglog

import (
	"slices"
	"sort"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/ring"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// OutstandingMax is the maximum number of batches per log that have offsets but are not yet
// written. The state machine rejects appends beyond it. Only a stalled disk reaches this limit,
// because the request memory budget normally limits the batches in flight first.
const OutstandingMax = 1 << 16

// Log is the speculative state of a partition log: the state after every operation issued so far
// has completed. Log assigns offsets and positions and decides on rolls and index entries. Void
// undoes a failed write.
//
// The replica's state machine owns the Log, which is not safe for concurrent use. Invariants:
//   - LogStart <= Next.
//   - There is at least one segment, and segments ascend by base offset.
//   - Epochs ascend in both fields.
//   - undo holds one entry, in ascending order, for each batch and each roll without data that is
//     not yet written.
type Log struct {
	cfg       Config
	logStart  int64
	next      int64
	segments  []Segment
	epochs    EpochCache
	below     int32 // leader epoch of the batch below the log start, -1 for none or unknown
	producers *ProducerTable
	undo      ring.Ring[undo]
	tail      tail
	closing   bool  // the next append starts a new segment
	appended  int64 // wall ms of the last append, or 0 if there was none since the log was opened
}

// NewLog returns a log with the state that recovery found.
func NewLog(cfg Config, st State) *Log {
	invariant.Check(len(st.Segments) > 0, "log has no segments")
	invariant.Check(st.LogStart <= st.End, "log start %d above the end %d", st.LogStart, st.End)
	below := int32(-1)
	if st.LogStart == st.End {
		below = st.Evidence.LastEpoch
	}
	return &Log{
		cfg: cfg, logStart: st.LogStart, next: st.End, below: below,
		segments:  slices.Clone(st.Segments),
		epochs:    NewEpochCache(st.Epochs).TruncateStart(st.LogStart),
		producers: NewProducerTable(cfg.ProducersMax, st.Producers),
	}
}

// Append appends one batch as leader, with Next as its base offset. It patches the base offset and
// leader epoch into data, decides whether to roll, and updates index entries and producer state. It
// returns the operation for the disk worker, which then owns data.
//
// REQUIRES: ProducerTable.Check accepted the batch; fewer than OutstandingMax batches are
// Outstanding.
func (l *Log) Append(nowWall int64, b Batch, leaderEpoch int32, data buffer.Slice) Op {
	b.BaseOffset, b.LeaderEpoch, b.Size = l.next, leaderEpoch, int64(len(data.Bytes))
	batch.SetBaseOffset(data.Bytes, l.next)
	batch.SetLeaderEpoch(data.Bytes, leaderEpoch)
	op := l.open(nowWall, b.Size, b.LastOffset(), b.MaxTimestamp)
	l.addBatch(&op.Append, &b)
	op.Append.Data = data
	return op
}

// open starts an append of size bytes that ends at offset last. It rolls the segment if necessary
// and chooses the position.
func (l *Log) open(nowWall, size, last, maxTimestamp int64) Op {
	op := Op{Kind: OpAppend}
	l.appended = nowWall
	u := l.undo.Push()
	u.first, u.end, u.segment, u.epochs, u.producer.id = l.next, l.next, *l.active(), l.epochs, -1
	if a := l.active(); a.Base != l.next && (l.closing || a.full(&l.cfg, nowWall, size, last, maxTimestamp)) {
		l.closing = false
		op.Append.Roll, u.rolled = l.roll(nowWall), true
	}
	a := l.active()
	op.Append.Segment, op.Append.Position = a.Base, a.Size
	op.Append.FirstOffset, op.Append.LastOffset = l.next, l.next-1
	return op
}

// addBatch accounts for one batch at Next. The batch's undo entry must be the newest.
func (l *Log) addBatch(ap *Append, b *Batch) {
	u, a := l.undo.Back(), l.active()
	l.producers.capture(&u.producer, b)
	l.tail.push(tailEntry{first: l.next, last: b.LastOffset(), segment: a.Base, position: a.Size, size: b.Size})
	index, hasIndex, tm, hasTime := a.addIndexed(b, l.cfg.IndexIntervalBytes)
	if hasIndex {
		ap.Entries.add(index, tm, hasTime)
	}
	l.epochs = l.epochs.Assign(b.LeaderEpoch, l.next)
	_, _, u.producer.evicted = l.producers.apply(b)
	l.next = b.LastOffset() + 1
	u.end = l.next
	ap.LastOffset, ap.LeaderEpoch = b.LastOffset(), b.LeaderEpoch
	ap.Transactions = ap.Transactions || b.Transactional || b.Control
}

// roll closes the active segment and starts a new segment at Next.
func (l *Log) roll(nowWall int64) *Roll {
	a := l.active()
	last, _ := a.timeEntry()
	r := &Roll{
		Closed: a.Base, LastTime: last, Snapshot: EncodeSnapshot(l.producers.Entries()),
		IndexMax: l.cfg.IndexBytes, Timestamp: nowWall,
	}
	l.segments = append(l.segments, EmptySegment(l.next, nowWall))
	return r
}

// Roll closes the active segment without an append. REQUIRES: the segment is not empty and nothing
// is Outstanding.
func (l *Log) Roll(nowWall int64) Op {
	invariant.Check(l.undo.Len() == 0 && l.active().Size > 0, "bare roll with %d outstanding", l.undo.Len())
	u := l.undo.Push()
	u.first, u.end, u.segment, u.epochs, u.producer.id = l.next, l.next, *l.active(), l.epochs, -1
	u.rolled = true
	r := l.roll(nowWall)
	return Op{Kind: OpAppend, Append: Append{
		Segment: l.next, FirstOffset: l.next, LastOffset: l.next - 1, LeaderEpoch: l.epochs.Latest().Epoch, Roll: r,
	}}
}

// CloseActive makes the next append start a new segment.
func (l *Log) CloseActive() { l.closing = true }

// Void exactly undoes every append at or above the offset from, including its changes to segments,
// producers and epochs. REQUIRES: from is Next or the base offset of a batch that is not yet
// Written.
func (l *Log) Void(from int64) {
	for l.undo.Len() > 0 && l.undo.Back().first >= from {
		u := l.undo.Back()
		if u.rolled {
			mark.Hit("log.roll-undone")
			l.segments = l.segments[:len(l.segments)-1]
		}
		*l.active() = u.segment
		l.epochs = u.epochs.TruncateStart(l.logStart)
		mark.Hit("log.append-undone")
		l.producers.restore(&u.producer)
		l.next = u.first
		l.undo.PopBack()
	}
	invariant.Check(l.next == from, "void from %d left the log at %d", from, l.next)
	l.tail.truncate(from)
}

// Written records that all batches below upTo are in the files and can no longer be voided.
func (l *Log) Written(upTo int64) {
	for l.undo.Len() > 0 && l.undo.Front().end <= upTo {
		l.undo.PopFront()
	}
}

// Durable is like Written for the batches below upTo. It does not cover a roll without data at
// upTo, because the sync may have started before that roll.
func (l *Log) Durable(upTo int64) {
	for l.undo.Len() > 0 {
		if u := l.undo.Front(); u.end > upTo || u.end == upTo && u.first == u.end {
			return
		}
		l.undo.PopFront()
	}
}

// Outstanding returns the number of batches that are not yet Written.
func (l *Log) Outstanding() int { return l.undo.Len() }

// Truncated records that an OpTruncate truncated the log to the offset to. last is the current
// state of the new last segment. Producers keep the cached batches below to, and the caller then
// restores Done.Producers.
//
// REQUIRES: nothing is Outstanding; to is above the log start offset (a log that loses all records
// uses RestartAt instead).
func (l *Log) Truncated(to int64, last Segment) {
	invariant.Check(l.undo.Len() == 0 && l.logStart < to && to <= l.next, "truncated to %d of %d to %d with %d outstanding", to, l.logStart, l.next, l.undo.Len())
	i := l.segmentAt(last.Base)
	invariant.Check(l.segments[i].Base == last.Base, "truncated segment %d does not exist", last.Base)
	l.segments = append(slices.Clone(l.segments[:i]), last)
	l.next = to
	l.epochs = l.epochs.TruncateEnd(to)
	l.producers.Truncate(to)
	l.tail.truncate(to)
}

// RestartAt empties the log, restarts it at offset, and returns the operation. producers is the
// producer state below offset, which is needed because those producers may still retry their last
// batches. REQUIRES: nothing is Outstanding.
func (l *Log) RestartAt(nowWall, offset int64, producers []ProducerEntry) Op {
	invariant.Check(l.undo.Len() == 0, "restart at %d with %d outstanding", offset, l.undo.Len())
	l.logStart, l.next, l.below = offset, offset, -1
	l.segments = []Segment{EmptySegment(offset, nowWall)}
	l.epochs = EpochCache{}
	l.producers = NewProducerTable(l.cfg.ProducersMax, producers)
	l.tail = tail{}
	return Op{Kind: OpRestartAt, Offset: offset, Producers: producers}
}

// SetLogStart raises the log start offset and reports whether it was below offset. REQUIRES: offset
// <= Next.
func (l *Log) SetLogStart(offset int64) bool {
	if offset <= l.logStart {
		return false
	}
	invariant.Check(offset <= l.next, "log start %d above the end %d", offset, l.next)
	l.below = l.epochs.EpochOf(offset - 1)
	l.logStart = offset
	l.epochs = l.epochs.TruncateStart(offset)
	return true
}

// AssignEpoch starts a leader epoch at Next. The first append in the epoch writes it to disk.
func (l *Log) AssignEpoch(epoch int32) { l.epochs = l.epochs.Assign(epoch, l.next) }

// DropEmptyEpochs removes the leader epochs that start at Next. Their leaders wrote nothing, and
// another leader may still send batches of a lower epoch for that offset.
func (l *Log) DropEmptyEpochs() { l.epochs = l.epochs.TruncateEnd(l.next) }

// EpochBefore returns the leader epoch of the batch below offset, even if that batch is below the
// log start offset and deleted. It returns -1 if there is no such batch or its epoch is unknown.
func (l *Log) EpochBefore(offset int64) int32 {
	if offset == l.logStart {
		return l.below
	}
	return l.epochs.EpochOf(offset - 1)
}

// KnowsEpoch reports whether the leader epoch has batches in the log or was assigned.
func (l *Log) KnowsEpoch(epoch int32) bool { return l.epochs.Has(epoch) }

// EpochEnd implements OffsetForLeaderEpoch for a log that ends at end.
func (l *Log) EpochEnd(epoch int32, end int64) (int32, int64) { return l.epochs.EndOffset(epoch, end) }

// EpochOf returns the leader epoch of the batch at offset, or -1 if it is unknown.
func (l *Log) EpochOf(offset int64) int32 { return l.epochs.EpochOf(offset) }

// LatestEpoch returns the newest leader epoch and its start offset, or -1, -1 if there is none.
func (l *Log) LatestEpoch() EpochStart { return l.epochs.Latest() }

// Producers returns the producer table, for calls to Check, HighWatermark and Expire.
func (l *Log) Producers() *ProducerTable { return l.producers }

// SetConfig replaces the configuration.
func (l *Log) SetConfig(cfg Config) { l.cfg = cfg }

// Config returns the configuration.
func (l *Log) Config() Config { return l.cfg }

// Next returns the offset of the next append.
func (l *Log) Next() int64 { return l.next }

// LogStart returns the log start offset, the first offset that may be read.
func (l *Log) LogStart() int64 { return l.logStart }

// Size returns the total size of the segments in bytes.
func (l *Log) Size() int64 {
	var n int64
	for i := range l.segments {
		n += l.segments[i].Size
	}
	return n
}

// Segments returns the segments, oldest first. The caller must not modify or retain the slice.
func (l *Log) Segments() []Segment { return l.segments }

// active returns the segment that receives appends.
func (l *Log) active() *Segment { return &l.segments[len(l.segments)-1] }

// segmentAt returns the index of the last segment that starts at or below offset, or 0 if there is
// none.
func (l *Log) segmentAt(offset int64) int {
	return max(0, sort.Search(len(l.segments), func(i int) bool { return l.segments[i].Base > offset })-1)
}

// Clone copies the log. Data in flight is not part of the copy.
func (l *Log) Clone() *Log {
	c := *l
	c.segments = slices.Clone(l.segments)
	c.producers = l.producers.Clone()
	c.undo = l.undo.Clone()
	c.tail.entries = l.tail.entries.Clone()
	return &c
}
