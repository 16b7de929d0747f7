package workload

import (
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Neighbour is a rack-aware consumer that fetches from the replica that the leader recommends
// (KIP-392). It stays with that replica as long as the replica responds, even if the leader
// changes.
type Neighbour struct {
	Topics   []*actor.Topic
	Rack     string
	MaxBytes int32 // per partition
	MaxWait  time.Duration
	Every    time.Duration // mean time between fetches of all partitions
	Timeout  time.Duration
}

// Run implements Actor.
func (a Neighbour) Run(env *actor.Env) {
	n := &neighbour{
		Neighbour: a, near: map[actor.Part]int32{},
		consumer: consumer{Consumer: Consumer{Topics: a.Topics}, env: env, fetcher: actor.NewFetcher(actor.NewClient(env, a.Timeout))},
	}
	n.fetcher.Least = actor.FetchRack
	defer n.fetcher.Close()
	for !env.Stopping() {
		if n.fetcher.Refresh(a.Topics) {
			n.assign()
			for _, at := range n.cursors {
				n.read(at)
			}
		}
		n.fetcher.Pause(env.About(a.Every))
	}
}

// neighbour is the state of a running Neighbour.
type neighbour struct {
	Neighbour
	consumer
	near map[actor.Part]int32 // the preferred read replica of each partition
}

// read fetches one partition from its preferred replica or its leader.
func (n *neighbour) read(at *actor.Cursor) {
	if n.env.Stopping() {
		return
	}
	if at.Position < 0 {
		n.fetcher.SeekTo(at, history.Earliest)
		return
	}
	key := actor.Part{Topic: at.Topic.ID, Number: at.Number}
	node, there := n.near[key]
	if !there {
		known, ok := n.fetcher.Leaders[key]
		if !ok {
			n.fetcher.Stale = true
			return
		}
		node = known.Node
	}
	l := n.fetcher.Link(node)
	if l == nil {
		delete(n.near, key)
		return
	}
	results, ok := n.fetcher.Fetch(l, []*actor.Cursor{at}, actor.FetchLimits{MinBytes: 1, MaxBytes: n.MaxBytes, PartBytes: n.MaxBytes, MaxWait: n.MaxWait, Rack: n.Rack}, nil)
	if !ok || len(results) == 0 {
		delete(n.near, key)
		return
	}
	switch a := &results[0]; {
	case a.Preferred >= 0:
		n.near[key] = a.Preferred
	case !there || a.Code == 0:
		advance(n.fetcher, results)
	case kafka.ErrorCode(a.Code) != kafka.ErrFencedLeaderEpoch && kafka.ErrorCode(a.Code) != kafka.ErrUnknownLeaderEpoch && a.Code != actor.CodeDoubted:
		delete(n.near, key) // return to the leader
	}
}
