package recovery

import (
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/clock"
)

// Config specifies the log directory that Run recovers and its dependencies.
type Config struct {
	Dir    string // path of the log directory
	Disk   *durable.Files
	Clock  clock.Clock
	Events event.Sink
	Worker Worker

	// Lanes is the number of partitions that are recovered concurrently.
	Lanes int
	// DirectFilesMax is the number of files that Run syncs itself. If there are more, it tries to
	// leave them to the worker.
	DirectFilesMax int
	// BlockBytes is the capacity of a journal block, and BlocksMax is the maximum number of blocks.
	BlockBytes, BlocksMax int64
	// HasReserve is set if the disk worker keeps durable.ReserveFile.
	HasReserve bool
}

// Worker is the interface through which recovery calls the disk worker, which owns the journal, the
// marks and the cleaner checkpoint afterwards. The worker's goroutines have not started yet. Run
// makes one call at a time.
type Worker interface {
	// Spacious reports whether the file system has room for the journal to grow.
	Spacious() bool
	// ContinueJournal passes the end of the old journal: its newest generation, its last commit,
	// and the highest number in a block file name. Run calls it before AddBlock and CommitTails.
	ContinueJournal(generation, sequence uint64, blockNumber int64)
	// AddBlock creates a blank block for the new journal.
	AddBlock() error
	// CommitTails writes and syncs a commit that fits one block, and returns the journal's last sequence number.
	CommitTails(tails []TailCommit) (sequence uint64, err error)
	// WriteMarks replaces moldau.marks durably.
	WriteMarks(*journal.Table) error
	// RemoveCleanedOffsets removes the cleaner's checkpoint durably, and writes a new one later.
	RemoveCleanedOffsets() error
}

// TailCommit is one log's part of the commit with which recovery makes unsynced segment bytes
// durable.
type TailCommit struct {
	ID    kafka.TopicPartition
	Bytes *journal.Entry // nil if the whole log is already proved durable
	End   int64
	Grown bool // End is above the log's mark, and becomes the new mark
}
