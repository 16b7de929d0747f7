package sticky

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/internal/base/invariant"
)

// outcome describes one task in the arguments and in the result of Assign. Members are indexes, or -1.
type outcome struct {
	id       task.ID
	stateful bool
	owner    int // in the balanced assignment

	previous, warming int
	was, is           [3][]int // by role
	stored, caughtUp  []int
}

// review checks the result of Assign against the guarantees in the package's documentation.
type review struct {
	Config
	members []Member
	out     []task.Assignment
	tasks   []*outcome
}

func require(holds bool, rule string) {
	if !holds {
		invariant.Check(false, "the assignment of a streams group violates the rule: %s", rule)
	}
}

func (a *assignor) audit(members []Member, subtopologies []Subtopology, out []task.Assignment) {
	v, byID := &review{Config: a.cfg, members: members, out: out}, map[task.ID]*outcome{}
	for _, s := range subtopologies {
		for p := range s.Tasks {
			t := &outcome{id: task.ID{Subtopology: s.ID, Partition: p}, stateful: s.Stateful, previous: -1, warming: -1}
			t.owner = slices.Index(a.members, a.slots[len(v.tasks)].owner)
			v.tasks, byID[t.id] = append(v.tasks, t), t
		}
	}
	for i, m := range members {
		for _, e := range out[i] {
			require(byID[e.ID] != nil, "each task exists")
			byID[e.ID].is[e.Role] = append(byID[e.ID].is[e.Role], i)
		}
		for _, e := range m.Previous {
			if t := byID[e.ID]; t != nil {
				if t.was[e.Role] = append(t.was[e.Role], i); e.Role == task.Active {
					t.previous = i
				} else if e.Role == task.Warmup {
					t.warming = i
				}
			}
		}
		for _, s := range m.Stored {
			if t := byID[s.Task]; t != nil && t.stateful {
				if t.stored = append(t.stored, i); s.CaughtUp {
					t.caughtUp = append(t.caughtUp, i)
				}
			}
		}
	}
	if len(v.tasks) <= 256 {
		v.checkOwners()
		v.checkWarmups()
		v.checkStandbys()
	}
}

// near reports whether one of the members in list belongs to the process of member i.
func (v *review) near(i int, list ...int) bool {
	return slices.ContainsFunc(list, func(j int) bool { return j >= 0 && v.members[j].Process == v.members[i].Process })
}

// checkOwners requires that the owners are balanced and sticky, and that a task moves to its state if it can.
func (v *review) checkOwners() {
	owned, had, kept, warming := make([]int, len(v.members)), make([]int, len(v.members)), 0, false
	var free []int // the members that received a task to which they have no tie
	tied := func(t *outcome, i int) bool {
		return i == t.previous || i == t.warming || t.stateful && (v.near(i, t.previous) || v.near(i, t.stored...))
	}
	for _, t := range v.tasks {
		if owned[t.owner]++; t.previous >= 0 {
			had[t.previous]++
		}
		if warming = warming || t.warming >= 0; t.owner == t.previous {
			kept++
		}
		if !tied(t, t.owner) {
			free = append(free, t.owner)
		}
	}
	require(slices.Max(owned)-slices.Min(owned) <= 1, "the owners are balanced")
	for _, t := range v.tasks {
		require(tied(t, t.owner) || !slices.ContainsFunc(free, func(i int) bool { return tied(t, i) }), "a task goes to a member with its state, if one has room")
	}
	most, larger, quota := 0, 0, len(v.tasks)/len(v.members)
	for _, n := range had {
		if most += min(n, quota); n > quota {
			larger++
		}
	}
	require(warming || kept == most+min(larger, len(v.tasks)%len(v.members)), "a task moves only for the balance")
}

// checkWarmups requires that an owner without the state of a task warms up first, if another member can run the task.
func (v *review) checkWarmups() {
	var waiting, warmups, fresh, interrupted int
	for _, t := range v.tasks {
		require(len(t.is[task.Active]) == 1, "a task has one active member")
		active, cold := t.is[task.Active][0], !v.near(t.owner, t.previous) && !v.near(t.owner, t.caughtUp...)
		if !t.stateful || v.Warmups == 0 || !v.members[t.owner].ReportsProgress || !cold || t.previous < 0 && len(t.caughtUp) == 0 {
			require(active == t.owner && len(t.is[task.Warmup]) == 0, "an owner that need not warm up runs its task")
			continue
		}
		require(active == t.previous || t.previous < 0 && slices.Contains(t.caughtUp, active), "a member with the state runs a task during its warm-up")
		switch waiting++; {
		case len(t.is[task.Warmup]) > 0:
			require(slices.Equal(t.is[task.Warmup], []int{t.owner}), "only the owner warms up")
			if warmups++; t.warming != t.owner {
				fresh++
			}
		case t.warming == t.owner:
			interrupted++
		}
	}
	require(warmups == min(waiting, v.Warmups), "the warm-up tasks use their limit")
	require(fresh == 0 || interrupted == 0, "a started warm-up task takes precedence")
}

// checkStandbys requires the configured number of standby tasks, in other processes and racks, and with their previous members.
func (v *review) checkStandbys() {
	processes, total := map[string]bool{}, 0
	for i, m := range v.members {
		processes[m.Process], total = true, total+len(v.out[i])
	}
	for _, t := range v.tasks {
		others, standbys := slices.Concat(t.is[task.Active], t.is[task.Warmup]), t.is[task.Standby]
		holders, before := slices.Concat(others, standbys), slices.Concat(t.was[task.Standby], []int{t.previous, t.warming})
		for n, i := range holders {
			require(!v.near(i, holders[:n]...), "a process has a task once")
		}
		require(t.stateful && len(standbys) == min(v.Standbys, len(processes)-len(others)) || !t.stateful && len(standbys) == 0, "a stateful task has its standby tasks")
		moved := slices.ContainsFunc(standbys, func(i int) bool { return !slices.Contains(before, i) })
		for i := range v.members {
			if len(standbys) == 1 && !v.near(i, others...) {
				require(v.newTags(i, others) <= v.newTags(standbys[0], others), "a standby task is in the most different rack")
			}
			if moved && len(v.RackTags) == 0 && slices.Contains(before, i) && !v.near(i, holders...) {
				require(len(v.out[i])*len(v.members) >= total, "a standby task stays with a member that has room")
			}
		}
	}
}

// newTags counts the rack tags of member i whose values none of the holders has.
func (v *review) newTags(i int, holders []int) (n int) {
	for _, tag := range v.RackTags {
		if value, ok := v.members[i].Tags[tag]; ok && !slices.ContainsFunc(holders, func(j int) bool { return v.members[j].Tags[tag] == value }) {
			n++
		}
	}
	return n
}
