package raftmeta

import (
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/memnet"
)

// Voters report an unresponsive peer after every failed attempt, and report its recovery once.
func TestUnresponsivePeer(t *testing.T) {
	net := memnet.New(sysclock.New())
	last := string(votersOf(3)[2].ID)
	var mu sync.Mutex
	changed := sync.NewCond(&mu)
	failures, backs := map[string]int{}, map[string]int{} // keyed by caller and peer
	start := func(i int32) *voter {
		return startVoter(t, net, memfs.New(), peer(i), votersOf(3), func(c *TransportConfig, _ *raft.Config) {
			c.OnAsked = func(id raft.ServerID, err error) {
				mu.Lock()
				defer mu.Unlock()
				if key := c.Self.String() + " " + string(id); err != nil {
					failures[key]++
				} else {
					backs[key]++
				}
				changed.Broadcast()
			}
		})
	}
	await := func(n int, reported map[string]int) {
		mu.Lock()
		defer mu.Unlock()
		for reported[peer(1).String()+" "+last]+reported[peer(2).String()+" "+last] < n {
			changed.Wait()
		}
	}
	voters := []*voter{start(1), start(2)}
	await(5, failures)
	voters = append(voters, start(3))
	await(1, backs)
	for range 3 {
		propose(t, voters)
	}
	for _, v := range voters {
		v.stop(t)
	}
	for key, n := range backs { //det:ok each entry is checked independently
		if n > failures[key] {
			t.Errorf("%s: recovered %d times, failed %d times", key, n, failures[key])
		}
	}
}
