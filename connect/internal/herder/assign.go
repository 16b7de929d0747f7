package herder

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/connect/worker"
)

// Member is a worker in the group.
type Member struct {
	ID    string
	URL   string
	Tasks []worker.TaskID // the tasks that it currently runs
}

// Assignment lists the tasks that a member must run and the tasks that it must stop. A revoked task
// has no owner until the next rebalance.
type Assignment struct {
	Tasks   []worker.TaskID
	Revoked []worker.TaskID
}

func compareTasks(a, b worker.TaskID) int {
	return cmp.Or(cmp.Compare(a.Connector, b.Connector), cmp.Compare(a.Task, b.Task))
}

// Assign distributes tasks so that the members' task counts differ by at most one, and moves as few
// tasks as possible. more is true if tasks were revoked and another rebalance must follow.
func Assign(tasks []worker.TaskID, members []Member) (out map[string]Assignment, more bool) {
	tasks, members = slices.Clone(tasks), slices.Clone(members)
	slices.SortFunc(tasks, compareTasks)
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	out = make(map[string]Assignment, len(members))
	if len(members) == 0 {
		return out, false
	}
	wanted := make(map[worker.TaskID]bool, len(tasks))
	for _, t := range tasks {
		wanted[t] = true
	}
	least, extra := len(tasks)/len(members), len(tasks)%len(members)
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(len(b.Tasks), len(a.Tasks)) }) // the members with the most tasks keep the extra ones
	taken := make(map[worker.TaskID]bool, len(tasks))
	held := make([]Assignment, len(members))
	for i, m := range members {
		quota := least
		if i < extra {
			quota++
		}
		running := slices.Clone(m.Tasks)
		slices.SortFunc(running, compareTasks)
		for _, t := range running {
			switch {
			case !wanted[t] || taken[t]: // deleted, or owned by another member
				held[i].Revoked = append(held[i].Revoked, t)
			case len(held[i].Tasks) >= quota:
				held[i].Revoked = append(held[i].Revoked, t)
				taken[t], more = true, true
			default:
				held[i].Tasks = append(held[i].Tasks, t)
				taken[t] = true
			}
		}
	}
	for _, t := range tasks {
		if taken[t] {
			continue
		}
		to := 0
		for i := range held {
			if len(held[i].Tasks) < len(held[to].Tasks) {
				to = i
			}
		}
		held[to].Tasks = append(held[to].Tasks, t)
	}
	for i, m := range members {
		out[m.ID] = held[i]
	}
	return out, more
}
