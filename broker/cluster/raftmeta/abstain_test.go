package raftmeta

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/simnet"
)

// TestAbstentionDelaysNobody checks that the second voter does not wait for the turn of the first if that abstains.
func TestAbstentionDelaysNobody(t *testing.T) {
	inQuorums(t, func(t *testing.T, q *quorum, first int) {
		order := slices.Sorted(slices.Values(others(first)))
		q.voters[order[0]].transport.Abstain(true)
		q.stop(t, first)
		second, took := q.elected(t, order...)
		if second != order[1] || took >= silenceMax/silenceEnded+silenceMax/silenceTurn/2 {
			t.Errorf("voter %d of %v leads after %s", second, order, took)
		}
		q.stop(t, order...)
	})
}

// TestAbstentionEndsIfNobodyElseCanWin covers an abstaining voter whose only peer has a shorter log.
func TestAbstentionEndsIfNobodyElseCanWin(t *testing.T) {
	for abstaining := range 2 {
		inQuorums(t, func(t *testing.T, q *quorum, first int) {
			needed, behind := others(first)[abstaining], others(first)[1-abstaining]
			q.voters[needed].transport.Abstain(true)
			q.fabric.SetLink(q.hosts[first], q.hosts[behind], simnet.Link{Delay: 10 * time.Second})
			if err := q.voters[first].raft.Barrier(0).Error(); err != nil {
				t.Error(err)
			}
			q.fences[first].Pause()
			second, took := q.elected(t, needed, behind)
			if second != needed || took > 2*silenceMax {
				t.Errorf("voter %d leads after %s, want %d", second, took, needed)
			}
			q.fences[first].Resume()
			q.fabric.HealAll()
			sysclock.New().Sleep(2*isolationMax, nil) // the delayed messages arrive
			q.stop(t, 0, 1, 2)
		})
	}
}

// TestRestartedVoterDelaysNobody covers a voter with the first turn and a shorter log that knows no leader. It waits in
// vain for the response of the paused leader, and must not reject the other voter during that time.
func TestRestartedVoterDelaysNobody(t *testing.T) {
	for lead := time.Duration(0); lead < silenceMax; lead += silenceMax / 10 {
		synctest.Test(t, func(t *testing.T) {
			q := newQuorum(t)
			first, _ := q.elected(t, 0, 1, 2)
			order := slices.Sorted(slices.Values(others(first)))
			q.stop(t, order[0])
			if err := q.voters[first].raft.Barrier(0).Error(); err != nil {
				t.Error(err)
			}
			q.fabric.SetLink(q.hosts[first], q.hosts[order[0]], simnet.Link{Delay: 10 * time.Second})
			q.voters[order[0]], _ = q.process(t, order[0], 1, q.hosts[order[0]], q.hosts[order[0]]+":9093")
			for !q.voters[order[0]].transport.TakesPart() {
				sysclock.New().Sleep(time.Millisecond, nil)
			}
			sysclock.New().Sleep(lead, nil)
			q.fences[first].Pause()
			if _, took := q.elected(t, order[1]); took > silenceMax+silenceMax/4 {
				t.Errorf("%s after the restart, the election takes %s", lead, took)
			}
			q.fences[first].Resume()
			q.fabric.HealAll()
			sysclock.New().Sleep(2*isolationMax, nil) // the delayed messages arrive
			q.stop(t, 0, 1, 2)
		})
	}
}
