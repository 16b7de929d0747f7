package tune

import (
	"time"

	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// Params overrides the internal parameters of a node. A zero field keeps the default.
type Params struct {
	// SegmentBytesMax caps segment.bytes of every topic. It does not cap internal.segment.bytes.
	SegmentBytesMax int64
	// DeadBytesMin sets cleaner.Config.DeadBytesMin.
	DeadBytesMin int64
	// CleansAlone makes the cleaner ignore the progress of other replicas, as older releases do.
	CleansAlone bool
	// See logdir.Config.
	JournalBytes, JournalBlockBytes       int64
	InlineBytesMax                        int
	DirectFilesMax                        int // negative means none
	HandlesMax                            int
	MarksBytes                            int64
	MarksInterval, BackgroundSyncInterval time.Duration
	// TailChunkBytes is the size of the chunks in which busy partitions are written. It is a multiple of 4096.
	TailChunkBytes int64
	// MetadataTrailingLen and MetadataTrailingBytes set how much metadata is retained behind a
	// snapshot: Raft log entries for voters, and bytes of records for observers. A negative value
	// retains no entry and only two batches of records, so lagging nodes receive the snapshot.
	MetadataTrailingLen   int
	MetadataTrailingBytes int64
	// FirstLevel sets controller.Config.FirstLevel.
	FirstLevel int16
	// ProducerEpochLast sets txn.Config.EpochLast.
	ProducerEpochLast int16
	// ProducerCheck is the interval at which replicas look for expired producers.
	ProducerCheck time.Duration
	// OffsetsRetention replaces offsets.retention.minutes.
	OffsetsRetention time.Duration
	// BackupObjectBytes is the size of the objects of a backup.
	BackupObjectBytes int
	// GroupsEvery is the interval between measurements of consumer lag.
	GroupsEvery time.Duration
	// Tier overrides the sizes and intervals of tiered storage.
	Tier Tier
	// BundleLifetime is how long a broker keeps the objects that carry records to its followers.
	BundleLifetime time.Duration
	// Probe observes the replicas and coordinators.
	Probe probe.Open
	// Out lists rules of the replication protocol to disable, so that tests can show why each rule
	// is needed. It has an effect only with the explore build tag.
	Out guard.Set
}

// Tier overrides the parameters of tiered storage. A zero field keeps the default.
type Tier struct {
	// ObjectBytes, ChunkBytes and PageLen override the constants of package tier/format.
	ObjectBytes, ChunkBytes int64
	PageLen                 int
	// Interval is the longest pause between two looks at the replicas, and the first backoff.
	// BackoffMax is the longest backoff, and the interval at which the store is verified.
	Interval, BackoffMax time.Duration
	// RequestTimeout limits a request to the store or the controller.
	RequestTimeout time.Duration
	// DeleteDelay is how long an object outlives its root, for readers that still use that root.
	DeleteDelay time.Duration
	// SweepInterval is the interval at which a partition's objects are listed to find those that a
	// failed request wrote late. TombstoneTime is the same delay for a deleted topic.
	SweepInterval, TombstoneTime time.Duration
}
