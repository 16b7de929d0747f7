package streams

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
)

// lists reports whether an assignment has the task of e in the role of e.
func lists(a task.Assignment, e task.Entry) bool {
	return slices.ContainsFunc(a, func(f task.Entry) bool { return f.ID == e.ID && f.Role == e.Role })
}

// auditReconciled checks one step of a member toward its target.
func (g *group) auditReconciled(m, old *member, r *heartbeatRequest) {
	reported, target := tasksIn(r.ActiveTasks, r.StandbyTasks, r.WarmupTasks), g.target.Members[m.id]
	holds := func(e task.Entry) bool { return r.ActiveTasks == nil || lists(reported, e) }
	if old.state == memberStable && old.epoch == g.target.Epoch || slices.ContainsFunc(old.revoking, holds) {
		core.Want(g.id, "the assignment of a member that waits", m.memberAssignment, old.memberAssignment)
		return
	}
	for _, e := range old.assigned {
		i := slices.IndexFunc(target, func(want task.Entry) bool { return want.ID == e.ID })
		switch {
		case lists(target, e):
			core.Require(g.id, slices.Contains(m.assigned, e) && !lists(m.revoking, e), "a member keeps the tasks of its target")
		case i < 0 || e.Role == task.Active:
			core.Require(g.id, !lists(m.assigned, e) && (!holds(e) || lists(m.revoking, e)), "a member releases the tasks outside its target")
			fallthrough
		default:
			stays := slices.ContainsFunc(m.assigned, func(has task.Entry) bool { return has.ID == e.ID })
			core.Require(g.id, i < 0 || stays || target[i].Role != task.Active && g.taken(m, target[i]), "a change of role keeps the state")
		}
	}
	for _, e := range m.assigned {
		if !lists(old.assigned, e) {
			core.Require(g.id, lists(target, e) && !g.taken(m, e), "a member receives only free tasks of its target")
			core.Require(g.id, e.Role != task.Active || e.Epoch == g.target.Epoch && m.state != memberUnrevoked, "an active task starts in the target's epoch")
			core.Require(g.id, e.Role != task.Warmup || m.warmingSince == g.Now.Mono, "a warm-up task has its start time")
		}
	}
	if !slices.ContainsFunc(m.assigned, func(e task.Entry) bool { return e.Role == task.Warmup && !lists(old.assigned, e) }) {
		core.Want(g.id, "the start of a warm-up", m.warmingSince, old.warmingSince)
	}
	core.Require(g.id, m.epoch == old.epoch || m.previousEpoch == old.epoch, "a member's previous epoch is kept")
	if m.state == memberUnrevoked {
		core.Require(g.id, slices.ContainsFunc(m.revoking, holds) && (m.epoch > old.epoch) == (old.state == memberUnrevoked), "a member waits only for tasks that it has")
		g.WantDeadline(g.id, "a revocation", &m.revocation, core.Millis(m.rebalanceTimeoutMs))
		return
	}
	state := memberStable
	for _, e := range target {
		if !lists(m.assigned, e) {
			core.Require(g.id, g.taken(m, e), "a member receives each free task of its target")
			state = memberUnreleased
		}
	}
	core.Want(g.id, "the state of a member", []any{m.epoch, m.state, len(m.revoking)}, []any{g.target.Epoch, state, 0})
}

// taken reports whether another member is active for a task that m should run, or has the task in m's process.
func (g *group) taken(m *member, want task.Entry) bool {
	for _, other := range g.members { //det:ok any member decides
		for _, e := range slices.Concat(other.assigned, other.revoking) {
			if other != m && e.ID == want.ID && (other.process == m.process || e.Role == task.Active && want.Role == task.Active) {
				return true
			}
		}
	}
	return false
}
