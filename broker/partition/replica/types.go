package replica

import (
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// Config configures a replica. SetConfig changes the fields that come from the topic.
type Config struct {
	ID         kafka.TopicPartition
	Topic      string
	NodeID     int32
	Log        seglog.Config
	Durability kafka.Durability
	// MinISR is min.insync.replicas for a Role that does not specify it.
	MinISR int
	// RetentionCheck is the interval between retention checks (log.retention.check.interval.ms). 0
	// means RetentionCheckDefault.
	RetentionCheck time.Duration
	// ProducerCheck replaces the constant ProducerCheck, unless it is 0.
	ProducerCheck time.Duration
	// FlushMessages and FlushMs are flush.messages and flush.ms. They apply with durability `os`. 0
	// means never.
	FlushMessages, FlushMs int64
	// LagMax is the time within which a lagging follower leaves the ISR (replica.lag.time.max.ms).
	// 0 means LagMaxDefault.
	LagMax time.Duration
	// NeededLag is the further lag of a follower without which the ISR would be too small. Its removal would
	// let no append succeed, and its return takes two more commits of the controller.
	NeededLag time.Duration
	// ArrivalMax is the maximum lag at which the high watermark waits for a follower outside the
	// ISR to join. If it is 0, the high watermark does not wait. That is also safe, and it lets the
	// model checker, in which almost no time passes, reach more states.
	ArrivalMax time.Duration
	// Tier applies while the partition is tiered.
	Tier TierConfig
	// Incarnation distinguishes successive instances of the replica in this process. A response to
	// an Ask of an earlier instance is dropped (rule F2).
	Incarnation uint64
	// Out is the set of rules that the model checker disables. It is empty in production.
	Out guard.Set
}

// Intervals of Tick.
const (
	// RetentionCheckDefault is Kafka's default for RetentionCheck.
	RetentionCheckDefault = 5 * time.Minute
	// ProducerCheck is the interval at which idle producer IDs expire
	// (producer.id.expiration.check.interval.ms).
	ProducerCheck = 10 * time.Minute
	// FullRetry is how long appends are rejected on a full disk before they are tried again.
	FullRetry = time.Second
	// LagMaxDefault is the default for LagMax.
	LagMaxDefault = 5 * time.Second
	// removalShare reserves 1/removalShare of LagMax for detecting, committing and propagating the
	// removal of a lagging follower.
	removalShare = 20
	// syncingShare divides LagMax to give the lag up to which the high watermark waits for the syncs of a
	// follower outside the ISR.
	syncingShare = 2
	// evidenceShare divides LagMax to give the age up to which a position lets a replica join the ISR.
	evidenceShare = 5
	// evidenceMax limits that age, because the controller removes a follower with a broken link after two seconds.
	evidenceMax = time.Second
	// ProposalRetry is the delay before the next ISR proposal after one was rejected or got no
	// response.
	ProposalRetry = 500 * time.Millisecond
)

// Limits on the requests that wait in one replica.
const (
	// AcksWaitingMax is the maximum number of produce requests that wait for an ack.
	AcksWaitingMax = 1 << 17
	// DeletesWaitingMax is the maximum number of waiting DeleteRecords requests.
	DeletesWaitingMax = 1 << 10
)

// Times is one reading of both clocks.
type Times struct {
	Wall int64 // ms since the epoch
	Mono clock.Mono
	// Astray reports that the wall clock may be badly skewed. Nothing expires by wall time while it
	// is set.
	Astray bool
}

// Role is the partition's state in one metadata image. The information about brokers can change
// while the partition's epochs stay the same; the caller then applies the role again.
type Role struct {
	Leader         int32 // -1 for none
	LeaderEpoch    int32
	PartitionEpoch int32
	ISR            []int32
	// ELR lists the eligible leader replicas, which may be elected although they are not in the ISR
	// (KIP-966).
	ELR      []int32
	Replicas []int32
	// BrokerEpochs holds the broker epoch for each of Replicas, or -1 for an unregistered broker.
	// Replicas beyond the end of the slice have no epoch.
	BrokerEpochs []int64
	// Addable reports for each of Replicas whether its broker is registered, unfenced and not
	// shutting down. Only such replicas may be proposed for the ISR.
	Addable []bool
	// Doubted lists the replicas with a doubt mark.
	Doubted []int32
	// PlannedLeader has the ISR member to which the leader must hand over, or is empty (rule L8).
	PlannedLeader []int32
	// The records below DeletedBelow with leader epochs up to DeletedEpoch are deleted (rule L7).
	// RecordsDeletions is set if the leader can and must raise that offset before it acknowledges a deletion.
	DeletedBelow     int64
	DeletedEpoch     int32
	RecordsDeletions bool
	// Recovering reports that LeaderRecoveryState is RECOVERING.
	Recovering bool
	// CopiesCompacted reports that a reassignment is adding this replica. The log that it copies may be
	// compacted under any current cleanup policy.
	CopiesCompacted bool
	// BrokerEpoch is the epoch under which this process registered, or 0 if it is unknown. A role
	// is ignored if its image has a different epoch for this broker (rule L1).
	BrokerEpoch int64
	// MinISR is min.insync.replicas from the same image as ISR (rule L3). If only MinISR changes,
	// the caller applies the role again. 0 means Config.MinISR.
	MinISR int
	// Tiered is remote.storage.enable, and Root is the partition's root, or nil.
	Tiered bool
	Root   *metarecord.Root
	// Mirror is nil unless the topic is or was a mirror topic.
	Mirror *MirrorRole
	// Mixed is nil unless Kafka's controllers manage the cluster. It is never modified.
	Mixed *MixedRole
}

// NoEpoch is the leader epoch of a request that does not specify one.
const NoEpoch int32 = -1

// Values of acks in the protocol.
const (
	AcksNone   int8 = 0
	AcksLeader int8 = 1
	AcksAll    int8 = -1
)

// Produce is one validated batch for this partition.
type Produce struct {
	Batch seglog.Batch
	Data  buffer.Slice // the batch's bytes; base offset and leader epoch are patched in place
	Acks  int8
	Token uint64 // returned in the Ack
	// LeaderEpoch is the epoch that the writer expects. It is NoEpoch for clients. A coordinator
	// passes the epoch under which it was loaded.
	LeaderEpoch int32
	// Coordinator marks a batch that the broker generated. Its sequence number is not checked.
	Coordinator bool
	// Late marks a batch for which memory did not become available in time. It has no Data and is
	// rejected unless it is a duplicate. The producer's later batches must wait for it.
	Late bool
	// InOrder marks a batch that cannot have overtaken an earlier one, unless this replica has rejected that.
	InOrder bool
	// OwnEpoch is set if each transaction of the producer has its own epoch (KIP-890), so that the
	// first batch of a transaction has sequence number 0.
	OwnEpoch bool
	// Mirror is set instead of Batch for the operation of a mirror.
	Mirror *MirrorOp
}

// Ack is the result of a Produce or a DeleteRecords. A Produce with acks=0 gets an Ack only if it
// failed, so that the caller can close the connection as Kafka does.
type Ack struct {
	Token         uint64
	Code          kafka.ErrorCode
	Message       string // human-readable detail if Code is an error
	BaseOffset    int64  // -1 on errors
	LastOffset    int64  // -1 on errors
	LogAppendTime int64  // ms; -1 unless the topic uses LogAppendTime or the batch is a duplicate
	LogStart      int64  // for DeleteRecords: the low watermark
}

// Ready collects the effects of a step. The caller passes it in, executes its contents in order and
// calls Reset.
type Ready struct {
	Ops    []seglog.Op
	Acks   []Ack
	Events []event.Event
	// Proposals must each be sent once to the controller as AlterPartition. The caller reports the
	// outcome with ProposalDone.
	Proposals []Proposal
	// Advanced reports that the high watermark, LEO, log start offset or role changed, so waiting
	// fetches must be re-evaluated.
	Advanced bool
	// Reports is set if this follower's durable end moved, so Report has an update for the leader.
	Reports bool
	// Follow reports that the result of NextAsk may have changed.
	Follow bool
	// Backoff reports that the response passed to Fetched could not be applied and that the same
	// request would get the same response. The caller should retry later.
	Backoff bool
	// Tier reports that a client is waiting for a change that TierState describes.
	Tier bool
	// StreamEnded is the number of a request whose stream the follower does not accept, or 0. The caller
	// must send another request when NextAsk has one.
	StreamEnded uint64
}

// Empty reports whether r has no effect.
func (r *Ready) Empty() bool {
	flags := [...]bool{r.Advanced, r.Reports, r.Follow, r.Backoff, r.Tier, r.StreamEnded != 0}
	return len(r.Ops)+len(r.Acks)+len(r.Events)+len(r.Proposals) == 0 && flags == [len(flags)]bool{}
}

// Reset empties r and keeps its memory.
func (r *Ready) Reset() {
	clear(r.Ops)
	clear(r.Acks)
	clear(r.Events)
	clear(r.Proposals)
	*r = Ready{Ops: r.Ops[:0], Acks: r.Acks[:0], Events: r.Events[:0], Proposals: r.Proposals[:0]}
}

// Fetch is a request for records.
type Fetch struct {
	Offset             int64
	CurrentLeaderEpoch int32 // NoEpoch for none (KIP-320)
	LastFetchedEpoch   int32 // NoEpoch for none (KIP-595)
	MaxBytes           int
	AtLeastOne         bool // one batch may exceed MaxBytes
	ReadCommitted      bool
	// LeaderOnly reports that the client does not support fetching from followers (Fetch before
	// version 11).
	LeaderOnly bool
	// RackAware reports that a leader may have sent the client to a follower (KIP-392).
	RackAware bool
	// Elsewhere reports that the client prefers the replica on broker Nearest (KIP-392).
	Elsewhere bool
	Nearest   int32
}

// FetchAnswer describes what may be read now. It is valid for the current turn of the shard loop.
// If Available is positive, the caller reads the records according to Plan.
type FetchAnswer struct {
	Code          kafka.ErrorCode
	HighWatermark int64
	// LastStable is the last stable offset, at most HighWatermark.
	LastStable int64
	LogStart   int64
	// Diverging is set (Epoch >= 0) if the fetcher's log diverges from this log.
	Diverging EpochEnd
	// Available is the number of bytes that Plan covers, ignoring MaxBytes. It is exact for recent
	// appends and an estimate otherwise. It is 0 only if there is nothing to read.
	Available int64
	Plan      seglog.ReadPlan
	// Backlog reports that a consumer reads below the active segment. A response never spans segments,
	// so waiting cannot enlarge it.
	Backlog bool
	// Aborted reports that the log may contain aborted transactions. A read_committed fetch
	// collects them from the transaction indexes.
	Aborted bool
	// Elsewhere reports that the replica on Fetch.Nearest also has the offset, so the client can
	// read there.
	Elsewhere bool
	// Producers is the producer state below LogStart, for a follower that restarts its log there.
	Producers []seglog.ProducerEntry
	// Remote is set if the offset is only in the object store. Available is then 0, and Plan
	// has the range to read there.
	Remote *metarecord.Root
	// Streams reports that a follower which is sent all of Plan may be served with FollowerStream from
	// there. EndEpoch is then the leader epoch of the last batch in Plan.
	Streams  bool
	EndEpoch int32
	// Urgent reports that a planned change of the leader waits for the records.
	Urgent bool
}

// EpochEnd is the result of OffsetForLeaderEpoch.
type EpochEnd struct {
	Code   kafka.ErrorCode
	Epoch  int32 // -1 if undefined
	Offset int64 // end offset; -1 if undefined
}

// The special timestamps of ListOffsets.
const (
	TimestampLatest                = -1
	TimestampEarliest              = -2
	TimestampMax                   = -3
	TimestampEarliestLocal         = -4
	TimestampLatestTiered          = -5
	TimestampEarliestPendingUpload = -6
)

// ListOffset is a request for the offset of a timestamp.
type ListOffset struct {
	Timestamp          int64 // ms, or one of the special timestamps
	CurrentLeaderEpoch int32 // NoEpoch for none
	ReadCommitted      bool
	Debug              bool // replica ID -2: any replica responds, up to its LEO
}

// ListOffsetAnswer is the result of ListOffset, or the search that finds it.
type ListOffsetAnswer struct {
	Code        kafka.ErrorCode
	Offset      int64 // -1 for none
	Timestamp   int64 // -1 where the protocol specifies none
	LeaderEpoch int32 // -1 for unknown
	// Search replaces the fields above if Searches is set. The caller must then search the
	// segments.
	Search   TimeSearch
	Searches bool
}

// TimeSearch describes a search of the offsets in [From, UpTo). It finds the first record whose
// timestamp is at least Timestamp or, if Max is set, the first record with the largest timestamp.
// If there is no such record, the result is offset -1, timestamp -1 and the code NotFound.
type TimeSearch struct {
	Timestamp int64
	Max       bool
	From      int64
	UpTo      int64
	NotFound  kafka.ErrorCode
	// Remote is set if the offsets in [From, LocalStart) must be searched in the object store.
	Remote *metarecord.Root
	// LocalStart is the first offset on disk if the partition is tiered, and -1 otherwise.
	LocalStart int64
}

// Status is a snapshot of the replica for operators, metrics and registration.
type Status struct {
	Leader         bool
	LeaderEpoch    int32
	PartitionEpoch int32
	LogStart       int64
	HighWatermark  int64
	LastStable     int64
	Durable        int64
	LEO            int64
	LastEpoch      int32 // of the last batch below LEO, -1 for none
	Next           int64
	Segments       int
	Bytes          int64
	ReadableBytes  int64 // an estimate of the bytes from LogStart on
	Producers      int
	OldestOpen     int64 // when the oldest open transaction began, ms; -1 for none
	Waiting        int   // requests that wait for an ack
	Offline        bool
	Held           bool  // elected, but must not lead (rule K3)
	OwesSync       bool  // records from before a change of the durability are not synced yet
	UncleanEpoch   int32 // the latest leader epoch of an unclean election that this run has seen, or 0
	Full           bool  // appends are rejected until the disk has space
	Standing       seglog.Standing
	LocalStart     int64 // the first offset on disk; above LogStart only if the partition is tiered
	UploadedTo     int64 // the first offset that is not in the object store; -1 if the partition is not tiered
	RemoteBytes    int64 // in the object store, if the partition is tiered
	CatchUpBytes   int64 // an estimate of the bytes that the followers outside the ISR still need; 0 on a follower
	// CatchUpSince is when the slowest follower outside the ISR was last caught up. It is the maximum time if
	// no such follower is missing records.
	CatchUpSince clock.Mono
	// Awaited is the follower in the ISR that has been missing records for the longest time, or -1. It was
	// last caught up at AwaitedSince.
	Awaited      int32
	AwaitedSince clock.Mono
}
