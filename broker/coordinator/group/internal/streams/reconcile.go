package streams

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
)

// reconcile moves a member one step toward its target assignment. owned holds the tasks that the
// member reports, or is nil if they are unknown.
func (g *group) reconcile(m *member, owned *task.Assignment) {
	released := func(tasks task.Assignment) bool { return len(tasks) == 0 || owned != nil && !owned.ContainsAny(tasks) }
	if m.reconciled(g.target.Epoch) || !released(m.revoking) {
		return
	}
	target := g.target.Members[m.id]
	kept, revoked := g.split(m, target)
	next := memberAssignment{epoch: g.target.Epoch, previousEpoch: m.epoch, state: memberStable}
	if released(revoked) {
		next.assigned = g.grant(m, kept, target)
		if !next.assigned.ContainsAll(target) {
			next.state = memberUnreleased
		}
	} else {
		next.epoch, next.state, next.assigned, next.revoking = m.epoch, memberUnrevoked, kept, revoked
		if m.state == memberUnrevoked { // the member has completed an earlier revocation
			next.epoch++
		}
	}
	if next.epoch == m.epoch && next.state == m.state && next.assigned.Equal(m.assigned) && next.revoking.Equal(m.revoking) {
		return
	}
	if slices.ContainsFunc(next.assigned, func(e task.Entry) bool { return e.Role == task.Warmup && !m.assigned.Contains(e) }) {
		m.warmingSince = g.Now.Mono
	}
	g.setAssignment(m, next)
	if g.state() == stateStable {
		g.Emit(core.GroupStable{Group: g.id, Generation: g.epoch, Members: len(g.members)})
	}
}

// split divides a member's tasks into the tasks that it keeps and the tasks that it must release.
//
// A change of role does not close the task's state. A member that is demoted becomes a standby while
// it releases the active task, and a member that is promoted keeps its replica until it is active.
func (g *group) split(m *member, target task.Assignment) (kept, revoked task.Assignment) {
	for _, e := range m.assigned {
		want, wanted := target.Find(e.ID)
		switch {
		case !wanted:
			revoked = append(revoked, e)
		case want.Role == e.Role, want.Role == task.Active:
			kept = append(kept, e)
		default:
			if e.Role == task.Active {
				revoked = append(revoked, e)
			}
			if !g.blocked(m, want) {
				kept = append(kept, want)
			} else if e.Role != task.Active {
				revoked = append(revoked, e)
			}
		}
	}
	return kept, revoked
}

// grant returns the kept tasks together with the target's tasks that are free.
func (g *group) grant(m *member, kept, target task.Assignment) (out task.Assignment) {
	for _, want := range target {
		switch has, ok := kept.Find(want.ID); {
		case ok && has.Role == want.Role:
			out = append(out, has)
		case !g.blocked(m, want):
			if want.Role == task.Active {
				want.Epoch = g.target.Epoch
			}
			out = append(out, want)
		case ok:
			out = append(out, has)
		}
	}
	return out
}

// blocked reports whether another member must release a task before m can receive it. A task has
// one active owner in the group, and one holder in each process.
func (g *group) blocked(m *member, want task.Entry) bool {
	return slices.ContainsFunc(g.holders[want.ID], func(h holder) bool {
		return h.member != m && (want.Role == task.Active && h.role == task.Active || h.member.process == m.process)
	})
}
