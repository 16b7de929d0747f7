package watch

import (
	"testing"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
)

func TestSlowQuorumIsNotLost(t *testing.T) {
	const never = time.Hour
	healthy := &admin.Quorum{LeaderID: 1, Voters: []admin.QuorumReplica{{ReplicaID: 1}, {ReplicaID: 2}, {ReplicaID: 3}}}
	var q quorumWatch
	for _, step := range []struct {
		name     string
		latency  time.Duration
		down     map[int32]bool
		requests int
		isLost   bool
	}{
		{"a cluster without the request", never, nil, 1, false},
		{"healthy", 0, nil, 1, false},
		{"slow", 3 * time.Second, nil, 2, false},
		{"slow with one voter down", 3 * time.Second, map[int32]bool{2: true}, 2, false},
		{"two voters down", never, map[int32]bool{2: true, 3: true}, 1, true},
		{"repaired", 0, nil, 1, false},
		{"the controllers stop, but no broker", never, nil, 2, true},
		{"still stopped", never, nil, 1, true},
	} {
		requests := 0
		leader := q.read(func() map[int32]bool { return step.down }, func(limit time.Duration) (*admin.Quorum, error) {
			requests++
			if step.latency > admin.BrokerTimeout(limit) {
				return nil, admin.ErrNoQuorum
			}
			return healthy, nil
		})
		if q.isLost != step.isLost || requests != step.requests || (leader == 1) != (step.latency != never) {
			t.Errorf("%s: lost %t and leader %d after %d requests", step.name, q.isLost, leader, requests)
		}
	}
}
