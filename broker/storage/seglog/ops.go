package seglog

import (
	"slices"

	"github.com/moldau/moldau/broker/storage/buffer"
)

// This file defines the operations that a replica's state machine sends to its disk worker, and the
// completions that the worker returns. The state machine decides offsets, positions, rolls and
// truncations, and the worker only executes them. All operations of one replica pass through one
// lane in order.

// OpKind is the kind of an Op. It determines which fields apply.
type OpKind uint8

const (
	// OpAppend writes Append.Data at Append.Position of the segment.
	OpAppend OpKind = iota + 1
	// OpTruncate truncates the log to Offset. A batch that contains Offset is removed entirely. The
	// worker reports Truncated once the truncation is durable (rule F3).
	OpTruncate
	// OpRestartAt removes every segment and restarts the log with an empty segment at Offset.
	// Producers is the producer state below Offset. The worker reports Truncated once the restart
	// is durable.
	OpRestartAt
	// OpDeleteSegments removes the segments with the base offsets Bases from the log. Their files
	// are renamed to .deleted, and removed once file.delete.delay.ms has passed and no reader holds
	// them. It has no completion.
	OpDeleteSegments
	// OpLogStart makes Offset the durable log start offset. The worker reports LogStarted.
	OpLogStart
	// OpSync makes everything written so far durable, regardless of the topic's durability setting.
	// The worker reports Durable.
	OpSync
	// OpResume makes the worker accept appends again after a Failed with ClassNoSpace. The state
	// machine has voided its tail and continues at Offset, to which the worker has truncated the
	// files. It has no completion.
	OpResume
	// OpExpire removes the producers whose last append is below Offset and has a timestamp of Wall
	// or older. It has no completion.
	OpExpire
)

// Op is one operation for the disk worker.
type Op struct {
	Kind   OpKind
	Append Append  // OpAppend
	Offset int64   // OpTruncate, OpRestartAt, OpLogStart, OpResume, OpExpire
	Wall   int64   // OpExpire, ms
	Bases  []int64 // OpDeleteSegments

	Producers []ProducerEntry // OpRestartAt
	// Electable is set for the OpRestartAt of a replica in the ISR or ELR. It can become the leader right after
	// a crash, so its old log must remain until Producers is durable, even on a full disk.
	// The disk worker can learn later that the replica has left both: see logdir.Partition.SetElectable.
	Electable bool
}

// Append is one or more whole record batches for one segment.
type Append struct {
	Segment      int64 // base offset of the segment, which names its files
	Position     int64 // byte position in the .log file
	FirstOffset  int64 // base offset of the first batch
	LastOffset   int64 // last offset of the last batch
	LeaderEpoch  int32 // of the last batch
	Transactions bool  // some batch is transactional or a control batch

	// Data holds the batches, with base offset and leader epoch patched in. If the append only
	// rolls the segment, Data is empty and LastOffset is below FirstOffset. The worker owns Data
	// and releases it once the bytes are written and, if they go through the journal, committed
	// there.
	Data buffer.Slice

	// Roll is set on the first append to a new segment. The worker closes the previous segment in
	// the background: it trims the indexes, writes the last time index entry, and syncs the file
	// and its directory entry.
	Roll *Roll

	// Entries are added to the segment's indexes once the bytes are written.
	Entries Entries
}

// Entries holds new entries of a segment's indexes. A batch has at most one of each kind. Those of the
// first batch are stored in place, so that most appends allocate nothing.
type Entries struct {
	index          [1]IndexEntry
	time           [1]TimeEntry
	indexes, times uint8       // the used lengths of the arrays
	all            *entryLists // replaces the arrays once they are too short
}

type entryLists struct {
	index []IndexEntry
	time  []TimeEntry
}

// Index returns the entries of the offset index. The result is valid as long as e.
func (e *Entries) Index() []IndexEntry {
	if e.all != nil {
		return e.all.index
	}
	return e.index[:e.indexes]
}

// Time returns the entries of the time index. The result is valid as long as e.
func (e *Entries) Time() []TimeEntry {
	if e.all != nil {
		return e.all.time
	}
	return e.time[:e.times]
}

