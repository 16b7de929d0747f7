package history

// Never is the Return of an operation that never got a response.
const Never int64 = -1

// Unknown represents a number, of any type, that the recorder does not know.
const Unknown = -1

// Kind is the type of an operation.
type Kind string

// Operation kinds. Each comment names the body that the kind carries.
const (
	KindProduce        Kind = "produce"          // Produce
	KindFetch          Kind = "fetch"            // Read: one fetch at a stated position
	KindPoll           Kind = "poll"             // Read: the next records that a consumer received
	KindScan           Kind = "scan"             // Read: a replica's whole log, uncommitted tail included
	KindListOffsets    Kind = "list-offsets"     // ListOffsets
	KindEpochEnd       Kind = "epoch-end"        // EpochEnd (OffsetForLeaderEpoch)
	KindSessionFetch   Kind = "session-fetch"    // Session
	KindCommitOffset   Kind = "commit-offset"    // Offset; Value Unknown deletes it
	KindFetchOffset    Kind = "fetch-offset"     // Offset
	KindAssign         Kind = "assign"           // Group: a sync or heartbeat that returned an assignment or a new member epoch
	KindLeaveGroup     Kind = "leave-group"      // Group
	KindDeleteGroup    Kind = "delete-group"     // Group
	KindSeek           Kind = "seek"             // none: the client changed its own position in this partition
	KindCreateTopic    Kind = "create-topic"     // Layout
	KindAddPartitions  Kind = "add-partitions"   // Layout
	KindDescribeTopic  Kind = "describe-topic"   // Layout
	KindDeleteTopic    Kind = "delete-topic"     // none
	KindAlterConfig    Kind = "alter-config"     // Config
	KindDescribeConfig Kind = "describe-config"  // Config
	KindInitProducerID Kind = "init-producer-id" // Producer
	KindDeleteRecords  Kind = "delete-records"   // Delete
	KindMetadata       Kind = "metadata"         // none
	KindEndTxn         Kind = "end-txn"          // Txn
	KindMetadataLog    Kind = "metadata-log"     // Read: committed metadata records served by a controller; ProducerID is the next free ID if the record allocates IDs
	KindRaftLog        Kind = "raft-log"         // Read: entries on a controller's disk, committed or not, by index and term
	KindMetadataImage  Kind = "metadata-image"   // Read: a node's metadata image, as one record at the image's last offset
)

// Operation kinds that observe a partition's metadata and durability.
const (
	KindPartitionState Kind = "partition-state" // State: a partition in some node's metadata
	KindDurableEnd     Kind = "durable-end"     // Durable: the part of a replica that would survive a power loss
)

// Outcome is the client's knowledge of an operation's effect.
type Outcome string

// Operation outcomes.
const (
	OutcomeOK     Outcome = "ok"
	OutcomeFailed Outcome = "failed" // the operation did not take effect and never will
	OutcomeMaybe  Outcome = "maybe"  // the operation may have taken effect, or may still take effect
)

// Op is one operation. Only the body for its kind is set. A failed read or lookup may have no body.
type Op struct {
	ID      int64   `json:"id"`               // positive and unique
	Request int64   `json:"request,omitzero"` // shared by the operations of one request, or 0
	Client  string  `json:"client"`           // the client that waits for the response
	Node    int32   `json:"node"`             // the broker that received the request, or Unknown
	Kind    Kind    `json:"kind"`
	Invoke  int64   `json:"invoke"` // true time in ns
	Return  int64   `json:"return"` // true time in ns, at least Invoke, or Never
	Outcome Outcome `json:"outcome"`
	Code    int16   `json:"code"` // Kafka error code, or 0 if none was received

	Topic     string `json:"topic,omitzero"` // topic ID, or "" if not applicable
	Partition int32  `json:"partition"`

	Produce     *Produce     `json:"produce,omitzero"`
	Read        *Read        `json:"read,omitzero"`
	ListOffsets *ListOffsets `json:"listOffsets,omitzero"`
	EpochEnd    *EpochEnd    `json:"epochEnd,omitzero"`
	Session     *Session     `json:"session,omitzero"`
	Offset      *Offset      `json:"offset,omitzero"`
	Group       *Group       `json:"group,omitzero"`
	Config      *Config      `json:"config,omitzero"`
	Layout      *Layout      `json:"layout,omitzero"`
	Producer    *Producer    `json:"producer,omitzero"`
	Delete      *Delete      `json:"delete,omitzero"`
	Txn         *Txn         `json:"txn,omitzero"`
	State       *State       `json:"state,omitzero"`
	Durable     *Durable     `json:"durable,omitzero"`
	Tasks       *Tasks       `json:"tasks,omitzero"`
	Share       *Share       `json:"share,omitzero"`
}

