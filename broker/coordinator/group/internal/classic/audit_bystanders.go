package classic

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// checkBystanders checks what a step does to the members that did not cause it, and to the requests that were
// waiting. req is nil for a tick, and sender is the result of renewer.
func (t *transition) checkBystanders(g *Group, req kmsg.Request, sender string) {
	if t.hasInstantPhases() {
		return
	}
	_, syncs := req.(*kmsg.SyncGroupRequest)
	for _, old := range t.members {
		mb, want := g.byID[old.id], kafka.ErrRebalanceInProgress
		switch {
		case mb == nil && old.instanceID != nil && g.static[*old.instanceID] != "":
			want = kafka.ErrFencedInstanceID // with UNKNOWN_MEMBER_ID, the member would rejoin and fence its successor
		case mb == nil:
			want = kafka.ErrUnknownMemberID
		case syncs && g.state == PreparingRebalance:
			want = kafka.ErrUnknownServerError // the assignment is too large
		}
		for _, waited := range [...]*coord.Request{old.join, old.sync} {
			if got := t.failureOf(waited); got != kafka.ErrNone {
				core.Want(t.id, "the error of a waiting request", got, want)
				core.Require(t.id, mb == nil || mb.id == sender || waited == old.sync && g.state != t.state, "a request waits until its phase ends")
			}
		}
		if mb == nil {
			continue
		}
		core.Require(t.id, syncs || slices.Equal(mb.assignment, old.assignment), "only a sync changes an assignment")
		if g.generation == t.generation && g.state != PreparingRebalance && (!syncs || mb.id != sender) {
			core.Want(t.id, "a member's duty to sync", mb.needsSync, old.needsSync)
		}
	}
}

// failureOf returns the error that the step sends for a join or a sync, or ErrNone. req may be nil.
func (t *transition) failureOf(req *coord.Request) kafka.ErrorCode {
	for _, reply := range t.m.Out.Immediate {
		if req != nil && reply.Token == req.Token {
			return ErrorOf(reply.Response)
		}
	}
	return kafka.ErrNone
}

// ErrorOf returns the error of a JoinGroup or SyncGroup response. Only audits call it.
func ErrorOf(resp kmsg.Response) kafka.ErrorCode {
	if join, ok := resp.(*kmsg.JoinGroupResponse); ok {
		return kafka.ErrorCode(join.ErrorCode)
	}
	return kafka.ErrorCode(resp.(*kmsg.SyncGroupResponse).ErrorCode)
}
