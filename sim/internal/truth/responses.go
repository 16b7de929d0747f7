package truth

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file compares a coordinator's responses to members with its state at the time of the request.
// Serving compares that state with the log.

// epochLeaveStatic is the epoch of a static member that has left and intends to return.
const epochLeaveStatic = -2

// handled is the state of a coordinator before a request.
type handled struct {
	probe.Coordinator
	timersMs int64
	next     int64 // the log end offset
	// generation is the latest of the group of a SyncGroup request. The group may be created again before the response.
	generation *generation
}

// beat is a request of a member. typ is the type of group that the request requires, or "".
type beat struct {
	named
	typ      string
	instance *string
	epoch    int32
}

// beatOf returns the member of a join or a heartbeat.
func beatOf(req kmsg.Request) (b beat, ok bool) {
	switch r := req.(type) {
	case *kmsg.JoinGroupRequest:
		return beat{named{r.Group, r.MemberID}, "", r.InstanceID, 0}, true
	case *kmsg.HeartbeatRequest:
		return beat{named{r.Group, r.MemberID}, "", r.InstanceID, r.Generation}, true
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return beat{named{r.Group, r.MemberID}, consumerGroup, r.InstanceID, r.MemberEpoch}, true
	case *kmsg.ShareGroupHeartbeatRequest:
		return beat{named{r.GroupID, r.MemberID}, shareGroup, nil, r.MemberEpoch}, true
	case *kmsg.StreamsGroupHeartbeatRequest:
		return beat{named{r.Group, r.MemberID}, streamsGroup, r.InstanceID, r.MemberEpoch}, true
	}
	return b, false
}

// Handling implements probe.Observer.
func (r *observer) Handling(req kmsg.Request) {
	r.p.ledger.noteContact(req)
	r.noteRequest(req)
	t := r.tenure
	if t == nil || !r.Alive() {
		return
	}
	_, now, _ := r.source.Clock()
	h := handled{Coordinator: r.source.Coordinator(), timersMs: now, next: r.state.Next}
	if b, ok := beatOf(req); ok {
		t.leaving[b.named] = t.leaving[b.named] || b.epoch < 0
		if b.epoch == 0 && b.instance != nil {
			t.claimed[named{b.group, *b.instance}] = now
		}
	}
	switch req := req.(type) {
	case *kmsg.LeaveGroupRequest:
		t.leaving[named{req.Group, req.MemberID}] = true
		for _, m := range req.Members {
			t.leaving[named{req.Group, m.MemberID}] = true
		}
	case *kmsg.SyncGroupRequest:
		t.noteAssignment(req)
		h.generation = t.generations[req.Group]
	case *kmsg.DeleteGroupsRequest, *kmsg.OffsetDeleteRequest:
		t.deletions = append(t.deletions, req)
	}
	t.requests[req] = h
}

// checkResponse checks a response against the state before its request.
func (r *replica) checkResponse(req kmsg.Request, resp kmsg.Response) {
	t := r.tenure
	if t == nil {
		return
	}
	h, ok := t.requests[req]
	if !ok {
		return
	}
	delete(t.requests, req)
	var wrong string
	switch resp := resp.(type) {
	case *kmsg.JoinGroupResponse:
		t.noteLeader(req.(*kmsg.JoinGroupRequest).Group, resp)
		wrong = t.wrongJoin(req.(*kmsg.JoinGroupRequest), resp)
	case *kmsg.SyncGroupResponse:
		wrong = t.wrongSync(&h, req.(*kmsg.SyncGroupRequest), resp)
	case *kmsg.HeartbeatResponse:
		wrong = t.wrongBeat(&h, req, resp.ErrorCode, 0, 0)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		wrong = t.wrongBeat(&h, req, resp.ErrorCode, resp.MemberEpoch, resp.HeartbeatIntervalMillis)
	case *kmsg.ShareGroupHeartbeatResponse:
		wrong = t.wrongBeat(&h, req, resp.ErrorCode, resp.MemberEpoch, resp.HeartbeatIntervalMillis)
	case *kmsg.StreamsGroupHeartbeatResponse:
		wrong = t.wrongBeat(&h, req, resp.ErrorCode, resp.MemberEpoch, resp.HeartbeatIntervalMillis)
	case *kmsg.OffsetCommitResponse:
		wrong = h.wrongCommit(req.(*kmsg.OffsetCommitRequest), resp)
	default:
		wrong = r.wrongAdmin(&h, req, resp)
	}
	if committed := max(r.state.HighWatermark, r.p.commits[r.state.LeaderEpoch].end); exposesLog(resp) && committed < h.next {
		wrong = fmt.Sprintf("it reflects the log up to offset %d, but the high watermark is %d", h.next, committed)
	}
	if wrong != "" {
		r.p.violation("wrong-response", "n%d responds to %s v%d: %s", r.Node, kmsg.NameForKey(req.Key()), req.GetVersion(), wrong)
	}
}

