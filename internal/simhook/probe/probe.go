// Package probe defines how a simulator observes the memory of a broker's replicas and
// coordinators. The broker describes its state in this package's plain types, so that the observer
// needs none of the broker's code. A production broker has no observer.
package probe

import "github.com/twmb/franz-go/pkg/kmsg"

// Open returns the observer of a replica that a broker has opened.
type Open func(p Partition, s Source) Observer

// Partition identifies a partition.
type Partition struct {
	Topic   string
	TopicID [16]byte
	Index   int32
}

// Observer observes one replica. The replica's shard calls the methods, which must not block or
// retain the bytes of a batch.
type Observer interface {
	// Step follows each step of the replica's state machine, before the step has any effect.
	Step(s State, ops []Op, joining []int32)
	// Uncommitted follows each tick of a leader that has durable records above its high watermark.
	Uncommitted(minISR int, followers []Follower)
	// Serving is called regularly while the replica's coordinator is active and between two of its
	// steps. loaded is set in the first call after a load.
	Serving(loaded bool)
	// Handling precedes each request that the replica's active coordinator handles.
	Handling(req kmsg.Request)
	// Responding precedes each response of the replica's coordinator.
	Responding(req kmsg.Request, resp kmsg.Response)
	// Close reports that the broker has closed the replica.
	Close()
}

// Source returns the larger parts of a replica's state. Only the methods of its Observer may call it.
type Source interface {
	Producers() []Producer
	Epochs() []Epoch
	Coordinator() Coordinator
	// Clock returns the coordinator's wall time, the time of its timers, and whether they run. They stop
	// while its log rejects appends.
	Clock() (wallMs, timersMs int64, running bool)
}

// State is the state of a replica. Its slices are never modified.
type State struct {
	Marks
	ISR, Replicas []int32
	BrokerEpochs  []int64 // of Replicas, according to the metadata
	Addable       []bool  // whether the metadata shows each of Replicas as available
	BrokerEpoch   int64   // of this process, or 0
	ProducersMax  int
	Dir           string // the log directory
	// ProducerExpirationMs is producer.id.expiration.ms.
	ProducerExpirationMs int64
	// Synced reports that the topic's durability is sync.
	Synced, Compacted, Tiered, Mirrored bool
	// Rewind is the latest truncation of a mirror topic, or nil.
	Rewind *Rewind
}

// Rewind voids the records from Offset on whose leader epoch is at most Epoch.
type Rewind struct {
	Offset int64
	Epoch  int32
}

// Marks is the part of a State that changes often.
type Marks struct {
	Leader, LeaderEpoch, PartitionEpoch int32
	Leading, Recovering, Truncating     bool
	Offline                             bool
	ReadOnly                            bool // only a mirror may write
	// Start is the first offset on disk. Next is the offset of the next append, and LastEpoch is the
	// leader epoch of the batch below it, or -1.
	Start, LastStable, HighWatermark, Durable, Written, Next int64
	LastEpoch                                                int32
}

// Follower is a leader's knowledge of a follower.
type Follower struct {
	Node    int32
	Durable int64 // or -1
	// Joining reports that the follower is proposed for the ISR, or is about to be.
	Joining, Doubted bool
}

// OpKind is the kind of an Op.
type OpKind uint8

// The operations that change a log or its producers.
const (
	Append   OpKind = iota + 1 // appends Batches
	Truncate                   // truncates the log to Offset
	Restart                    // replaces the log with an empty log at Offset
	Expire                     // at the time WallMs, removes the expired producers that are idle since Offset
)

// Op is an operation on a log.
type Op struct {
	Kind           OpKind
	Offset, WallMs int64
	Batches        []byte
}

// Producer is a partition's state for one producer ID.
type Producer struct {
	ID               int64
	Epoch            int16
	CoordinatorEpoch int32
	OpenSince        int64   // the first offset of the open transaction, or -1
	Batches          []Batch // oldest first
}

// Batch is a batch that its producer may retry.
type Batch struct {
	First, Last  int64
	LastSequence int32
}

// Epoch is an entry of the leader epoch cache.
type Epoch struct {
	Epoch int32
	Start int64
}

// Inspector is implemented by a coordinator that can describe its state.
type Inspector interface{ Inspect() Coordinator }

// Coordinator is the state of a group coordinator or a transaction coordinator.
type Coordinator struct {
	Offsets      map[OffsetKey]Offset
	Groups       map[string]Group  // except the classic groups that are not stable
	Types        map[string]string // of all groups
	Transactions map[string]Transaction
}

// Group is the membership of a group.
type Group struct {
	Type    string // as in a ListGroups response
	Epoch   int32  // or the generation
	Members map[string]Member
}

// Member is a member of a group. A member of a classic group has no epochs and no partitions.
type Member struct {
	Instance string
	// Subscription is the metadata of a classic member, or else the sorted topics, joined by commas.
	Subscription         string
	Assignment           string
	Epoch, PreviousEpoch int32
	Assigned, Revoking   []Partition // without topic names; the Topic of a task is "role/subtopology"
}

// OffsetKey identifies an offset of a group.
type OffsetKey struct {
	Group, Topic string
	Partition    int32
	Producer     int64 // the producer whose open transaction holds the offset, or -1 if it is committed
}

// Offset is a committed or pending offset.
type Offset struct {
	Offset, CommitMs int64
	Metadata         string
}

// Transaction is the state of a transactional ID.
type Transaction struct {
	State                    int8 // numbered as in Kafka
	Producer, Previous, Next int64
	Epoch                    int16
	TimeoutMs                int32
	StartMs                  int64
	Partitions               []string // "topic-0"
}
