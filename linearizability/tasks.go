package linearizability

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// checkTasks checks the task assignment of streams groups (KIP-1071). No task has two active owners,
// no process has a task twice, no member commits for a task that another member runs, and the group
// converges to a complete and balanced assignment.
func checkTasks(r *run) {
	var periods, commits []*history.Op
	var groups []string
	final := map[string][]*history.Op{}
	for _, op := range r.ops {
		switch {
		case !op.OK():
		case op.Kind == history.KindCommitTasks:
			commits = append(commits, op)
		case op.Kind == history.KindHoldTasks && op.Tasks.Final == nil:
			periods = append(periods, op)
		case op.Kind == history.KindHoldTasks:
			if final[op.Tasks.Group] == nil {
				groups = append(groups, op.Tasks.Group)
			}
			final[op.Tasks.Group] = append(final[op.Tasks.Group], op)
		}
	}
	for i, a := range periods {
		for _, b := range periods[:i] {
			if rivals(a, b) && max(a.Invoke, b.Invoke) < min(a.Return, b.Return) {
				r.exclusiveTasks(a, b)
			}
		}
		for _, commit := range commits {
			if rivals(a, commit) && a.Invoke < commit.Invoke && commit.Return < a.Return {
				r.fencedCommit(a, commit)
			}
		}
	}
	healed := r.healed()
	if healed != nil && len(healed.Clients) == 0 {
		return // the clients stopped with the faults, so they had no time to converge
	}
	for _, group := range groups {
		r.convergedTasks(final[group])
	}
}

func rivals(a, b *history.Op) bool { return a.Client != b.Client && a.Tasks.Group == b.Tasks.Group }

func (r *run) exclusiveTasks(a, b *history.Op) {
	for _, x := range a.Tasks.Held {
		for _, y := range b.Tasks.Held {
			switch {
			case x.Subtopology != y.Subtopology || x.Partition != y.Partition:
			case x.Role == history.RoleActive && y.Role == history.RoleActive:
				r.violation("two-owners", []*history.Op{a, b}, "task %s_%d is active on %s and on %s", x.Subtopology, x.Partition, a.Client, b.Client)
			case a.Tasks.Process == b.Tasks.Process:
				r.violation("twice-in-process", []*history.Op{a, b}, "process %s has task %s_%d as %s and as %s", a.Tasks.Process, x.Subtopology, x.Partition, x.Role, y.Role)
			}
		}
	}
}

func (r *run) fencedCommit(period, commit *history.Op) {
	for _, t := range commit.Tasks.Held {
		if slices.Contains(period.Tasks.Held, t) {
			r.violation("zombie-commit", []*history.Op{period, commit}, "%s committed offsets for task %s_%d while %s ran it", commit.Client, t.Subtopology, t.Partition, period.Client)
		}
	}
}

// convergedTasks checks the tasks that the members of one group have at the end.
func (r *run) convergedTasks(members []*history.Op) {
	app := members[0].Tasks.Final
	copies, processes := map[history.Task]int{}, map[string]bool{}
	var active []int
	for _, m := range members {
		processes[m.Tasks.Process] = true
		n := 0
		for _, t := range m.Tasks.Held {
			if copies[t]++; t.Role == history.RoleActive {
				n++
			}
		}
		active = append(active, n)
	}
	for _, subtopology := range slices.Concat(app.Stateless, app.Stateful) {
		standbys := 0
		if slices.Contains(app.Stateful, subtopology) {
			standbys = min(app.Standbys, len(processes)-1)
		}
		for p := range app.Partitions {
			count := func(role history.Role) int {
				return copies[history.Task{Subtopology: subtopology, Partition: p, Role: role}]
			}
			if count(history.RoleActive) != 1 || count(history.RoleStandby) != standbys || count(history.RoleWarmup) != 0 {
				r.violation("not-converged", members, "at the end, task %s_%d has %d active, %d standby and %d warm-up replicas instead of 1, %d and 0",
					subtopology, p, count(history.RoleActive), count(history.RoleStandby), count(history.RoleWarmup), standbys)
				return
			}
		}
	}
	if slices.Max(active)-slices.Min(active) > 1 {
		r.violation("unbalanced", members, "at the end, the members have %v active tasks", active)
	}
}
