package streams

import (
	"cmp"
	"slices"
)

// member is an instance of the application, as seen by the assignor.
type member struct {
	id    string
	owned []string // active tasks
	warm  []string // tasks whose state is warm on the member
}

func (m member) has(task string) bool {
	return slices.Contains(m.owned, task) || slices.Contains(m.warm, task)
}

// moves reports whether any task is assigned to one member while another member still runs it.
func moves(members []member, active map[string][]string) bool {
	return slices.ContainsFunc(members, func(owner member) bool {
		return slices.ContainsFunc(owner.owned, func(task string) bool {
			return !slices.Contains(active[owner.id], task) && slices.ContainsFunc(members, func(m member) bool { return slices.Contains(active[m.id], task) })
		})
	})
}

// assign gives each task to one member, and a standby replica of its state to at most copies other
// members. A task stays with its owner, or moves to a member that has its state, as long as no
// member exceeds its share. A task that would move to a member without its state instead stays with
// a member that has the state, regardless of shares. The target member then keeps a warm-up replica
// until the task can move. The result depends only on the arguments.
func assign(members []member, tasks, stateful []string, copies int) (active, standby, warmup map[string][]string) {
	active, standby, warmup = map[string][]string{}, map[string][]string{}, map[string][]string{}
	if len(members) == 0 {
		return active, standby, warmup
	}
	holder := map[string]string{}
	distribute(members, stateful, active, holder) // first, or one member could get all state
	distribute(members, tasks, active, holder)
	for _, task := range stateful {
		to := slices.IndexFunc(members, func(m member) bool { return m.id == holder[task] })
		from := slices.IndexFunc(members, func(m member) bool { return slices.Contains(m.owned, task) })
		if from < 0 {
			from = slices.IndexFunc(members, func(m member) bool { return m.has(task) })
		}
		if from >= 0 && !members[to].has(task) {
			m := holder[task]
			active[m] = slices.DeleteFunc(active[m], func(t string) bool { return t == task })
			holder[task] = members[from].id
			active[members[from].id] = append(active[members[from].id], task)
			standby[m], warmup[m] = append(standby[m], task), append(warmup[m], task)
		}
		n := 0
		for _, warm := range []bool{true, false} {
			for _, m := range byLoad(members, standby) {
				if n < copies && holder[task] != m.id && !slices.Contains(standby[m.id], task) && slices.Contains(m.warm, task) == warm {
					standby[m.id] = append(standby[m.id], task)
					n++
				}
			}
		}
	}
	return active, standby, warmup
}

// distribute adds the tasks without a holder to active, so that the members have equal shares of tasks. That list
// must include the tasks that have a holder.
func distribute(members []member, tasks []string, active map[string][]string, holder map[string]string) {
	share, extra := len(tasks)/len(members), len(tasks)%len(members)
	for _, m := range members {
		if len(active[m.id]) > share {
			extra--
		}
	}
	give := func(m string, task string) bool {
		switch n := len(active[m]); {
		case holder[task] != "" || n > share || n == share && extra == 0:
			return false
		case n == share:
			extra--
		}
		active[m] = append(active[m], task)
		holder[task] = m
		return true
	}
	for _, has := range [](func(member) []string){func(m member) []string { return m.owned }, func(m member) []string { return m.warm }} {
		for _, m := range members {
			for _, task := range has(m) {
				if slices.Contains(tasks, task) {
					give(m.id, task)
				}
			}
		}
	}
	for _, task := range tasks {
		for _, m := range byLoad(members, active) {
			if give(m.id, task) {
				break
			}
		}
	}
}

// byLoad returns the members in the order of their numbers of tasks.
func byLoad(members []member, load map[string][]string) []member {
	compare := func(a, b member) int { return cmp.Compare(len(load[a.id]), len(load[b.id])) }
	return slices.SortedStableFunc(slices.Values(members), compare)
}
