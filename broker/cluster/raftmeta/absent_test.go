package raftmeta

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
)

// backMax is the time within which a voter must catch up after a long outage. A dial that started
// just before the voter returned may run until its timeout.
const backMax = 2 * time.Second

// TestBackAfterLong checks that a voter catches up promptly, from entries or a snapshot, after half
// a minute offline or with a full disk. Raft alone would wait up to ten seconds.
func TestBackAfterLong(t *testing.T) {
	for _, name := range []string{"entries", "snapshot", "full"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newQuorum(t)
				leader, _ := q.elected(t, 0, 1, 2)
				sysclock.New().Sleep(time.Second, nil)
				l, away := q.voters[leader].raft, others(leader)[0]
				leave, back := q.fabric.Partition, q.fabric.Heal
				if name == "full" {
					leave = func(string, string) { q.disks[away].SetCapacity(1) }
					back = func(string, string) { q.disks[away].SetCapacity(math.MaxInt64) }
				}
				for _, i := range others(away) {
					leave(q.hosts[away], q.hosts[i])
				}
				for range 30 {
					for range 10 { // more than fit in the free space of the last page
						if err := l.Barrier(0).Error(); err != nil {
							t.Fatal(err)
						}
					}
					if name == "snapshot" {
						_ = l.Snapshot().Error() // there may be nothing new to snapshot
					}
					sysclock.New().Sleep(time.Second, nil)
				}
				for _, i := range others(away) {
					back(q.hosts[away], q.hosts[i])
				}
				sysclock.New().Sleep(backMax, nil)
				if got, want := q.voters[away].raft.LastIndex(), l.LastIndex(); got != want {
					t.Errorf("%s after it came back the voter has entries up to %d, the leader up to %d", backMax, got, want)
				}
				if q.leader(leader) < 0 {
					t.Error("the leader lost its leadership")
				}
				q.stop(t, 0, 1, 2)
			})
		})
	}
}

// TestStopWithOfflineVoter checks that a leader stops promptly while it waits for an offline voter.
func TestStopWithOfflineVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQuorum(t)
		leader, _ := q.elected(t, 0, 1, 2)
		away := others(leader)[0]
		q.stop(t, away)
		sysclock.New().Sleep(20*time.Second, nil)
		began := sysclock.New().Mono()
		q.stop(t, others(away)...)
		if took := sysclock.New().Mono().Sub(began); took > time.Second {
			t.Errorf("the stop took %s", took)
		}
	})
}
