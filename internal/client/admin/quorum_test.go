package admin

import "testing"

// A voter is emptied if its node fetches with another directory. A stale observer entry from an
// earlier replacement does not count.
func TestEmptiedVoter(t *testing.T) {
	one, other := [16]byte{1}, [16]byte{2}
	q := Quorum{
		LeaderID: 1,
		Voters:   []QuorumReplica{{ReplicaID: 1, directory: one, LastFetch: 10}, {ReplicaID: 2, directory: one, LastFetch: 5}, {ReplicaID: 3, directory: one, LastFetch: 10}},
		Observers: []QuorumReplica{
			{ReplicaID: 2, directory: other, LastFetch: 10}, {ReplicaID: 3, directory: other, LastFetch: 5}, {ReplicaID: 4, directory: one, LastFetch: 10},
		},
	}
	for i, want := range []bool{false, true, false} {
		if got := q.Emptied(&q.Voters[i]); got != want {
			t.Errorf("node %d: %t", q.Voters[i].ReplicaID, got)
		}
	}
}