func (e *Entries) add(index IndexEntry, tm TimeEntry, hasTime bool) {
	if e.indexes == 0 {
		e.index[0] = index
		e.indexes = 1
		if hasTime {
			e.time[0] = tm
			e.times = 1
		}
		return
	}
	if e.all == nil {
		e.all = &entryLists{slices.Clone(e.Index()), slices.Clone(e.Time())}
	}
	e.all.index = append(e.all.index, index)
	if hasTime {
		e.all.time = append(e.all.time, tm)
	}
}

// Roll describes the closing of a segment.
type Roll struct {
	Closed    int64     // base offset of the closed segment
	LastTime  TimeEntry // its last time index entry; Offset -1 for none
	Snapshot  []byte    // producer snapshot at the new segment's base offset (Kafka's .snapshot format)
	IndexMax  int       // segment.index.bytes of the new segment
	Timestamp int64     // wall time of the roll in ms
}

// IndexEntry maps an offset to the position of the batch that contains it. As in Kafka, the offset
// is the last offset of that batch.
type IndexEntry struct {
	Offset   int64
	Position int64
}

// TimeEntry records that Timestamp is the largest timestamp up to and including Offset.
type TimeEntry struct {
	Timestamp int64
	Offset    int64
}

// DoneKind is the kind of a Done.
type DoneKind uint8

const (
	// Written means that every byte below UpTo is in its segment file and can be read.
	Written DoneKind = iota + 1
	// Durable means that every byte below UpTo was covered by a sync that started after the byte
	// was written.
	Durable
	// Truncated means that the truncation to UpTo is durable. Offsets from UpTo may be reused.
	Truncated
	// LogStarted means that the log start offset UpTo is durable.
	LogStarted
	// Exchanged means that the cleaner replaced the segments from Last.Base up to UpTo with the
	// segment Last. It is not the result of an operation.
	Exchanged
	// Failed means that the append at offset UpTo, and every later operation of this replica, was
	// not executed. Class gives the cause and the consequence.
	Failed
)

// FailureClass classifies a failed write or sync.
type FailureClass uint8

const (
	// ClassNoSpace means that the files were truncated back to UpTo. The worker rejects appends
	// until OpResume.
	ClassNoSpace FailureClass = iota + 1
	// ClassOffline means that this process can no longer use the log directory, after a failed sync
	// or an I/O error.
	ClassOffline
)

// Done is a completion from the disk worker. The completions of one replica arrive in order.
type Done struct {
	Kind  DoneKind
	UpTo  int64
	Class FailureClass // Failed only
	Err   error        // Failed only
	// Last is the current state of the new last segment if the completion is the Truncated of an
	// OpTruncate. UpTo is then the end of that segment. For Exchanged, Last is the new segment.
	Last *Segment
	// Producers is the argument for ProducerTable.Restore after an OpTruncate.
	Producers *RestoredProducers
	// Copied is set if the new segment of an Exchanged is part of a copy of another replica's whole log.
	Copied bool
}

// ReadPlan is the range that a state machine allows a fetch to read. The I/O side looks up the
// positions and sends the bytes.
type ReadPlan struct {
	From     int64 // first requested offset; within [log start, UpTo)
	UpTo     int64 // nothing at or above is read (high watermark, LSO or LEO)
	MaxBytes int   // of batches; the first batch may exceed it when AtLeastOne
	// AtLeastOne allows one batch larger than MaxBytes, so that a consumer can make progress.
	AtLeastOne bool
	// Start and End are the positions of From's batch and of UpTo, if the state machine knows them
	// from recent appends. A negative Segment means that the position must be looked up.
	Start, End Position
	// Epochs is greater than the leader epoch of every batch that can be in the range, or 0 if
	// unknown. No checksum covers a batch's leader epoch, and no follower accepts a batch with an
	// epoch that was never granted.
	Epochs int32
}

// Position is a byte position in a segment's .log file.
type Position struct {
	Segment int64 // base offset, or -1
	Byte    int64
}

// Unknown returns the Position that must be looked up.
func Unknown() Position { return Position{Segment: -1} }
