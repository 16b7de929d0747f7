package seglog

import "github.com/moldau/moldau/broker/kafka"

// State is the state of a log that recovery passes to the replica's state machine. It describes the
// files after all necessary truncation.
type State struct {
	LogStart  int64
	End       int64 // one past the last offset
	Segments  []Segment
	Epochs    []EpochStart    // ascending in both
	Producers []ProducerEntry // one per producer id
	// HighWatermark is the checkpointed high watermark, at most End. It is a hint and never a
	// truncation point.
	HighWatermark int64
	Evidence      Evidence
	// Copying is set if the partition directory has CopyingFile.
	Copying bool
}

// Segment is the in-memory description of a log segment. A log has at least one segment. Segments
// ascend by Base, and the last segment is active.
type Segment struct {
	Base int64 // base offset, which names the segment's files
	Size int64 // bytes of .log
	// MaxTimestamp is the largest timestamp, and MaxTimestampOffset is the last offset of the batch
	// that has it. Both are -1 if the segment is empty.
	MaxTimestamp       int64
	MaxTimestampOffset int64
	// FirstTimestamp is the largest timestamp of the first batch, or -1 if the segment is empty.
	// Time-based rolling measures from it.
	FirstTimestamp int64
	Created        int64 // wall ms
	// SinceIndex counts bytes appended since the last index entry; IndexEntries
	// and TimeEntries are the entries written so far.
	SinceIndex   int64
	IndexEntries int
	TimeEntries  int
	// IndexedTimestamp is the timestamp of the last time index entry, or -1. The next entry is due
	// when MaxTimestamp exceeds it.
	IndexedTimestamp int64
}

// EpochStart is a line of the leader epoch file: Epoch starts at Offset.
type EpochStart struct {
	Epoch  int32
	Offset int64
}

// ProducerEntry is the state of one producer. It has the fields of Kafka's producer snapshot plus
// the batches before the last, which the snapshot omits. They are needed because a client retries
// all of its in-flight batches when the node fails.
type ProducerEntry struct {
	ProducerID       int64
	Epoch            int16
	LastSequence     int32 // also valid without a batch: see ProducerTable.Below
	LastOffset       int64 // -1: no batch is cached
	OffsetDelta      int32
	Timestamp        int64
	CoordinatorEpoch int32
	FirstTxnOffset   int64 // -1: no transaction is open
	// Earlier are the batches of this epoch before the last, oldest first, at
	// most ProducerEarlierMax.
	Earlier []ProducerBatch
	// Reopens is the producer's state before the marker of its last transaction, and Marker is that
	// marker's offset. They are set while the marker can still be truncated, which would reopen the
	// transaction. Otherwise Reopens is nil.
	Marker  int64
	Reopens *ProducerEntry
}

// ProducerEarlierMax is the maximum number of batches cached per producer in addition to the last
// batch.
const ProducerEarlierMax = producerBatchesMax - 1

// ProducerBatch is a cached batch that the producer may retry.
type ProducerBatch struct {
	LastSequence int32
	OffsetDelta  int32 // last offset (and sequence number) minus the first
	LastOffset   int64
	Timestamp    int64 // the largest, ms
}

// Evidence holds the findings of recovery. Classify derives the replica's standing from it once the
// topic's durability is known.
type Evidence struct {
	// Clean is set if the process shut down cleanly and no scan was needed.
	Clean bool
	// SyncedThrough is S, the newest synced-through mark, or 0 if there is none.
	SyncedThrough int64
	// Cut is set if bytes at the end failed validation and were truncated.
	Cut bool
	// CommitTouched is set if a failed or unreplayed journal commit lists this replica.
	CommitTouched bool
	// Hole is set if there is a gap within the log, a missing segment or a lost directory.
	Hole bool
	// Recorded is a doubtful or damaged standing that an earlier recovery made durable and that has
	// not been cleared.
	Recorded  Standing
	LastEpoch int32 // of the last batch, even if deleted; -1 for none or unknown
	End       int64
}

// Standing is the state of a replica after recovery: intact, doubtful or damaged (section 5 of the
// replication contract).
type Standing uint8

const (
	Intact Standing = iota
	Doubtful
	Damaged
)

func (s Standing) String() string {
	switch s {
	case Doubtful:
		return "doubtful"
	case Damaged:
		return "damaged"
	}
	return "intact"
}

// Classify derives the standing. After an unclean shutdown every replica of an `os` topic is
// damaged, because nothing proves that its tail is complete.
func Classify(d kafka.Durability, e Evidence) Standing {
	standing := Intact
	switch {
	case e.Hole || e.End < e.SyncedThrough:
		standing = Damaged
	case d == kafka.DurabilityOS && !e.Clean:
		standing = Damaged
	case e.Cut || e.CommitTouched:
		standing = Doubtful
	}
	return max(standing, e.Recorded)
}
