package raftmeta

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/cluster/slowlink"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/simnet"
)

// TestCutOffAfterSlowPeriod checks that a voter finds its copy after an outage that its lengthened limit tolerates.
func TestCutOffAfterSlowPeriod(t *testing.T) {
	findsItsCopy(t, func(q *quorum, voter int) {
		s := q.voters[voter].transport.stream
		s.noteExchange(s.cfg.Clock.Mono().Add(-10 * time.Second))
		q.fabric.Isolate(q.hosts[voter])
	}, func(q *quorum, _ int) { q.fabric.HealAll() })
}

// TestDistantVoterAndItsCopy checks that only one process remains if a copy starts just after the original's links
// have become too slow for the other voters' search.
func TestDistantVoterAndItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQuorum(t, func(c *TransportConfig) { c.Network = slowlink.Over(c.Network, c.Clock) })
		leader, _ := q.elected(t, 0, 1, 2)
		far := others(leader)[0]
		for _, near := range others(far) {
			q.fabric.SetLink(q.hosts[far], q.hosts[near], simnet.Link{Delay: 3 * silenceMax / 4})
			q.fabric.SetLink(q.hosts[near], q.hosts[far], simnet.Link{Delay: 3 * silenceMax / 4})
		}
		duplicate, _, _ := q.duplicate(t, far, 1, "")
		sysclock.New().Sleep(15*time.Second, nil)
		original, copied := q.voters[far].transport.TakesPart(), duplicate.transport.TakesPart()
		if original == copied {
			t.Errorf("the original participates: %t, and the copy: %t", original, copied)
		}
		q.stop(t, 0, 1, 2)
		duplicate.stop(t)
		sysclock.New().Sleep(isolationMax, nil) // the last searches time out
	})
}
