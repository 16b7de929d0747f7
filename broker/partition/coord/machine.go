package coord

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
)

// Record is one record of an internal topic. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// Times is a reading of both clocks. Wall time, in milliseconds, is used for stored timestamps.
// Monotonic time is used for sessions and timeouts.
type Times struct {
	Wall int64
	Mono clock.Mono
	// Astray is true if the wall clock may be badly skewed. Nothing may expire based on wall time
	// while it is set.
	Astray bool
	// LeaderEpoch is the current leader epoch of the partition.
	LeaderEpoch int32
}

// Token identifies a request that is waiting for its response. The caller chooses the token, which
// must be unique among the Runtime's pending requests. If tokens increase in arrival order, then
// the errors of a dropped state machine are also returned in arrival order.
type Token uint64

// Request is a client request to the coordinator.
type Request struct {
	Token Token
	// Body is the decoded request. The caller must not use it until the response is returned. Its
	// strings and byte slices must not share memory with other data, because the Machine may retain
	// them.
	Body kmsg.Request
	// ClientID and ClientHost identify the sender and are stored in a group member's metadata.
	// ClientHost uses Kafka's format, "/127.0.0.1".
	ClientID, ClientHost string
	// Caller is the sender's principal and permissions.
	Caller Caller
	// Random is a fresh random value for any ID that the request creates, such as a member ID.
	Random kafka.UUID
	// ProducerID is an ID that was never assigned to a producer, or -1.
	ProducerID int64
	// Txn is the producer whose transaction the request belongs to, or nil. The Runtime has already
	// checked that the log would accept a batch from this producer.
	Txn *Producer
	// Marker, if set, ends a transaction in the partition. As with Txn, the Runtime has already
	// checked that the log would accept it.
	Marker *Marker
	// Unconfirmed marks a read that must be current, although the broker may have been replaced. The
	// Machine must reply together with a record, which a replaced leader cannot commit.
	Unconfirmed bool
}

// Producer is a producer ID and epoch.
type Producer struct {
	ID    int64
	Epoch int16
}

// Marker ends a producer's transaction in one partition.
type Marker struct {
	Producer
	CoordinatorEpoch int32
	Commit           bool
	// Version is the transaction.version with which the marker was written. From version 2, each
	// transaction has its own epoch.
	Version int8
	// Attempt is not stored in the log.
	Attempt kafka.MarkerAttempt
}

// Send is a request to another broker. The response is delivered through Answered.
type Send struct {
	// ID identifies the request. The Machine chooses it.
	ID   uint64
	To   int32 // destination broker ID
	Body kmsg.Request
}

// Reply is the response to one request.
type Reply struct {
	Token    Token
	Response kmsg.Response
}

// Outcome is the result of one step of a Machine.
type Outcome struct {
	// Records are appended atomically, as one batch.
	Records []Record
	// Splits holds the ascending indexes of the Records that start a further batch. Each batch is
	// atomic, and a failure may lose the later batches.
	Splits []int
	// Replies are sent after the high watermark has passed Records. If Records is empty and Barrier
	// is not set, they are sent immediately. Their tokens may belong to earlier requests, because
	// one step can complete many requests.
	Replies []Reply
	// Barrier makes Replies wait until all earlier records are committed. Set it if the replies
	// expose state that may be uncommitted.
	Barrier bool
	// Immediate replies are sent without waiting, regardless of what happens to Records. They must
	// not expose state from the log. Examples are heartbeat responses and rejected joins.
	Immediate []Reply
	// Txn makes Records part of a producer's transaction. They take effect when a commit marker is
	// written.
	Txn *Producer
	// Marker ends a producer's transaction in this partition. It is set instead of Records.
	Marker *Marker
	// Sends are requests to brokers, possibly including this broker. They are sent at the same time
	// as Replies.
	Sends []Send
	// Events report the decisions to the log, the metrics and the trace.
	Events []event.Event
}

// Batch is the unit that a Runtime appends to its log: either records or a marker.
type Batch struct {
	Records []Record
	Txn     *Producer
	Marker  *Marker
}

// Machine is the coordinator state machine of one partition. It has no goroutines and reads no
// clocks. It is not safe for concurrent use.
//
// Handle and Tick change the state before their records are appended. See the package documentation
// for the consequences. Times.Mono and Deadline use the Machine's own clock, which is paused while
// the log rejects appends.
type Machine interface {
	// SetMaxMessageBytes sets the topic's max.message.bytes. It is called before any other method
	// and whenever the value changes. The records of an Outcome may use up to n bytes or
	// BatchBytesMin, whichever is larger.
	SetMaxMessageBytes(n int)
	// Handle processes one request. It may respond in the returned Outcome, or it may store the
	// token and respond in a later Outcome. It may also complete other pending requests.
	Handle(t Times, topics Cluster, req Request) Outcome
	// Writes reports whether handling req may produce records. While the log rejects appends, only
	// requests for which Writes returns false are handled.
	Writes(req kmsg.Request) bool
	// Deleted notifies the Machine of deleted topics. The resulting work is done by Tick, which
	// becomes due immediately.
	Deleted(deleted []metaimage.TopicRef)
	// Replay applies one record from the log. It is called only during a load, in offset order. Key
	// and Value are valid only during the call. An error means that the record cannot be decoded,
	// and the Machine is unchanged.
	Replay(rec Record, offset int64) error
	// Loaded is called when the log has been read to its end. It starts the timers.
	Loaded(t Times, topics Cluster)
	// Tick fires the timers that are due. It is called only while the log accepts appends. A
	// Machine limits the work of one Tick. If more work is due, Deadline returns a time at or
	// before t.
	Tick(t Times, topics Cluster) Outcome
	// Deadline returns the time at which Tick must be called next.
	Deadline() (at clock.Mono, ok bool)
	// Refuse returns the error response for a request that the Machine does not handle. It sets
	// code in every error field of the response.
	Refuse(req kmsg.Request, code kafka.ErrorCode) kmsg.Response
	// Census returns counts of the objects that the Machine holds, for metrics. Every call returns
	// the same names in the same order. It runs on the state machine's goroutine, so it must be cheap.
	Census() []Count
}

// Transactor is an optional interface for a Machine whose records may belong to producer
// transactions.
type Transactor interface {
	// ReplayIn is like Replay for a record of an open transaction.
	ReplayIn(txn Producer, rec Record, offset int64) error
	// ReplayMarker ends a transaction. It is called only during a load.
	ReplayMarker(m Marker, offset int64)
}

// Sender must be implemented by a Machine whose Outcomes have Sends.
type Sender interface {
	// Answered handles the response to a Send. resp is nil if no response arrived, in which case
	// the request may or may not have been executed. It is called once per Send, unless the
	// Machine has been dropped.
	Answered(t Times, topics Cluster, id uint64, resp kmsg.Response) Outcome
}

// Watcher is an optional interface for a Machine that needs to know about new topics, added
// partitions and leader changes.
type Watcher interface {
	// Changed notifies the Machine of topics whose metadata has changed. The resulting work is done
	// by Tick, which becomes due immediately.
	Changed(topics []string)
}

// Keeper is an optional interface for a Machine that stores committed consumer offsets.
type Keeper interface {
	// Kept returns up to atMost committed offsets. The order is stable, so a truncated result
	// always contains the same offsets.
	Kept(atMost int) []Kept
}

// Kept is a committed offset.
type Kept struct {
	Group, Topic string
	TopicID      kafka.UUID // zero if unknown
	Partition    int32
	Offset       int64
}

// Count is a named count.
type Count struct {
	What string
	N    int
}
