package replica

import (
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/ring"
)

// Replica is the state machine of one partition on one broker. One shard owns it.
type Replica struct {
	cfg  Config
	role Role // from the latest metadata image
	log  *seglog.Log

	state    roleState
	logState logState

	shuttingDown bool // see Leave

	offsets
	history
	leaderState
	followerState
	requests

	deleted []deletion // segment deletions that may not have been executed yet
	mixed   mixedState
	flushes flushState
	space   spaceState
	timers  timers
}

// offsets holds the ends of the log that the disk worker and the other replicas have confirmed. The
// assigned end and the log start offset in memory belong to seglog.Log.
type offsets struct {
	hw           int64 // one past the last committed offset
	durable      int64 // one past the last synced offset; see committable for D
	leo          int64 // one past the last written offset
	startDurable int64 // the log start offset that is on disk
}

// history describes where the log's records come from, and therefore how far they can be trusted.
// Joining the ISR resets it.
type history struct {
	standing seglog.Standing // what recovery found
	start    startState
	// copying is set if this log has never been in the ISR.
	copying bool
	// outdated is set if the log may have records whose tombstones or markers the leader has removed;
	// see mayMissRemovals. The log restarts if it must continue with a compacted batch.
	outdated bool
}

// requests holds what the replica remembers of clients' requests.
type requests struct {
	waits      [2]waitQueue // for acks=1 and acks=all; see queueOf
	deletes    ring.Ring[deleteWait]
	rejections []rejection // one per producer and epoch, oldest first
}

// New returns a replica for a recovered log. The replica has no role until Apply is called.
// Everything in the log is durable, because recovery syncs what it keeps.
func New(cfg Config, st seglog.State) *Replica {
	cfg.ensureDefaults()
	hw := min(max(st.HighWatermark, st.LogStart), st.End)
	r := &Replica{
		cfg:           cfg,
		role:          Role{Leader: -1, LeaderEpoch: NoEpoch, PartitionEpoch: -1},
		log:           seglog.NewLog(cfg.Log, st),
		offsets:       offsets{hw: hw, durable: st.End, leo: st.End, startDurable: st.LogStart},
		history:       history{standing: seglog.Classify(cfg.Durability, st.Evidence), copying: st.Copying},
		leaderState:   leaderState{keepFrom: math.MaxInt64},
		followerState: followerState{leaderHW: -1},
	}
	// An unclean shutdown with durability os loses only the end of a log. Corruption can lose its start.
	if seglog.Classify(kafka.DurabilitySync, st.Evidence) == seglog.Damaged {
		r.start = startUnverified
	}
	r.log.Producers().HighWatermark(hw)
	return r
}

func (c *Config) ensureDefaults() {
	if c.RetentionCheck <= 0 {
		c.RetentionCheck = RetentionCheckDefault
	}
	if c.LagMax <= 0 {
		c.LagMax = LagMaxDefault
	}
}

// SetConfig applies a changed topic configuration. The replica's identity does not change, and its
// durability only from `os` to `sync`. The disk worker must already have the new durability.
func (r *Replica) SetConfig(cfg Config) {
	cfg.ID, cfg.Topic, cfg.NodeID = r.cfg.ID, r.cfg.Topic, r.cfg.NodeID
	switch {
	case r.cfg.Durability == kafka.DurabilitySync:
		cfg.Durability = kafka.DurabilitySync
	case cfg.Durability == kafka.DurabilitySync:
		r.flushes.owed = r.log.Next()
	}
	cfg.Incarnation, cfg.Out = r.cfg.Incarnation, r.cfg.Out
	cfg.ensureDefaults()
	r.cfg = cfg
	r.log.SetConfig(cfg.Log)
}

// HighWatermark returns the offset after the last committed record.
func (r *Replica) HighWatermark() int64 { return r.hw }

// Next returns the offset of the next append.
func (r *Replica) Next() int64 { return r.log.Next() }

// LogStart returns the log start offset.
func (r *Replica) LogStart() int64 { return r.logStart() }

// LeaderEpoch returns the current leader epoch.
func (r *Replica) LeaderEpoch() int32 { return r.role.LeaderEpoch }

// EpochOf returns the leader epoch of the batch at offset, or -1 if it is unknown.
func (r *Replica) EpochOf(offset int64) int32 { return r.log.EpochOf(offset) }

// Epochs returns the leader epochs of the local log. The caller must not modify them.
func (r *Replica) Epochs() []seglog.EpochStart { return r.log.Epochs().Entries() }

// Producers returns a copy of the producer state.
func (r *Replica) Producers() seglog.ProducerCopy { return r.log.Producers().Copy() }

// Status returns a snapshot of the replica.
func (r *Replica) Status() Status {
	awaited, awaitedSince := r.awaited()
	return Status{
		OwesSync: r.owesSync(), UncleanEpoch: r.uncleanEpoch,
		Awaited: awaited, AwaitedSince: awaitedSince, Held: r.state == roleElected && r.held(),
		Leader: r.leading(), LeaderEpoch: r.role.LeaderEpoch, PartitionEpoch: r.role.PartitionEpoch,
		LocalStart: r.log.LogStart(), UploadedTo: r.uploadedTo(), RemoteBytes: r.remoteBytes(), CatchUpBytes: r.catchUpBytes(), CatchUpSince: r.catchUpSince(),
		LogStart: r.logStart(), HighWatermark: r.hw, LastStable: r.lastStable(), Durable: r.committable(),
		LEO: r.leo, LastEpoch: r.log.EpochBefore(r.leo), Next: r.log.Next(), Segments: len(r.log.Segments()), Bytes: r.log.Size(), ReadableBytes: r.readableSize(),
		Producers: r.log.Producers().Len(), OldestOpen: r.log.Producers().OldestOpen(), Waiting: r.waiting(), Offline: r.offline(), Full: r.logState == logFull, Standing: r.standing,
	}
}

// Clone returns a copy of the state machine and does not modify r. Batch data in flight is not
// copied.
func (r *Replica) Clone() *Replica {
	c := *r
	c.log = r.log.Clone()
	c.followers, c.deleted, c.rejections = slices.Clone(r.followers), slices.Clone(r.deleted), slices.Clone(r.rejections)
	for i := range r.waits {
		c.waits[i].ring = r.waits[i].ring.Clone()
	}
	c.deletes = r.deletes.Clone()
	c.flushes.points = r.flushes.points.Clone()
	return &c
}
