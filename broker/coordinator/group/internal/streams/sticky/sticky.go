// Package sticky assigns the tasks of a streams group to its members.
//
// The numbers of active tasks of any two members differ by at most one, and a task moves only if
// that balance requires it. A task that must move goes to a member that has its state, if possible.
// Otherwise the destination first restores the state in a warm-up task, while a member that has the
// state runs the task. The assignment is then unbalanced until the warm-up task has caught up.
//
// The members of one process share a state directory, so a process has each task at most once.
package sticky

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Member describes a member of the group.
type Member struct {
	Process string
	Tags    map[string]string
	// Previous is the member's part of the previous target assignment.
	Previous task.Assignment
	// Stored lists the tasks for which the member has reported state, and the tasks of its standby
	// and warm-up replicas.
	Stored []State
	// ReportsProgress is true if the member reports task offsets. Other members get no warm-up tasks,
	// because the coordinator would not learn when they have caught up.
	ReportsProgress bool
}

// State describes a member's copy of the state of a task.
type State struct {
	Task     task.ID
	Offset   int64 // sum of the changelog offsets
	CaughtUp bool
}

// Subtopology describes the tasks of one subtopology.
type Subtopology struct {
	ID       string
	Tasks    int32
	Stateful bool
}

// Config holds the group's assignment properties.
type Config struct {
	Standbys int      // standby replicas of each stateful task
	Warmups  int      // maximum number of warm-up tasks in the group
	RackTags []string // the client tags whose values should differ among the replicas of a task
}

type member struct {
	*Member
	process *process
	owned   int // active tasks in the balanced assignment
	out     []task.Entry
}

type process struct {
	members []*member
	owned   int // active tasks of all members in the balanced assignment
	entries int // tasks of all members in all roles
}

// replica is a member's copy of a task's state.
type replica struct {
	*member
	State
}

// slot is a task and its placement.
type slot struct {
	id       task.ID
	stateful bool

	previous *member   // the previous active owner, or nil
	warming  *member   // the member that had a warm-up task, or nil
	standbys []*member // the members that had a standby task
	replicas []replica // the best copy comes first

	owner   *member   // the active owner in the balanced assignment
	holders []*member // the members that get the task, in any role
	missing int       // the number of standby replicas that remain to be placed
}

type assignor struct {
	cfg     Config
	members []*member
	slots   []*slot // in the order of the subtopologies and partitions
	// Each member owns base active tasks, and extra members own one more.
	base, extra int
}

// Assign returns the target assignment of each member, in the order of members. The result depends
// only on the arguments and their order.
func Assign(members []Member, subtopologies []Subtopology, cfg Config) []task.Assignment {
	if len(members) == 0 {
		return nil
	}
	a := newAssignor(members, subtopologies, cfg)
	a.keepActiveTasks()
	a.placeNearState()
	a.placeRemaining()
	a.addActiveAndWarmupTasks()
	a.addStandbyTasks()
	out := make([]task.Assignment, len(members))
	for i, m := range a.members {
		out[i] = task.NewAssignment(m.out)
	}
	if invariant.Enabled {
		a.audit(members, subtopologies, out)
	}
	return out
}

func newAssignor(members []Member, subtopologies []Subtopology, cfg Config) *assignor {
	a := &assignor{cfg: cfg}
	slots := map[task.ID]*slot{}
	for _, s := range subtopologies {
		for p := range s.Tasks {
			t := &slot{id: task.ID{Subtopology: s.ID, Partition: p}, stateful: s.Stateful}
			a.slots, slots[t.id] = append(a.slots, t), t
		}
	}
	processes := map[string]*process{}
	for i := range members {
		m := &member{Member: &members[i], process: cmp.Or(processes[members[i].Process], &process{})}
		processes[m.Process], m.process.members, a.members = m.process, append(m.process.members, m), append(a.members, m)
		for _, e := range m.Previous {
			switch t := slots[e.ID]; {
			case t == nil:
			case e.Role == task.Active:
				t.previous = m
			case e.Role == task.Warmup:
				t.warming = m
			default:
				t.standbys = append(t.standbys, m)
			}
		}
		for _, s := range m.Stored {
			if t := slots[s.Task]; t != nil && t.stateful {
				t.replicas = append(t.replicas, replica{m, s})
			}
		}
	}
	for _, t := range a.slots {
		slices.SortStableFunc(t.replicas, func(x, y replica) int {
			return cmp.Or(first(x.member == t.warming, y.member == t.warming), first(x.CaughtUp, y.CaughtUp), cmp.Compare(y.Offset, x.Offset))
		})
	}
	a.base, a.extra = len(a.slots)/len(members), len(a.slots)%len(members)
	return a
}

// first orders true before false.
func first(x, y bool) int {
	switch {
	case x == y:
		return 0
	case x:
		return -1
	}
	return 1
}

// give adds a task to a member's result.
func (m *member) give(t *slot, role task.Role) {
	m.out = append(m.out, task.Entry{ID: t.id, Role: role})
	m.process.entries++
	t.holders = append(t.holders, m)
}
