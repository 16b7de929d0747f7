package sticky

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
)

// hasRoom reports whether m can own another active task without breaking the balance.
func (a *assignor) hasRoom(m *member) bool {
	return m.owned < a.base || m.owned == a.base && a.extra > 0
}

func (a *assignor) own(m *member, t *slot) {
	if m.owned == a.base {
		a.extra--
	}
	t.owner = m
	m.owned++
	m.process.owned++
}

// keepActiveTasks leaves as many tasks as possible with their previous owners. An owner with too many
// tasks gives up the tasks that have a warm-up task first, and then the tasks with standby replicas.
// Within each class the order is by partition, so that an owner keeps a part of each subtopology.
func (a *assignor) keepActiveTasks() {
	order := slices.Clone(a.slots)
	slices.SortStableFunc(order, func(x, y *slot) int {
		return cmp.Or(first(x.warming == nil, y.warming == nil), first(len(x.standbys) == 0, len(y.standbys) == 0), cmp.Compare(x.id.Partition, y.id.Partition))
	})
	for _, t := range order {
		if t.previous != nil && t.warming == nil && a.hasRoom(t.previous) {
			a.own(t.previous, t)
		}
	}
	for _, t := range order {
		switch {
		case t.warming == nil:
		case t.previous != nil && t.previous.owned < a.base:
			a.own(t.previous, t)
		case a.hasRoom(t.warming):
			a.own(t.warming, t)
		case t.previous != nil && a.hasRoom(t.previous):
			a.own(t.previous, t)
		}
	}
}

// placeNearState gives each remaining stateful task to a process that has its state.
func (a *assignor) placeNearState() {
	for _, t := range a.slots {
		if t.owner != nil || !t.stateful {
			continue
		}
		var near []*member
		if t.previous != nil {
			near = append(near, t.previous.process.members...)
		}
		for _, r := range t.replicas {
			near = append(append(near, r.member), r.process.members...)
		}
		if i := slices.IndexFunc(near, a.hasRoom); i >= 0 {
			a.own(near[i], t)
		}
	}
}

// placeRemaining gives each remaining task to the least loaded member of the least loaded process.
// Consecutive tasks go to different members, which spreads each subtopology over the group.
func (a *assignor) placeRemaining() {
	for _, t := range a.slots {
		if t.owner != nil {
			continue
		}
		var best *member
		for _, m := range a.members {
			if a.hasRoom(m) && (best == nil || cmp.Or(
				cmp.Compare(m.process.owned*len(best.process.members), best.process.owned*len(m.process.members)),
				cmp.Compare(m.owned, best.owned)) < 0) {
				best = m
			}
		}
		a.own(best, t)
	}
}

// addActiveAndWarmupTasks turns the balanced assignment into tasks. Warm-up tasks that have started
// take precedence over new ones.
func (a *assignor) addActiveAndWarmupTasks() {
	warmups := a.cfg.Warmups
	for _, started := range []bool{true, false} {
		for _, t := range a.slots {
			if (t.warming == t.owner) != started {
				continue
			}
			substitute := a.substitute(t)
			if substitute == nil {
				t.owner.give(t, task.Active)
				continue
			}
			substitute.give(t, task.Active)
			if warmups > 0 {
				warmups--
				t.owner.give(t, task.Warmup)
			}
		}
	}
}

// substitute returns the member that runs t until its owner has restored the state, or nil if the
// owner runs t immediately.
func (a *assignor) substitute(t *slot) *member {
	if !t.stateful || a.cfg.Warmups == 0 || !t.owner.ReportsProgress || t.previous != nil && t.previous.process == t.owner.process {
		return nil
	}
	substitute := t.previous
	for _, r := range t.replicas {
		switch {
		case !r.CaughtUp:
		case r.process == t.owner.process:
			return nil
		case substitute == nil:
			substitute = r.member
		}
	}
	return substitute
}
