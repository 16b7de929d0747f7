package classic

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/clock"
)

// The methods in this file let tests and model checkers compare and verify groups.

// State returns the lifecycle state.
func (g *Group) State() State { return g.state }

// Generation returns the number of the current generation.
func (g *Group) Generation() int32 { return g.generation }

// MemberIDs returns the IDs of the members in join order.
func (g *Group) MemberIDs() (ids []string) {
	for _, mb := range g.members {
		ids = append(ids, mb.id)
	}
	return ids
}

// Pending returns the number of member IDs that were issued but not yet used.
func (g *Group) Pending() int { return len(g.pending) }

// String returns the state that the log stores.
func (g *Group) String() string {
	text := func(s *string) string {
		if s == nil {
			return "-"
		}
		return *s
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s generation=%d type=%q protocol=%s leader=%s", g.id, g.state, g.generation, g.protocolType, text(g.protocol), g.leader)
	if g.state == Empty && g.protocolType != "" {
		fmt.Fprintf(&b, " since=%d", g.stateSince)
	}
	fmt.Fprintf(&b, " subscribed=%d(%t)\n", len(g.subscribed), g.subscribed != nil)
	for _, mb := range g.members {
		fmt.Fprintf(&b, "  %s instance=%s session=%d rebalance=%d", mb.id, text(mb.instanceID), mb.sessionTimeout, mb.rebalanceTimeout)
		if g.protocol != nil {
			fmt.Fprintf(&b, " metadata=%q", mb.metadata(*g.protocol))
		}
		fmt.Fprintf(&b, " assignment=%q\n", mb.assignment)
	}
	return b.String()
}

// Volatile returns the state that the log does not store, with timers relative to now.
func (g *Group) Volatile(now clock.Mono) string {
	in := func(t *core.Timer) int64 {
		if at, armed := t.Deadline(); armed {
			return at.Sub(now).Milliseconds()
		}
		return -1
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%v previous=%v added=%t phase=%d/%d pending=%d remaining=%d\n", g.state, g.previous, g.newMemberAdded,
		g.phaseKind, in(&g.phase), len(g.pending), g.initialRemaining)
	for _, mb := range g.members {
		fmt.Fprintf(&b, " %s new=%t owes=%t join=%t sync=%t session=%d", mb.id, mb.isNew, mb.needsSync, mb.join != nil, mb.sync != nil, in(&mb.session))
	}
	for _, id := range slices.Sorted(maps.Keys(g.pending)) { //det:ok sorted
		fmt.Fprintf(&b, " pending %s %d", id, in(g.pending[id]))
	}
	return b.String()
}

// Verify returns an error if the group's counters or timers violate an invariant.
func (g *Group) Verify() error {
	waiting, unsynced := 0, 0
	for _, mb := range g.members {
		if mb.join != nil {
			waiting++
		}
		if mb.needsSync {
			unsynced++
		}
		if g.byID[mb.id] != mb {
			return fmt.Errorf("member %s is not found by its ID", mb.id)
		}
		if !mb.session.Armed() && mb.join == nil && mb.sync == nil {
			return fmt.Errorf("member %s in %s has no session", mb.id, g.state)
		}
	}
	switch {
	case waiting != g.awaitingJoin || unsynced != g.unsynced:
		return fmt.Errorf("%d wait to join, counted %d; %d have not synced, counted %d", waiting, g.awaitingJoin, unsynced, g.unsynced)
	case len(g.members) > 0 && (g.state == Empty || g.byID[g.leader] == nil):
		return fmt.Errorf("group in %s with %d members, leader %q", g.state, len(g.members), g.leader)
	case (g.state == PreparingRebalance || g.state == CompletingRebalance) && !g.phase.Armed():
		return fmt.Errorf("group in %s without a timer", g.state)
	}
	return nil
}
