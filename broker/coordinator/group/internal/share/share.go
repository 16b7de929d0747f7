// Package share implements the membership of share groups (KIP-932) for the group coordinator.
//
// Several members can be assigned the same partition, so a member moves to its target assignment in
// one step and never has to revoke a partition first.
//
// The group also decides which share partitions exist. It assigns a partition only after a share
// coordinator has initialized its state. It records a partition before it initializes the state,
// and forgets the partition after it has deleted the state, so that no state is left behind. A group
// has at most one request to the share coordinators in flight.
package share

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Type holds the share groups of one coordinator. It implements core.Type.
type Type struct {
	*core.Step
	nodeID int32
	hashes modern.TopicHashes
	// metadata counts the changes to topics. See group.checked.
	metadata       uint64
	groups, stable int
}

// New returns the Type for a coordinator on the broker with the given ID.
func New(s *core.Step, nodeID int32) *Type { return &Type{Step: s, nodeID: nodeID, metadata: 1} }

// Handle implements core.Type.
func (t *Type) Handle(req *coord.Request) bool {
	switch r := req.Body.(type) {
	case *kmsg.ShareGroupHeartbeatRequest:
		t.ReplyCommitted(req, t.heartbeat(req, r))
	case *kmsg.ShareGroupDescribeRequest:
		t.ReplyCommitted(req, t.describe(r))
	case *kmsg.DescribeShareGroupOffsetsRequest:
		t.ReplyCommitted(req, t.listPartitions(r))
	case *kmsg.AlterShareGroupOffsetsRequest:
		t.alterOffsets(*req, r)
	case *kmsg.DeleteShareGroupOffsetsRequest:
		t.deleteOffsets(*req, r)
	case *kmsg.DeleteGroupsRequest: // the request handler sends one group at a time
		if len(r.Groups) != 1 || t.find(r.Groups[0]) == nil {
			return false
		}
		t.deleteGroup(*req, r.Groups[0])
	default:
		return false
	}
	return true
}

// TopicsChanged implements core.Type.
func (t *Type) TopicsChanged(names []string) {
	t.hashes.Forget(names)
	t.metadata++
}

// Census implements core.Type.
func (t *Type) Census() []coord.Count {
	return []coord.Count{{What: "share/" + stateEmpty, N: t.groups - t.stable}, {What: "share/" + stateStable, N: t.stable}}
}

// find returns the share group with the given ID, or nil.
func (t *Type) find(id string) *group {
	g, _ := t.Groups.Find(id).(*group)
	return g
}

// failure is an error of a request.
type failure struct {
	code    kafka.ErrorCode
	message string
}

func (f failure) fields() (int16, *string) {
	if f.message == "" {
		return int16(f.code), nil
	}
	return int16(f.code), &f.message
}

// notFound returns the error for an ID that does not belong to a share group. kind is how Kafka's
// message for the request names a missing group.
func (t *Type) notFound(kind, id string) failure {
	if t.Groups.Find(id) != nil {
		return failure{kafka.ErrGroupIDNotFound, "Group " + id + " is not a share group."}
	}
	return failure{kafka.ErrGroupIDNotFound, kind + " " + id + " not found."}
}

// Reject sets code in the response to a share group request.
func Reject(req kmsg.Request, resp kmsg.Response, code kafka.ErrorCode) {
	switch r := resp.(type) {
	case *kmsg.ShareGroupHeartbeatResponse:
		r.ErrorCode = int16(code)
	case *kmsg.AlterShareGroupOffsetsResponse:
		r.ErrorCode = int16(code)
	case *kmsg.DeleteShareGroupOffsetsResponse:
		r.ErrorCode = int16(code)
	case *kmsg.ShareGroupDescribeResponse:
		for _, id := range req.(*kmsg.ShareGroupDescribeRequest).GroupIDs {
			r.Groups = append(r.Groups, kmsg.ShareGroupDescribeResponseGroup{GroupID: id, ErrorCode: int16(code), AuthorizedOperations: core.OperationsUnknown})
		}
	case *kmsg.DescribeShareGroupOffsetsResponse:
		for _, g := range req.(*kmsg.DescribeShareGroupOffsetsRequest).Groups {
			r.Groups = append(r.Groups, kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: g.GroupID, ErrorCode: int16(code)})
		}
	}
}

// ReadOnly reports whether req is a share group request that never writes a record.
func ReadOnly(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.ShareGroupDescribeRequest, *kmsg.DescribeShareGroupOffsetsRequest:
		return true
	}
	return false
}
