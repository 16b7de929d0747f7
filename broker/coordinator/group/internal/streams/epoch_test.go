package streams

import (
	"testing"

	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
)

// A member that has missed the response with a task's new role is fenced only if it still runs a revoked active task.
func TestLostChangeOfRole(t *testing.T) {
	for _, test := range []struct {
		from, to task.Role
		fenced   bool
	}{{task.Standby, task.Active, false}, {task.Warmup, task.Active, false}, {task.Warmup, task.Standby, false}, {task.Active, task.Standby, true}} {
		var m member
		m.memberAssignment = memberAssignment{epoch: 2, previousEpoch: 1, assigned: task.Assignment{{Role: test.to}}}
		if fenced := m.checkEpoch(1, &task.Assignment{{Role: test.from}}) != nil; fenced != test.fenced {
			t.Errorf("from role %d to role %d: fenced is %v", test.from, test.to, fenced)
		}
	}
}
