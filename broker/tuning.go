package broker

import (
	"cmp"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// Tuning overrides internal parameters that have no property. A zero field keeps the default.
// Tuning is meant for simulations, whose runs are too short to reach limits chosen for production
// loads.
type Tuning struct {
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
	Tier TierTuning
	// BundleLifetime is how long a broker keeps the objects that carry records to its followers.
	BundleLifetime time.Duration
	// Coordinators are additional kinds of coordinators to run alongside the built-in ones.
	Coordinators []*coord.Kind
	// Probe observes the replicas and coordinators.
	Probe probe.Open
	// Out lists rules of the replication protocol to disable, so that tests can show why each rule
	// is needed. It has an effect only with the explore build tag.
	Out guard.Set
}

// disk applies the tuning to a log directory's configuration.
func (t *Tuning) disk(c logdir.Config) logdir.Config {
	c.JournalBytes, c.JournalBlockBytes, c.InlineBytesMax = t.JournalBytes, t.JournalBlockBytes, t.InlineBytesMax
	c.DirectFilesMax, c.HandlesMax = t.DirectFilesMax, cmp.Or(t.HandlesMax, c.HandlesMax)
	c.MarksBytes, c.MarksInterval, c.BackgroundSyncInterval = t.MarksBytes, t.MarksInterval, t.BackgroundSyncInterval
	return c
}

// metadataReserveBytes returns the size of the metadata log's reserve, which shrinks with the journal.
func (t *Tuning) metadataReserveBytes() int64 {
	return cmp.Or(t.JournalBlockBytes/2, metadataReserveBytes)
}

// topic applies the tuning to a topic's configuration.
func (t *Tuning) topic(layers config.Layers, c config.Topic) config.Topic {
	if t.SegmentBytesMax <= 0 || layers.Topic == nil {
		return c
	}
	if _, overridden := layers.Topic.Get("internal.segment.bytes"); !overridden {
		c.SegmentBytes = min(c.SegmentBytes, t.SegmentBytesMax)
	}
	return c
}
