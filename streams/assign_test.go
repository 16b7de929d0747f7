package streams

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestAssign adds and removes instances. A task never moves to an instance without its state while
// another instance has the state. Standbys follow, and the tasks end up evenly divided.
func TestAssign(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var tasks []string
		for i := range 1 + rng.IntN(20) {
			tasks = append(tasks, fmt.Sprint("0_", i))
		}
		copies := rng.IntN(2)
		var members []member
		for joined := range 8 {
			if len(members) > 1 && rng.IntN(3) == 0 {
				members = slices.Delete(members, 0, 1)
			} else {
				members = append(members, member{id: fmt.Sprint("m", joined)})
			}
			for round := 0; ; round++ {
				active, standby, warmup := assign(members, tasks, tasks, copies)
				all := []string{}
				for _, m := range members {
					all = append(all, active[m.id]...)
					for _, task := range active[m.id] {
						if !m.has(task) && slices.ContainsFunc(members, func(m member) bool { return m.has(task) }) {
							t.Fatalf("seed %d: %s goes to %s without its state", seed, task, m.id)
						}
					}
				}
				slices.Sort(all)
				if want := slices.Sorted(slices.Values(tasks)); !slices.Equal(all, want) {
					t.Fatalf("seed %d: the tasks %v were given as %v", seed, want, all)
				}
				for i := range members {
					m := &members[i]
					m.owned = active[m.id]
					m.warm = append(slices.Clone(standby[m.id]), m.owned...)
				}
				if len(warmup) > 0 {
					if round > len(tasks) {
						t.Fatalf("seed %d: tasks warm up without end", seed)
					}
					continue
				}
				for _, m := range members {
					if n := len(m.owned); n < len(tasks)/len(members) || n > (len(tasks)+len(members)-1)/len(members) {
						t.Fatalf("seed %d: %s has %d of %d tasks, there are %d instances", seed, m.id, n, len(tasks), len(members))
					}
				}
				break
			}
		}
	}
}

// An instance that joins must not get only the tasks of the last sub-topology, which often has all the state.
func TestAssignDividesTheState(t *testing.T) {
	tasks, stateful := []string{"0_0", "0_1", "1_0", "1_1"}, []string{"1_0", "1_1"}
	active, _, _ := assign([]member{{id: "a", owned: tasks}, {id: "b", warm: stateful}}, tasks, stateful, 0)
	if got := fmt.Sprint(active); got != "map[a:[1_0 0_0] b:[1_1 0_1]]" {
		t.Errorf("the assignment is %s", got)
	}
}
