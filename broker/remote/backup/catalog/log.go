package catalog

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// tailMax is the number of packed extents from which a log's newest extents are merged.
	tailMax = 16
	// sharedAgeMax is the number of cuts after which packed extents and pages are written again.
	// Otherwise an idle log would keep a whole pack of other logs' data in the store.
	sharedAgeMax = 360
)

// Extent is a run of whole batches with the offsets in [From, To).
type Extent struct {
	Ref
	From, To int64
	// Epoch is the leader epoch of the last batch. With To, it identifies all earlier records (P3).
	Epoch int32
	// Packed reports that the object is a pack, which holds small extents of many logs.
	Packed bool
}

// Log is the copy of a partition's offsets in [Start, End). For a tiered partition, Start is the end
// of its root. The extents are contiguous, the first may begin below Start, and the packed extents
// are the last.
type Log struct {
	ID         kafka.TopicPartition
	Start, End int64
	// Stale reports that the partition could not take part, so the Log is from an earlier cut.
	Stale   bool
	Extents []Extent
}

// Bytes returns the total size of extents.
func Bytes(extents []Extent) (n int64) {
	for i := range extents {
		n += extents[i].Length
	}
	return n
}

// Note is the state of a leader's log at the beginning of a hold.
type Note struct {
	ID          kafka.TopicPartition
	LeaderEpoch int32
	Start, End  int64
	Epochs      []seglog.EpochStart
	// Version is the value of logdir.Partition.Version.
	Version int64
	// CompactedBytes is the size of a compacted log, and 0 for other logs.
	CompactedBytes int64 `json:",omitempty"`
}

// Job asks a broker to upload the offsets from From to the noted end. The broker may begin earlier,
// at Tail or at the noted start.
type Job struct {
	Note
	From int64
	// Tail is the first offset of the packed extents below From, and TailBytes is their size.
	Tail, TailBytes int64
}

// Plan compares a log with the extents that were uploaded for it. It returns the extents that
// remain valid, and the job that completes them. There is nothing to upload if job.From is n.End.
// A compacted log is replaced when its extents exceed twice its size by slack bytes.
func Plan(have []Extent, n Note, sequence, slack int64) (kept []Extent, job Job) {
	epochs := seglog.NewEpochCache(n.Epochs)
	kept = have
	for len(kept) > 0 && (kept[0].To <= n.Start || n.Start == n.End) {
		kept = kept[1:]
	}
	for len(kept) > 0 && !onLog(&kept[len(kept)-1], epochs, n.End) {
		kept = kept[:len(kept)-1]
	}
	if len(kept) > 0 && kept[0].From > n.Start || n.CompactedBytes > 0 && Bytes(kept) > 2*n.CompactedBytes+slack {
		kept = nil
	}
	tail := len(kept)
	for tail > 0 && kept[tail-1].Packed {
		tail--
	}
	kept = kept[:tail+keptOfTail(kept[tail:], sequence)]
	job = Job{Note: n, From: end(kept, n.Start), Tail: end(kept[:tail], n.Start), TailBytes: Bytes(kept[tail:])}
	return slices.Clip(kept), job
}

// onLog reports whether the log still has the records of an extent. A cut may include records that
// were never committed and that a later leader has replaced.
func onLog(e *Extent, epochs seglog.EpochCache, logEnd int64) bool {
	return e.To <= logEnd && epochs.EpochOf(e.To-1) == e.Epoch
}

// keptOfTail returns how many of a log's packed extents are kept. The others are uploaded again as
// one extent. An extent is merged only with at least as many bytes, so a byte is rewritten a
// logarithmic number of times.
func keptOfTail(tail []Extent, sequence int64) int {
	switch {
	case len(tail) > 0 && sequence-tail[0].Sequence > sharedAgeMax:
		return 0
	case len(tail) < bound.Of("backup.tail", tailMax, 2, 4):
		return len(tail)
	}
	later := Bytes(tail)
	for i := range tail {
		if later -= tail[i].Length; tail[i].Length <= later {
			return i
		}
	}
	return len(tail) - 2
}

// end returns the offset after the extents, or start if there are none.
func end(extents []Extent, start int64) int64 {
	if len(extents) == 0 {
		return start
	}
	return extents[len(extents)-1].To
}

// Splice returns the kept extents below the uploaded extents, followed by those.
func Splice(kept, uploaded []Extent) []Extent {
	if len(uploaded) == 0 {
		return kept
	}
	for len(kept) > 0 && kept[len(kept)-1].To > uploaded[0].From {
		kept = kept[:len(kept)-1]
	}
	return slices.Concat(kept, uploaded)
}

// Complete reports whether the extents are contiguous and cover the log's offsets.
func (l *Log) Complete() bool {
	for i := 1; i < len(l.Extents); i++ {
		if l.Extents[i].From != l.Extents[i-1].To {
			return false
		}
	}
	return end(l.Extents, l.Start) == l.End && (len(l.Extents) == 0 || l.Extents[0].From <= l.Start)
}
