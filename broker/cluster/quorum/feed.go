package quorum

import (
	"sort"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/internal/base/invariant"
)

// feed holds the recent committed batches for observers. An observer that fetches an earlier offset
// gets the snapshot. The loop owns the feed.
//
// Invariant: the newest snapshot ends at or after start, or start is 0.
type feed struct {
	start      int64 // first offset in the feed
	startEpoch int32 // epoch of the record before start, or 0
	next       int64 // offset after the last record
	batches    []raftmeta.Applied
	bytes      int64
	sinceSnap  int64 // bytes since the last snapshot
}

// restore resets the feed to start at the end of a snapshot.
func (f *feed) restore(id raftmeta.SnapshotID) {
	*f = feed{start: id.EndOffset, startEpoch: id.Epoch, next: id.EndOffset}
}

// append adds the next committed batch.
func (f *feed) append(a raftmeta.Applied) {
	f.batches = append(f.batches, a)
	f.bytes += int64(len(a.Batch))
	f.sinceSnap += int64(len(a.Batch))
	f.next = a.NextOffset
}

// trailingBatchesMin is the number of batches that a trim always retains. The record that confirms a starting broker's
// fetch may cause a snapshot, which would otherwise remove the offset that the broker fetches, again and again.
const trailingBatchesMin = 2

// trim drops the oldest batches that a snapshot ending at end covers, but retains trailing bytes.
func (f *feed) trim(end, trailing int64) {
	n := 0
	for n < len(f.batches)-trailingBatchesMin && f.batches[n].NextOffset <= end && f.bytes > trailing {
		f.bytes -= int64(len(f.batches[n].Batch))
		f.start, f.startEpoch = f.batches[n].NextOffset, f.batches[n].Epoch
		n++
	}
	f.batches = append([]raftmeta.Applied(nil), f.batches[n:]...)
	f.sinceSnap = 0
	for i := len(f.batches) - 1; i >= 0 && f.batches[i].NextOffset > end; i-- {
		f.sinceSnap += int64(len(f.batches[i].Batch))
	}
	if invariant.Enabled {
		f.auditTrim(end, trailing, n)
	}
}

// endOfEpoch returns the highest epoch in the feed that is at most epoch, and its end offset.
func (f *feed) endOfEpoch(epoch int32) (found int32, end int64) {
	i := sort.Search(len(f.batches), func(i int) bool { return f.batches[i].Epoch > epoch })
	if i == 0 {
		return f.startEpoch, f.start
	}
	return f.batches[i-1].Epoch, f.batches[i-1].NextOffset
}

type position uint8

const (
	positionValid    position = iota
	positionDiverges          // not a prefix of this log
	positionTooOld            // before the feed; the observer needs the snapshot
	positionAhead             // extends this log, as far as this node can verify
)

// check compares this log with an observer's log that ends at offset with a record of lastEpoch. It
// reports whether either may be a prefix of the other, and otherwise where they diverge.
//
// Both logs contain only committed records, so a longer observer log is not an error. A controller
// can learn of a commit later than an observer if its loop is slow, if it is a standby, or if it
// has lost leadership without noticing, for example after a pause. Only a record that both logs
// have can prove divergence.
func (f *feed) check(offset int64, lastEpoch int32) (p position, epoch int32, end int64) {
	if offset == 0 && f.start == 0 {
		return positionValid, 0, 0
	}
	if offset < f.start {
		return positionTooOld, 0, 0
	}
	if offset <= f.next && f.epochBefore(offset) == lastEpoch {
		return positionValid, 0, 0
	}
	if epoch, end = f.endOfEpoch(lastEpoch); epoch > lastEpoch {
		return positionTooOld, 0, 0
	}
	if offset > f.next && end == f.next {
		return positionAhead, 0, 0
	}
	return positionDiverges, epoch, min(end, offset)
}

// epochBefore returns the epoch of the record before offset, which must be in the feed or at its
// start.
func (f *feed) epochBefore(offset int64) int32 {
	if offset <= f.start {
		return f.startEpoch
	}
	return f.batches[f.find(offset-1)].Epoch
}

// size returns the number of bytes from offset to the end. It stops counting at limit.
func (f *feed) size(offset int64, limit int) (bytes int) {
	for i := f.find(offset); i < len(f.batches) && bytes < limit; i++ {
		bytes += len(f.batches[i].Batch)
	}
	return bytes
}

func (f *feed) find(offset int64) int {
	return sort.Search(len(f.batches), func(i int) bool { return f.batches[i].NextOffset > offset })
}

// read copies whole batches, starting with the batch that contains offset. It always returns the
// first batch, and adds more while they fit in bytesMax.
func (f *feed) read(offset int64, bytesMax int) []byte {
	i := f.find(offset)
	last, total := i, 0
	for last < len(f.batches) && (last == i || total+len(f.batches[last].Batch) <= bytesMax) {
		total += len(f.batches[last].Batch)
		last++
	}
	out := make([]byte, 0, total)
	for ; i < last; i++ {
		out = append(out, f.batches[i].Batch...)
	}
	return out
}

// endAt returns the offset after the last committed record in a log that ends at the given Raft
// index.
func (f *feed) endAt(index uint64) int64 {
	n := sort.Search(len(f.batches), func(i int) bool { return f.batches[i].Index > index })
	if n == 0 {
		return f.start
	}
	return f.batches[n-1].NextOffset
}
