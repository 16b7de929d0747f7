package unrecorded

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/rejections"
)

// This file checks what a broker adds to the responses of its group coordinators, which their audits cannot see.

// checkGroupResponse reports a response that omits a group, or has an error that a Java client cannot handle.
func (a *groupClient) checkGroupResponse(req kmsg.Request, resp kmsg.Response) {
	name := fmt.Sprintf("%s v%d", kmsg.NameForKey(req.Key()), req.GetVersion())
	asked, got := namedGroups(req, resp)
	if !slices.Equal(slices.Sorted(slices.Values(asked)), slices.Sorted(slices.Values(got))) {
		a.Env.Recorder.Fail(a.Env.Name, fmt.Sprintf("%s for the groups %q returns the groups %q", name, asked, got))
	}
	for _, code := range writeErrors(resp) {
		if untranslated(code, req.GetVersion()) {
			a.Env.Recorder.Fail(a.Env.Name, name+" returns "+code.Name())
		}
	}
}

// namedGroups returns the groups of a request that may name several groups, and the groups of its response.
func namedGroups(req kmsg.Request, resp kmsg.Response) (asked, got []string) {
	switch r := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		asked = req.(*kmsg.DescribeGroupsRequest).Groups
		for _, g := range r.Groups {
			got = append(got, g.Group)
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		asked = req.(*kmsg.ConsumerGroupDescribeRequest).Groups
		for _, g := range r.Groups {
			got = append(got, g.Group)
		}
	case *kmsg.DeleteGroupsResponse:
		asked = req.(*kmsg.DeleteGroupsRequest).Groups
		for _, g := range r.Groups {
			got = append(got, g.Group)
		}
	case *kmsg.OffsetFetchResponse:
		if req.GetVersion() < actor.OffsetFetchGroups {
			break
		}
		for _, g := range req.(*kmsg.OffsetFetchRequest).Groups {
			asked = append(asked, g.Group)
		}
		for _, g := range r.Groups {
			got = append(got, g.Group)
		}
	}
	return asked, got
}

// writeErrors returns the error codes of a response that a member receives after the coordinator has written records.
func writeErrors(resp kmsg.Response) []kafka.ErrorCode {
	switch resp.(type) {
	case *kmsg.JoinGroupResponse, *kmsg.SyncGroupResponse, *kmsg.ConsumerGroupHeartbeatResponse, *kmsg.OffsetCommitResponse, *kmsg.TxnOffsetCommitResponse:
		return rejections.CodesOf(resp)
	}
	return nil
}

// untranslated reports whether code is an error of the log or of the transaction coordinator that a group coordinator
// must replace with one of its own.
func untranslated(code kafka.ErrorCode, version int16) bool {
	switch code {
	case kafka.ErrNotLeaderOrFollower, kafka.ErrNotEnoughReplicas, kafka.ErrNotEnoughReplicasAfterAppend, kafka.ErrKafkaStorageError,
		kafka.ErrMessageTooLarge, kafka.ErrNetworkException, kafka.ErrConcurrentTransactions:
		return true
	}
	return code == kafka.ErrTransactionAbortable && version < 4
}
