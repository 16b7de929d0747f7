package plant

import "time"

// streamsGroups returns the bugs in the coordinator of streams groups.
func streamsGroups() []Plant {
	const dir = "broker/coordinator/group/internal/streams/"
	plant := func(name, about, file, declaration, old, replacement string) Plant {
		return Plant{Name: name, Scenario: "streams-groups", By: []string{"tasks"}, About: about, Edits: []Edit{{dir + file, declaration, old, replacement}}}
	}
	return []Plant{
		plant("task-before-release", "a member receives an active task that its previous owner still runs",
			"reconcile.go", "group.blocked", "want.Role == task.Active && h.role == task.Active || h.member.process", "h.member.process"),
		{
			Name: "task-twice-in-process", Scenario: "streams-groups", Conditions: "faults=none", Duration: time.Minute, By: []string{"tasks"},
			About: "a member receives a task that another member of its process still has",
			Edits: []Edit{{dir + "reconcile.go", "group.blocked", "|| h.member.process == m.process)", ")"}},
		},
		{
			Name: "revocation-forgotten", Scenario: "streams-groups", By: []string{"tasks", "beliefs"},
			About: "a new coordinator forgets the tasks that members must still release",
			Edits: []Edit{{dir + "records.go", "group.assignmentRecord", "writeTasks(w, m.revoking, true)", "writeTasks(w, nil, true)"}},
		},
		plant("stale-task-commit", "a member commits with an older epoch for a task that it no longer has",
			"group.go", "group.CheckCommit", "case c.Epoch == m.epoch:", "case c.Epoch <= m.epoch:"),
		plant("lost-tasks-not-repeated", "an assignment is not sent again after its response was lost",
			"heartbeat.go", "Type.heartbeat", "changed || h.missedAssignment() {", "changed {"),
		plant("warm-up-never-ends", "a warm-up task that has caught up does not cause a rebalance",
			"heartbeat.go", "group.apply", "g.epoch == g.target.Epoch && g.finishedWarmup(m):", "g.epoch < 0:"),
	}
}
