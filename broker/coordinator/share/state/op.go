package state

import (
	"cmp"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TopicName is the name of the internal topic that stores the state.
const TopicName = "__share_group_state"

// Key identifies a share partition.
type Key struct {
	Group string
	kafka.TopicPartition
}

// String returns the key that determines the coordinator, as in FindCoordinator requests.
func (k Key) String() string {
	return k.Group + ":" + k.Topic.String() + ":" + strconv.Itoa(int(k.Partition))
}

// Compare orders keys by group, topic ID and partition.
func (k Key) Compare(o Key) int {
	return cmp.Or(cmp.Compare(k.Group, o.Group), cmp.Compare(string(k.Topic[:]), string(o.Topic[:])), cmp.Compare(k.Partition, o.Partition))
}

// None is the value of an unknown offset, epoch or count.
const None = -1

// Snapshot is the state of a share partition.
type Snapshot struct {
	StateEpoch, LeaderEpoch int32
	// Start is the lowest offset whose delivery is not complete. It is None until the leader has
	// applied share.auto.offset.reset.
	Start int64
	// Complete is the number of offsets above Start whose delivery is complete.
	Complete int32
	// Batches is sorted. An offset that is not listed is available and has not been delivered.
	Batches []Batch
	// EpochsBelow exceeds the leader epoch of every record that the state describes. The coordinator derives it
	// from the writes. An offset reset sets it. It is 0 if it is unknown, as in the state of Kafka or version 0.3.0.
	EpochsBelow int32
	// Epochs identifies the log whose records the state describes, by its newest leader epochs below End.
	// It is empty if it is unknown.
	Epochs []EpochStart
	// Replaces is set in a write that replaces the state of an earlier leader instead of advancing it.
	Replaces bool
}

// End returns the offset after the last one that the state describes.
func (s Snapshot) End() int64 {
	if n := len(s.Batches); n > 0 {
		return max(s.Start, s.Batches[n-1].Last+1)
	}
	return s.Start
}

// Rewound returns the write that removes the state of the offsets from end on.
func (s Snapshot) Rewound(end int64) Snapshot {
	kept := Snapshot{Start: min(s.Start, end), Replaces: true}
	for _, b := range s.Batches {
		b.Last = min(b.Last, end-1)
		if b.First <= b.Last {
			kept.Batches = append(kept.Batches, b)
		}
	}
	kept.Complete = int32(min(kept.CompleteFrom(kept.Start), math.MaxInt32))
	return kept
}

// CompleteFrom returns the number of offsets, from an offset on, whose delivery is complete.
func (s Snapshot) CompleteFrom(offset int64) (n int64) {
	for _, b := range s.Batches {
		if b.State.Complete() && b.Last >= offset {
			n += b.Last - max(b.First, offset) + 1
		}
	}
	return n
}

// Op is an operation on one share partition.
type Op struct {
	// Verb is the API key of the request that performs the operation.
	Verb kmsg.Key
	Key  Key
	Snapshot
}

// Result is the result of an Op. Only reads return a Snapshot.
type Result struct {
	Code    kafka.ErrorCode
	Message string
	Snapshot
}

// Call is the request that the Machine handles. It is never encoded.
type Call struct {
	kmsg.WriteShareGroupStateRequest
	Op Op
}

// Reply is the response to a Call.
type Reply struct {
	kmsg.WriteShareGroupStateResponse
	Result Result
}

// Refuse returns the error response for a request that no Machine handles.
func Refuse(_ kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	return &Reply{Result: Result{Code: code}}
}

// Calls is the request with which a group coordinator passes operations to its own broker, which
// sends them to their share coordinators. It is never encoded.
type Calls struct {
	kmsg.InitializeShareGroupStateRequest
	Ops []Op
}

// Replies is the response to Calls. It has one result for each operation.
type Replies struct {
	kmsg.InitializeShareGroupStateResponse
	Results []Result
}