// OK reports whether the client received a successful response.
func (o *Op) OK() bool { return o.Outcome == OutcomeOK }

// Produce is one batch sent to one partition.
type Produce struct {
	Acks          int16   `json:"acks"` // -1 all, 1, 0
	ProducerID    int64   `json:"producerId"`
	ProducerEpoch int16   `json:"producerEpoch"`
	BaseSequence  int32   `json:"baseSequence"`
	Version       int16   `json:"version,omitzero"` // of the request, or 0 if it is unknown
	Txn           string  `json:"txn,omitzero"`     // identifies one transaction of one transactional ID
	Repeats       bool    `json:"repeats,omitzero"` // the client may have resent it without idempotence
	Bytes         int64   `json:"bytes,omitzero"`   // unused; Log has the sizes as stored
	BaseOffset    int64   `json:"baseOffset"`       // from the response, or Unknown
	LogStart      int64   `json:"logStart"`         // from the response, or Unknown
	Records       Records `json:"records"`
}

// Read is the result of reading a partition.
type Read struct {
	Position      int64   `json:"position"`           // the requested offset; Unknown in a poll
	Committed     bool    `json:"committed,omitzero"` // read_committed
	LeaderEpoch   int32   `json:"leaderEpoch"`        // the partition's leader epoch, as known to the client
	HighWatermark int64   `json:"highWatermark"`
	LastStable    int64   `json:"lastStable"`
	LogStart      int64   `json:"logStart"`
	Follower      bool    `json:"follower,omitzero"` // a follower responded (KIP-392)
	Final         bool    `json:"final,omitzero"`    // no other operation was in flight
	Txn           string  `json:"txn,omitzero"`      // the transaction that the reader was in
	Records       Records `json:"records,omitempty"`
	// Next is the position of the next read, if known. After compaction it can be well beyond the
	// last record.
	Next int64 `json:"next,omitzero"`
}

// Special timestamps in ListOffsets requests.
const (
	Latest        int64 = -1
	Earliest      int64 = -2
	MaxTimestamp  int64 = -3
	EarliestLocal int64 = -4 // on the broker's own disk
	LatestTiered  int64 = -5 // in tiered storage
)

// ListOffsets is an offset lookup by timestamp. Offset is Unknown if the broker found no offset.
type ListOffsets struct {
	Target      int64 `json:"target"` // ms, or Latest, Earliest, MaxTimestamp
	Committed   bool  `json:"committed,omitzero"`
	Offset      int64 `json:"offset"`
	TimestampMs int64 `json:"timestamp"`
	Tiered      bool  `json:"tiered,omitzero"` // the topic may have records in the object store
}

// EpochEnd is a lookup of the end offset of a leader epoch.
type EpochEnd struct {
	Asked     int32 `json:"asked"`
	Epoch     int32 `json:"epoch"` // from the response; Unknown if there is none
	EndOffset int64 `json:"endOffset"`
}

// Session is one incremental fetch, with the results of sessionless fetches of the same partitions
// just before and just after it. Since is the time of the first request and Until is the time of
// the last response, as true time in ns.
type Session struct {
	Since     int64            `json:"since"`
	Until     int64            `json:"until"`
	ID        int32            `json:"id"`    // 0 in the fetch that creates a session
	Made      int32            `json:"made"`  // the session ID in the response
	Epoch     int32            `json:"epoch"` // 0 recreates the session
	Requested []SessionPart    `json:"requested,omitempty"`
	Forgotten []TopicPartition `json:"forgotten,omitempty"`
	Answered  []SessionPart    `json:"answered,omitempty"`
	Before    []SessionPart    `json:"before,omitempty"`
	After     []SessionPart    `json:"after,omitempty"`
	// Limited is true if a quota, a broker's size limit or the object store may keep records out of a response.
	Limited bool `json:"limited,omitzero"`
}

// SessionPart is one partition in a fetch request or response.
type SessionPart struct {
	TopicPartition
	Position      int64 `json:"position"`
	HighWatermark int64 `json:"highWatermark"`
	LogStart      int64 `json:"logStart"`
	First         int64 `json:"first"` // first offset returned, or Unknown if there were no records
	Code          int16 `json:"code"`
}

