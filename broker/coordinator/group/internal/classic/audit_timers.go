package classic

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
)

// The audits of this file require that a deadline moves only for a reason, and that a timer that fires has its effect.

// renewer returns the ID of the member whose session a request may renew, or "". req is nil for a tick.
func (t *transition) renewer(req kmsg.Request) string {
	switch r := req.(type) {
	case *kmsg.JoinGroupRequest:
		return r.MemberID
	case *kmsg.SyncGroupRequest:
		if t.memberCode(r.MemberID, r.InstanceID, r.Generation) == kafka.ErrNone {
			return r.MemberID
		}
	case *kmsg.HeartbeatRequest:
		if t.memberCode(r.MemberID, r.InstanceID, r.Generation) == kafka.ErrNone {
			return r.MemberID
		}
	}
	return ""
}

// checkDeadlines checks the timers after a step. sender is the result of renewer.
func (t *transition) checkDeadlines(g *Group, sender string) {
	for id, old := range t.pending { //det:ok only checks
		if now := g.pending[id]; now != nil {
			core.WantUnmoved(t.id, "an unused member ID", now, old)
		} else {
			core.Require(t.id, id == sender || t.m.Expired(old), "a member ID is pending until it joins, leaves or expires")
		}
	}
	if g.generation != t.generation {
		t.checkJoinEnded(g, sender)
		return
	}
	for _, mb := range g.members {
		t.checkSession(mb, sender)
	}
	switch {
	case !g.phase.Armed() || g.state == PreparingRebalance && t.state != PreparingRebalance:
	case !t.m.Expired(&t.phase):
		core.WantUnmoved(t.id, "a phase", &g.phase, &t.phase)
	case t.phaseKind != timerInitial && !t.m.Expired(&g.phase):
		awaited := !slices.ContainsFunc(g.members, func(mb *member) bool { return mb.instanceID == nil || mb.join != nil })
		core.Require(t.id, g.state == PreparingRebalance && awaited, "only a join phase of absent static members outlasts its timeout")
	}
}

// checkSession checks the session of a member after a step that starts no generation.
func (t *transition) checkSession(mb *member, sender string) {
	switch old := t.byID[mb.id]; {
	case old == nil && t.view.Holder(mb.instanceID) == "":
		core.Require(t.id, mb.isNew, "a new member can expire while it waits")
		t.m.WantDeadline(t.id, "the wait of a new member", &mb.session, 5*time.Minute)
	case old == nil: // Kafka renews the session before it updates the timeout
		t.m.WantDeadline(t.id, "the session of a static member that returns", &mb.session, core.Millis(t.byID[t.view.Holder(mb.instanceID)].sessionTimeout))
	case old.sync != nil && mb.sync == nil:
		t.m.WantDeadline(t.id, "the session after a sync has waited", &mb.session, core.Millis(mb.sessionTimeout))
	case mb.id == sender, t.m.Expired(&old.session) && !old.isNew && (old.join != nil || old.sync != nil):
	default:
		core.WantUnmoved(t.id, "the session of a silent member", &mb.session, &old.session)
	}
}

// checkJoinEnded requires that a join phase ends early only if no member and no member ID is awaited (KIP-394).
func (t *transition) checkJoinEnded(g *Group, sender string) {
	if len(g.members) == 0 || t.hasInstantPhases() {
		return
	}
	absent := func(mb *member) bool { return t.byID[mb.id] != nil && t.byID[mb.id].join == nil && mb.id != sender }
	core.Require(t.id, t.m.Expired(&t.phase) || len(g.pending) == 0 && !slices.ContainsFunc(g.members, absent), "the join phase waits for all members")
	if leader := g.byID[t.leader]; leader != nil && !absent(leader) {
		core.Want(t.id, "the leader after it has rejoined", g.leader, t.leader)
	}
}

// hasInstantPhases reports whether a phase may start and time out in one tick.
func (t *transition) hasInstantPhases() bool {
	return slices.ContainsFunc(t.members, func(mb *member) bool { return mb.rebalanceTimeout <= 0 })
}

// AuditLoad implements core.LoadAuditor. A group that exceeds group.max.size must rebalance (KIP-389).
func (g *Group) AuditLoad() {
	core.Want(g.id, "the need to rebalance after a load", g.state == PreparingRebalance, len(g.members) > g.m.Config.MaxSize)
	for _, mb := range g.members {
		g.m.WantDeadline(g.id, "the session after a load", &mb.session, core.Millis(mb.sessionTimeout))
	}
}
