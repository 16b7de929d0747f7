package classic

import (
	"time"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// newMemberJoinTimeout is how long a new member may wait for the end of the join phase before it is
// removed.
const newMemberJoinTimeout = 5 * time.Minute

func (m *Type) touchFor(mb *member, d time.Duration) {
	m.After(&mb.session, d)
}

// timerKind identifies the phase that a group's timer limits.
type timerKind uint8

const (
	timerInitial timerKind = iota + 1 // the initial rebalance delay of an empty group
	timerJoin                         // the join phase
	timerSync                         // the sync phase
)

// startPhase arms the timer that the join and sync phases share.
func (m *Type) startPhase(g *Group, kind timerKind, d time.Duration) {
	g.phaseKind = kind
	switch kind {
	case timerInitial:
		g.phase.Fire = func() { m.expireInitial(g) }
	case timerJoin:
		g.phase.Fire = func() { m.completeJoin(g) }
	case timerSync:
		g.phase.Fire = func() { m.expireSync(g) }
	}
	m.After(&g.phase, d)
}

// rebalance starts a rebalance. If a rebalance is already being prepared, it completes the join
// phase once all members have joined.
func (m *Type) rebalance(g *Group, reason string) {
	if g.state == PreparingRebalance {
		m.maybeCompleteJoin(g)
		return
	}
	m.prepareRebalance(g, reason)
}

// prepareRebalance requires all members to rejoin. Members that are waiting for their assignment
// are notified immediately. Other members are notified by their next heartbeat response.
func (m *Type) prepareRebalance(g *Group, reason string) {
	if g.state == CompletingRebalance {
		m.failSyncs(g, kafka.ErrRebalanceInProgress)
	}
	for _, mb := range g.members {
		g.setNeedsSync(mb, false)
	}
	g.phase.Stop()
	initial := g.state == Empty
	m.setState(g, PreparingRebalance)
	m.Emit(core.RebalanceStarted{Group: g.id, Generation: g.generation, Members: len(g.members), Reason: reason})
	if initial {
		g.newMemberAdded = false
		g.initialDelay = m.Config.InitialRebalanceDelay
		g.initialRemaining = max(g.rebalanceTimeout()-g.initialDelay, 0)
		m.startPhase(g, timerInitial, g.initialDelay)
		return
	}
	if g.allJoined() {
		m.completeJoin(g)
		return
	}
	m.startPhase(g, timerJoin, g.rebalanceTimeout())
}

// maybeCompleteJoin ends the join phase if all members have joined. The initial rebalance of an
// empty group waits for its delay instead, because more members may arrive.
func (m *Type) maybeCompleteJoin(g *Group) {
	if g.state == PreparingRebalance && g.allJoined() && g.previous != Empty {
		m.completeJoin(g)
	}
}

// expireInitial ends the initial rebalance delay, or extends it if a new member has joined.
func (m *Type) expireInitial(g *Group) {
	if !g.newMemberAdded || g.initialRemaining == 0 {
		m.completeJoin(g)
		return
	}
	g.newMemberAdded = false
	delay := min(m.Config.InitialRebalanceDelay, g.initialRemaining)
	g.initialRemaining = max(g.initialRemaining-g.initialDelay, 0)
	g.initialDelay = delay
	m.startPhase(g, timerInitial, delay)
}

// completeJoin starts the next generation with the members that have joined. Static members that
// did not rejoin remain until their sessions expire.
func (m *Type) completeJoin(g *Group) {
	g.phase.Stop()
	for i := 0; i < len(g.members); {
		mb := g.members[i]
		if mb.join != nil || mb.instanceID != nil {
			i++
			continue
		}
		mark.Hit("group.join-timed-out")
		m.removeMember(g, mb, "did not rejoin within the rebalance timeout")
	}
	if len(g.members) > 0 && !g.electLeader() {
		mark.Hit("group.only-absent-static-members")
		m.startPhase(g, timerJoin, g.rebalanceTimeout())
		return
	}
	g.generation = bound.Raise("group.epoch", g.generation, 1<<15, 1<<16, 1<<30)
	g.generation++
	if len(g.members) == 0 {
		g.protocol = nil
		g.subscribed = g.subscribedTopics()
		m.setState(g, Empty)
		m.Emit(core.GroupEmptied{Group: g.id, Generation: g.generation})
		m.Record(g.Record())
		return
	}
	selected := g.selectProtocol()
	g.protocol = &selected
	g.subscribed = g.subscribedTopics()
	m.setState(g, CompletingRebalance)
	for _, mb := range g.members {
		if mb.join != nil {
			req := mb.join
			mb.join = nil
			g.awaitingJoin--
			m.Reply(req, joinResponse(g, mb))
		}
		m.touch(mb)
		mb.isNew = false
		g.setNeedsSync(mb, true)
	}
	m.startPhase(g, timerSync, g.rebalanceTimeout())
}

// electLeader ensures that the leader is a member that has joined. It returns false if no member
// has joined.
func (g *Group) electLeader() bool {
	if leader := g.byID[g.leader]; leader != nil && leader.join != nil {
		return true
	}
	for _, mb := range g.members {
		if mb.join != nil {
			g.leader = mb.id
			return true
		}
	}
	return false
}

// expireSync removes the members that have not sent SyncGroup in this generation, even if they
// still send heartbeats, and rebalances the group.
func (m *Type) expireSync(g *Group) {
	if g.unsynced == 0 || g.state != CompletingRebalance && g.state != Stable {
		return
	}
	for i := 0; i < len(g.members); {
		if mb := g.members[i]; mb.needsSync {
			mark.Hit("group.sync-timed-out")
			m.removeMember(g, mb, "did not sync within the rebalance timeout")
			continue
		}
		i++
	}
	m.prepareRebalance(g, "members did not sync within the rebalance timeout")
}

// expireSession handles the session timeout of a member or of an unused member ID.
func (m *Type) expireSession(g *Group, id string) {
	if _, ok := g.pending[id]; ok {
		delete(g.pending, id)
		if g.state == PreparingRebalance && g.allJoined() {
			m.completeJoin(g)
		}
		return
	}
	mb := g.byID[id]
	if mb == nil || !mb.isNew && (mb.join != nil || mb.sync != nil) {
		// A member cannot send heartbeats while it waits for a response. The response restarts its
		// session.
		return
	}
	m.removeMember(g, mb, "session expired")
	switch {
	case g.state == Stable || g.state == CompletingRebalance:
		m.prepareRebalance(g, "a member's session expired")
	case g.state == PreparingRebalance && g.allJoined():
		m.completeJoin(g)
	}
}

// removeMember removes a member and fails its waiting request. The caller decides whether the group
// must rebalance.
func (m *Type) removeMember(g *Group, mb *member, reason string) {
	if mb.join != nil {
		m.Reply(mb.join, joinError("", kafka.ErrUnknownMemberID))
		mb.join = nil
		g.awaitingJoin--
	}
	if mb.sync != nil {
		m.Reply(mb.sync, syncError(kafka.ErrUnknownMemberID))
		mb.sync = nil
	}
	g.remove(mb)
	m.Emit(core.MemberRemoved{Group: g.id, Member: mb.id, Generation: g.generation, Reason: reason})
}

// failSyncs fails all waiting SyncGroup requests with code.
func (m *Type) failSyncs(g *Group, code kafka.ErrorCode) {
	for _, mb := range g.members {
		if mb.sync != nil {
			m.Reply(mb.sync, syncError(code))
			mb.sync = nil
			m.touch(mb)
		}
	}
}
