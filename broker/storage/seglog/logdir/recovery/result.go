package recovery

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
)

// Result is the initial state of the disk worker. Every log in it is durable up to its end, either
// in its segments or through the journal.
type Result struct {
	// Logs has one entry for each partition directory, ordered by topic name and partition.
	Logs []Log
	// Lost maps each log that had synced records here and whose directory is missing to the end
	// offset of those records.
	Lost map[kafka.TopicPartition]int64
	// FormerWatermarks holds the names in the high watermark checkpoint that have no directory.
	FormerWatermarks map[seglog.PartitionName]bool
	// Cleaned holds the offset up to which each log is compacted.
	Cleaned map[seglog.PartitionName]int64
	// BrokerEpoch is the broker epoch that a clean shutdown recorded, or -1.
	BrokerEpoch int64
	// Marks describes Logs and Lost.
	Marks journal.Table

	// Deleted lists the directories of deleted partitions, which the worker must remove.
	Deleted []string
	// Unsynced is nil unless the worker has to sync segments and then remove the old journal.
	Unsynced *Unsynced
}

// Unsynced is the work that recovery leaves to the disk worker. The old journal's files must stay
// until the files and directories of Logs are synced and the marks declare the commits up to
// Sequence done.
type Unsynced struct {
	Logs         []Leftover
	JournalFiles []string
	Sequence     uint64 // of the old journal's last commit
}
