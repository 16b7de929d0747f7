package recovery

import (
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/segfile"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// Root holds the partition state from the files at the root of a log directory. Create it with New
// and fill it with Read.
type Root struct {
	Dir    string // path of the log directory
	Disk   *durable.Files
	Clock  clock.Clock
	Events event.Sink
	// EndOf returns the offset after the last batch of a segment file. New sets it to call
	// segfile.EndOf.
	EndOf func(file string, base, size int64) (next int64, err error)

	Clean bool // the last shutdown was clean
	// BrokerEpoch is the broker epoch that a clean shutdown recorded, or -1.
	BrokerEpoch int64
	Head        journal.MarksHead
	Marks       map[kafka.TopicPartition]*journal.MarksEntry
	NoMarks     bool // moldau.marks is missing or cannot be read
	// OldAborts is set if the release that wrote moldau.marks may have left stale transaction index
	// entries.
	OldAborts bool
	// StartsUnknown is set if a log may begin above the log start offset in the marks and
	// checkpoints. Either that offset was recorded in a moldau.marks that is now unreadable, or
	// Kafka wrote the log directory.
	StartsUnknown bool
	Journal       *journal.Replay
	// interrupted is set if the previous recovery may have left unsynced repairs in any log.
	interrupted bool

	// Kafka's checkpoints.
	HighWatermarks, Starts, Points, Cleaned map[seglog.PartitionName]int64

	Scanned atomic.Int64 // bytes of batches scanned so far
	buffers sync.Pool
}

// New returns the Root for the log directory at dir. The caller sets Disk, Clock and Events.
func New(dir string) *Root {
	r := &Root{Dir: dir}
	r.EndOf = func(file string, base, size int64) (int64, error) { return segfile.EndOf(r.Disk.FS, file, base, size) }
	r.buffers.New = func() any { b := make([]byte, bound.Of("log.recovery-bytes", scanBufferBytes, 64, 4096)); return &b }
	return r
}

// Unknown reports whether neither the marks nor the journal show synced records of the log.
func (r *Root) Unknown(id kafka.TopicPartition) bool {
	m := r.Marks[id]
	return (m == nil || m.Synced == 0) && len(r.Journal.Items[id]) == 0
}

// Folder is a partition directory.
type Folder struct {
	seglog.PartitionName
	Path string
}

// File is a segment's .log file.
type File struct {
	Base, Size int64
}

// Log is the recovered contents of a partition directory.
type Log struct {
	Topic string // from the directory name
	// ID has no topic id if a crash interrupted the directory's creation and the directory was
	// removed, or if partition.metadata is unreadable. In the second case Senseless holds the
	// reason.
	ID        kafka.TopicPartition
	Senseless error
	State     seglog.State

	Below   []File // segments below the log start offset, to be removed
	Waiting WaitingEntries
	// Incomplete is set if some index entries, leader epochs or the producer snapshot are not yet
	// in the files. A clean shutdown must write them.
	Incomplete bool
	// Corrupt is set if the partition directory has seglog.CorruptFile.
	Corrupt bool
	// Left is the data that Recover leaves for Run to make durable.
	Left Leftover
	// Nameless lists the .log files whose directory entries may not be durable yet. Run sets it.
	Nameless []string
}

// Name returns the log's name in Kafka's checkpoints.
func (l *Log) Name() seglog.PartitionName {
	return seglog.PartitionName{Topic: l.Topic, Partition: l.ID.Partition}
}
