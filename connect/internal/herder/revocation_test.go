package herder

import (
	"testing"

	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/client/kafkaclient/membership"
)

// TestRepeatedRevocation covers a worker that rejoins before it has stopped a revoked task, so that the
// next generation revokes the task again. If the worker claimed it again, the group would rebalance
// indefinitely and the task would not run.
func TestRepeatedRevocation(t *testing.T) {
	task := []worker.TaskID{{Connector: "c"}}
	h := &Herder{owned: map[worker.TaskID]bool{}}
	join := func(a Assignment) *rebalance {
		t.Helper()
		if err := h.joined(membership.Generation{Assignment: (&wireAssignment{Assignment: a}).encode()}); err != nil {
			t.Fatal(err)
		}
		return h.rebalance
	}
	join(Assignment{Tasks: task})
	first := join(Assignment{Revoked: task})
	if !h.owned[task[0]] {
		t.Error("the worker releases a task before it has stopped it")
	}
	h.release(first)
	second := join(Assignment{Revoked: task})
	if h.owned[task[0]] {
		t.Error("the worker claims a task that it has released")
	}
	join(Assignment{Tasks: task})
	if h.release(second); !h.owned[task[0]] {
		t.Error("an earlier revocation releases a task that the worker has regained")
	}
}
