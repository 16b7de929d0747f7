package herder_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/worker"
)

// As members and tasks come and go, no task ever has two owners, and each has one after the last
// rebalance. The task counts differ by at most one, and no more tasks move than necessary.
func TestAssign(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		owned := map[string][]worker.TaskID{"w0": nil}
		var tasks []worker.TaskID
		for step := range 20 {
			switch random.IntN(4) {
			case 0:
				owned[fmt.Sprint("w", step+1)] = nil
			case 1:
				for name := range owned {
					if len(owned) > 1 {
						delete(owned, name)
						break
					}
				}
			case 2:
				for range random.IntN(5) {
					tasks = append(tasks, worker.TaskID{Connector: fmt.Sprint("c", step), Task: len(tasks)})
				}
			case 3:
				tasks = tasks[:random.IntN(len(tasks)+1)]
			}
			rounds := 0
			for more := true; more; rounds++ {
				var members []herder.Member
				for name, own := range owned {
					members = append(members, herder.Member{ID: name, Tasks: own})
				}
				var out map[string]herder.Assignment
				out, more = herder.Assign(tasks, members)
				holders := map[worker.TaskID]int{}
				for name, a := range out {
					for _, task := range a.Tasks {
						holders[task]++
						for other, own := range owned { // the previous owner must have released the task
							for _, had := range own {
								if had == task && other != name {
									t.Fatalf("seed %d: %v moved from %s to %s within one rebalance", seed, task, other, name)
								}
							}
						}
					}
					owned[name] = a.Tasks
				}
				for task, n := range holders {
					if n > 1 {
						t.Fatalf("seed %d: %v has %d owners", seed, task, n)
					}
				}
				if !more && len(holders) != len(tasks) {
					t.Fatalf("seed %d: %d of %d tasks have an owner", seed, len(holders), len(tasks))
				}
			}
			least, most := len(tasks), 0
			for _, own := range owned {
				least, most = min(least, len(own)), max(most, len(own))
			}
			if rounds > 2 || most-least > 1 {
				t.Fatalf("seed %d: %d rounds, shares from %d to %d", seed, rounds, least, most)
			}
		}
	}
}
