package consumer

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// renewer returns the ID of the member whose request the group has accepted, or "". req is nil for a tick.
func renewer(req *coord.Request, resp kmsg.Response) string {
	accepted := func(code int16) bool { return code == 0 || code == int16(kafka.ErrRebalanceInProgress) }
	switch r := resp.(type) {
	case *kmsg.ConsumerGroupHeartbeatResponse:
		if r.ErrorCode == 0 || r.ErrorCode == int16(kafka.ErrUnknownServerError) { // a target that is too large fails late
			return req.Body.(*heartbeat).MemberID
		}
	case *kmsg.JoinGroupResponse:
		return r.MemberID
	case *kmsg.SyncGroupResponse:
		if accepted(r.ErrorCode) {
			return req.Body.(*kmsg.SyncGroupRequest).MemberID
		}
	case *kmsg.HeartbeatResponse:
		if accepted(r.ErrorCode) {
			return req.Body.(*kmsg.HeartbeatRequest).MemberID
		}
	}
	return ""
}

// checkDeadlines requires that only a member's own request moves its deadlines. A member whose timer has fired must
// therefore be removed.
func (t *transition) checkDeadlines(sender string) {
	g := t.m.find(t.id)
	if g == nil {
		return
	}
	for id, mb := range g.members { //det:ok only checks
		switch old := t.members[id]; {
		case old == nil || id == sender:
		case t.upgraded != nil:
			t.m.WantDeadline(t.id, "the session after an upgrade", &mb.session, g.wantSession(mb))
		default:
			core.WantUnmoved(t.id, "the session of a silent member", &mb.session, &old.session)
			core.WantUnmoved(t.id, "the rebalance of a silent member", &mb.deadline, &old.deadline)
			core.WantUnmoved(t.id, "the sync of a silent member", &mb.syncDeadline, &old.syncDeadline)
		}
	}
}

// wantSession returns the session timeout of a member. A classic member chooses its own.
func (g *Group) wantSession(mb *member) time.Duration {
	if mb.classic != nil {
		return core.Millis(mb.classic.sessionTimeout)
	}
	return g.settings().SessionTimeout
}

// AuditLoad implements core.LoadAuditor.
func (g *Group) AuditLoad() {
	for _, mb := range g.members { //det:ok only checks
		g.m.WantDeadline(g.id, "the session after a load", &mb.session, g.wantSession(mb))
		if len(mb.revoking) > 0 {
			g.m.WantDeadline(g.id, "a revocation after a load", &mb.deadline, core.Millis(mb.rebalanceTimeout))
		}
	}
}