// TopicPartition identifies a partition by topic ID.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// Offset is a committed offset that is written or read. Value is Unknown if there is no offset.
// Metadata that is unique per commit makes the check stricter.
type Offset struct {
	Group            string `json:"group"`
	Member           string `json:"member,omitzero"`
	Generation       int32  `json:"generation"` // Unknown for a commit from outside the group
	Value            int64  `json:"value"`
	Metadata         string `json:"metadata,omitzero"`
	CoordinatorEpoch int32  `json:"coordinatorEpoch"` // may be Unknown
	// Replaced is true if the responding coordinator had already been replaced and did not know it.
	Replaced bool `json:"replaced,omitzero"`
	// Stable is true for a fetch that set require_stable.
	Stable bool `json:"stable,omitzero"`
	// Txn is the transaction that a commit belongs to. The commit is in flight until the
	// transaction ends. The transaction's output was computed from the input records in [From,
	// Value).
	Txn  string `json:"txn,omitzero"`
	From int64  `json:"from,omitzero"`
}

// Group describes a client's membership in a group.
type Group struct {
	Group      string           `json:"group"`
	Member     string           `json:"member,omitzero"`
	Generation int32            `json:"generation"`        // the classic generation, or the member epoch
	Consumer   bool             `json:"consumer,omitzero"` // the group uses the KIP-848 protocol
	Topics     []string         `json:"topics,omitempty"`  // IDs of the subscribed topics
	Partitions []TopicPartition `json:"partitions,omitempty"`
}

// Config is one config of one resource that is written or read. Unset is true if the resource has
// no value of its own.
type Config struct {
	Resource string `json:"resource"` // "topic/<topic id>", "broker/1", "broker/"
	Name     string `json:"name"`
	Value    string `json:"value"`
	Unset    bool   `json:"unset,omitzero"`
	Final    bool   `json:"final,omitzero"` // read when no operation was in flight and all nodes had caught up
}

// Layout is a topic's partition count, either as requested or as a node reports it. It is 0 if the
// node does not know the topic.
type Layout struct {
	Partitions int32 `json:"partitions"`
	Final      bool  `json:"final,omitzero"` // read when no operation was in flight and all nodes had caught up
}

// Producer is the ID and epoch with which a producer continues, as returned by init-producer-id or
// by the end of a transaction. ID is Unknown if no ID was returned.
type Producer struct {
	TransactionalID string `json:"transactionalId,omitzero"`
	ID              int64  `json:"id"`
	Epoch           int16  `json:"epoch"`
	ExpiresNs       int64  `json:"expiresNs,omitzero"` // the requested transaction timeout
	Renewal         bool   `json:"renewal,omitzero"`   // the client was recovering from an error and sent its previous ID and epoch (KIP-360)
}

// Delete is a request to delete the records below Before. Latest (-1) deletes all records below the
// high watermark. LowWatermark is the log start offset in the response.
type Delete struct {
	Before       int64 `json:"before"`
	LowWatermark int64 `json:"lowWatermark"`
}

// Txn describes the end of a producer's transaction. In an operation of any other kind, it marks
// the start of the transaction.
type Txn struct {
	Txn           string `json:"txn"`
	Commit        bool   `json:"commit"`
	ProducerID    int64  `json:"producerId"`
	ProducerEpoch int16  `json:"producerEpoch"`
}

// State is the metadata of a partition during one partition epoch.
type State struct {
	Name           string  `json:"name"` // topic name
	Leader         int32   `json:"leader"`
	LeaderEpoch    int32   `json:"leaderEpoch"`
	PartitionEpoch int32   `json:"partitionEpoch"`
	Recovering     bool    `json:"recovering,omitzero"` // the leader was elected although it may be missing committed records
	Replicas       []int32 `json:"replicas"`
	ISR            []int32 `json:"isr"`
	ELR            []int32 `json:"elr,omitempty"`
	Doubtful       []Doubt `json:"doubtful,omitempty"`
	MinInsync      int     `json:"minInsync,omitzero"` // the effective value for the partition, or 0 if the topic does not set it
}

// Doubt identifies an ISR or ELR member whose log tail was truncated at startup, and the end of its
// remaining log.
type Doubt struct {
	Node  int32 `json:"node"`
	Epoch int32 `json:"epoch"`
	End   int64 `json:"end"`
}

// Durable is the log end offset that a replica would have after an immediate power loss. Leader
// considers the replica to be in sync.
type Durable struct {
	End    int64 `json:"end"`
	Leader int32 `json:"leader"`
}
