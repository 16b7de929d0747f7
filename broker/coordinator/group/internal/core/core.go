// Package core defines the contract between the group coordinator and the group types: classic,
// consumer, share and streams.
//
// The coordinator owns the group IDs, the committed offsets and the requests that apply to every
// group. A Type owns the members, the requests and the records of its groups. Both work on one Step.
package core

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Type implements one group protocol for one coordinator.
type Type interface {
	// Handle processes req and returns true, or returns false if the request does not belong to
	// this type. The coordinator offers each request to the types before it handles the request.
	Handle(req *coord.Request) bool
	// Replay applies a record during a load and reports whether the record type belongs to this
	// group type. key is the key after the record type, and value is nil for a tombstone. Both are
	// valid only during the call. After an error, the state must be unchanged.
	Replay(recordType int16, key, value []byte) (known bool, err error)
	// TopicsChanged reports topics that were created, changed or deleted. It runs outside a call,
	// so it may only mark state as outdated or use Step.Defer.
	TopicsChanged(names []string)
	// Census returns the number of groups in each state. The names are always the same.
	Census() []coord.Count
}

// Group is the membership of one group.
type Group interface {
	// Listing returns the group's entry in a ListGroups response.
	Listing() Listing
	// Loaded starts the group's timers after a load.
	Loaded()
	// CheckCommit checks that the sender of an offset commit may commit to the group. If the result
	// depends on the partition, it returns a function that checks each partition. The first error
	// rejects the whole request.
	CheckCommit(c Commit) (PartitionCheck, kafka.ErrorCode)
	// CheckFetch checks the member of an OffsetFetch request. A request without a member has a nil
	// memberID and a negative epoch.
	CheckFetch(memberID *string, epoch int32) kafka.ErrorCode
	// CheckOffsetDelete returns the error that rejects a whole OffsetDelete request, or ErrNone.
	CheckOffsetDelete() kafka.ErrorCode
	// SubscribedTo reports whether a member may be consuming the topic. The offsets of such a topic
	// do not expire and cannot be deleted.
	SubscribedTo(topic string) bool
	// Retention returns the conditions for the expiry of the group and its offsets.
	Retention() Retention
	// CheckDelete returns the error that rejects the deletion of the group, or ErrNone.
	CheckDelete() kafka.ErrorCode
	// Tombstones returns the records that delete the group, in log order.
	Tombstones() []coord.Record
	// Release stops the group's timers and removes the group from its type's counts and indexes.
	// The Directory calls it when the group is removed or replaced, also during a load.
	Release()
}

// Directory maps group IDs to groups. All types share one ID space.
type Directory interface {
	// Find returns the group with the given ID, or nil.
	Find(id string) Group
	// Put stores a group. It releases the previous group with that ID and keeps its offsets.
	Put(id string, g Group)
	// Remove releases and removes a group. If the group has offsets, a classic group without
	// members remains.
	Remove(id string)
}

// Names of the group types, as ListGroups reports them.
const (
	TypeClassic  = "classic"
	TypeConsumer = "consumer"
	TypeShare    = "share"
	TypeStreams  = "streams"
)

// Listing describes a group.
type Listing struct {
	Type, ProtocolType, State string
}

// Commit identifies the sender of an OffsetCommit or TxnOffsetCommit request.
type Commit struct {
	MemberID   string
	InstanceID *string
	// Epoch is the generation or the member epoch. It is negative if the sender is not a member.
	Epoch int32
	// Version is the version of the request.
	Version       int16
	Transactional bool
}

// PartitionCheck returns the error that rejects a commit for one partition, or ErrNone.
type PartitionCheck func(topic string, id kafka.UUID, partition int32) kafka.ErrorCode

// Retention describes what may expire in a group. With the zero value, nothing expires.
type Retention struct {
	// Offsets allows the offsets of unsubscribed topics to expire.
	Offsets bool
	// Since is a wall time in ms. The retention time of an offset starts at its commit or at Since,
	// whichever is later.
	Since int64
	// Group allows the deletion of the group once it has no offsets.
	Group bool
}

// StringMax is the maximum length of a string with an int16 length prefix, such as a group ID.
const StringMax = 1<<15 - 1

// OperationsUnknown is the value for authorized operations that were not requested. The request
// handler fills in the operations.
const OperationsUnknown = math.MinInt32

// Millis converts milliseconds from a request to a duration. Negative values become zero.
func Millis(ms int32) time.Duration { return time.Duration(max(ms, 0)) * time.Millisecond }

// Kind registers a group type with the coordinator.
type Kind[Config any] struct {
	// New creates the type's state for one coordinator.
	New func(s *Step, cfg Config) Type
	// Reject sets code in every error field of resp, if req is one of the type's requests.
	Reject func(req kmsg.Request, resp kmsg.Response, code kafka.ErrorCode)
	// ReadOnly reports whether req is one of the type's requests and never writes a record.
	ReadOnly func(req kmsg.Request) bool
}

// TakeOver deletes the group with the given ID if it has no members and is of one of the given
// types, so that a group of another type can use the ID and the offsets. It reports whether the ID
// is free.
func (s *Step) TakeOver(id string, types ...string) bool {
	g := s.Groups.Find(id)
	if g == nil {
		return true
	}
	for _, t := range types {
		if g.Listing().Type == t && g.CheckDelete() == kafka.ErrNone {
			for _, rec := range g.Tombstones() {
				s.Record(rec)
				s.Checkpoint()
			}
			s.Groups.Remove(id)
			return true
		}
	}
	return false
}
