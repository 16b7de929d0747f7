package sticky

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
)

// addStandbyTasks places the standby replicas. A replica goes to the process whose tags differ most
// from those of the task's other replicas. Among equal processes, a replica stays with a previous
// holder unless that member has more than its share of all tasks.
func (a *assignor) addStandbyTasks() {
	if a.cfg.Standbys == 0 {
		return
	}
	total, processes := 0, 0
	for _, m := range a.members {
		total += len(m.out)
		if m == m.process.members[0] {
			processes++
		}
	}
	for _, t := range a.slots {
		if t.stateful {
			t.missing = min(a.cfg.Standbys, processes-len(t.holders))
			total += t.missing
		}
	}
	share := (total + len(a.members) - 1) / len(a.members)
	for _, t := range a.slots {
		for t.missing > 0 && a.keepStandby(t, share) {
			t.missing--
		}
	}
	for _, t := range a.slots {
		for ; t.missing > 0; t.missing-- {
			a.bestStandby(t).give(t, task.Standby)
		}
	}
}

// keepStandby places one standby replica of t with a previous holder and reports whether it did.
func (a *assignor) keepStandby(t *slot, share int) bool {
	want := 0
	if len(a.cfg.RackTags) > 0 {
		want = a.diversity(t, a.bestStandby(t))
	}
	for _, m := range t.previousHolders() {
		if len(m.out) < share && !t.heldBy(m.process) && a.diversity(t, m) == want {
			m.give(t, task.Standby)
			return true
		}
	}
	return false
}

func (t *slot) previousHolders() []*member {
	return slices.DeleteFunc(append(slices.Clone(t.standbys), t.previous, t.warming), func(m *member) bool { return m == nil })
}

func (t *slot) heldBy(p *process) bool {
	return slices.ContainsFunc(t.holders, func(m *member) bool { return m.process == p })
}

// bestStandby returns the member for a new standby replica of t. A process without t must exist.
func (a *assignor) bestStandby(t *slot) (best *member) {
	previous, most := t.previousHolders(), 0
	for _, m := range a.members {
		if t.heldBy(m.process) {
			continue
		}
		diversity := a.diversity(t, m)
		if best == nil || cmp.Or(
			cmp.Compare(most, diversity),
			cmp.Compare(len(m.out), len(best.out)),
			first(slices.Contains(previous, m), slices.Contains(previous, best)),
			cmp.Compare(m.process.entries*len(best.process.members), best.process.entries*len(m.process.members))) < 0 {
			best, most = m, diversity
		}
	}
	return best
}

// diversity returns the number of rack tags for which m has a value that no holder of t has.
func (a *assignor) diversity(t *slot, m *member) (n int) {
	for _, tag := range a.cfg.RackTags {
		value, ok := m.Tags[tag]
		if ok && !slices.ContainsFunc(t.holders, func(h *member) bool { return h.Tags[tag] == value }) {
			n++
		}
	}
	return n
}