// exposesLog reports whether a response has offsets or an assignment, which a failover must not undo.
func exposesLog(resp kmsg.Response) bool {
	switch r := resp.(type) {
	case *kmsg.SyncGroupResponse:
		return r.ErrorCode == 0
	case *kmsg.ConsumerGroupHeartbeatResponse:
		return r.ErrorCode == 0
	case *kmsg.OffsetFetchResponse:
		return len(r.Groups) > 0 && len(r.Groups[0].Topics) > 0
	}
	return false
}

// epochOf returns the current epoch or generation of a member, or 0 if there is no such member.
func (h *handled) epochOf(who named) int32 {
	g := h.Groups[who.group]
	m, ok := g.Members[who.id]
	if ok && g.Type == classicGroup {
		return g.Epoch
	}
	return m.Epoch
}

// fences reports whether an error code means that the sender is not a current member.
func fences(code int16) bool {
	return slices.Contains([]error{
		kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.GroupIDNotFound, kerr.FencedInstanceID, kerr.FencedMemberEpoch, kerr.StaleMemberEpoch,
	}, kerr.ErrorForCode(code))
}

// wrongBeat describes what is wrong with the response to a heartbeat, or returns "".
func (t *tenure) wrongBeat(h *handled, req kmsg.Request, code int16, epoch, intervalMs int32) string {
	b, _ := beatOf(req)
	g, described := h.Groups[b.group]
	// The record of a downgraded group lists the departed member, which used another protocol.
	current := b.epoch > 0 && h.epochOf(b.named) == b.epoch && (b.typ == "" || b.typ == g.Type)
	if code != 0 || b.epoch < 0 {
		if current && fences(code) {
			return fmt.Sprintf("error %d fences the current member %q of group %q", code, b.id, b.group)
		}
		return ""
	}
	t.alive[b.named] = max(t.alive[b.named], h.timersMs)
	switch repeated := b.typ != "" && g.Members[b.id].PreviousEpoch == b.epoch; {
	case b.epoch > 0 && (described || b.typ != "") && !current && !repeated:
		return fmt.Sprintf("accepts %q with epoch %d, but the group is %+v", b.id, b.epoch, g)
	case b.typ != "" && (epoch < max(1, b.epoch) || intervalMs <= 0):
		return fmt.Sprintf("%q with epoch %d gets epoch %d and an interval of %d ms", b.id, b.epoch, epoch, intervalMs)
	}
	return ""
}

// wrongJoin is like wrongBeat for a join. A join without a member ID must receive a new ID, because
// only the ID distinguishes a static member from its predecessor.
func (t *tenure) wrongJoin(req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) string {
	if req.MemberID != "" || resp.ErrorCode != 0 {
		return ""
	}
	who := named{req.Group, resp.MemberID}
	if t.issued[who] {
		return fmt.Sprintf("issues the member ID %q of group %q twice", who.id, who.group)
	}
	t.issued[who] = true
	return ""
}

// wrongCommit is like wrongBeat for a commit of offsets.
func (h *handled) wrongCommit(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) string {
	g := h.Groups[req.Group]
	_, member := g.Members[req.MemberID]
	current := req.Generation > 0 && h.epochOf(named{req.Group, req.MemberID}) == req.Generation
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && (g.Type == shareGroup || len(g.Members) > 0 && !member) || fences(p.ErrorCode) && current && g.Type != shareGroup {
				return fmt.Sprintf("%q with epoch %d gets error %d, but the group is %+v", req.MemberID, req.Generation, p.ErrorCode, g)
			}
		}
	}
	return ""
}
