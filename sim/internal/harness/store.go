package harness

import (
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/world"
)

// fetchLimited implements actor.Env.Limited.
func (r *run) fetchLimited(client string, topic *actor.Topic, partition int32, offset int64) bool {
	if c := r.plan.Generated; c != nil {
		if _, throttled := c.Throttled.Load(client); throttled {
			return true
		}
	}
	return r.tiers != nil && offset < r.tiers.uploaded(kafka.TopicPartition{Topic: topic.ID, Partition: partition})
}

// disruptStore injects the faults of the object store, one kind at a time, and then heals it.
func (s *Stage) disruptStore(store *world.Store) {
	defer store.Bucket.Settle()
	defer store.SetFaults(world.StoreFaults{})
	normal := world.StoreFaults{Delay: draws.OneOf(s.Rand, 0, 5*time.Millisecond, 40*time.Millisecond)}
	for store.SetFaults(normal); s.Next(s.Between(time.Second, 6*time.Second)); store.SetFaults(normal) {
		n, f := s.World.Nodes()[s.Rand.IntN(len(s.World.Nodes()))], normal
		switch s.Rand.IntN(7) {
		case 0:
			f.Errors = 100
		case 1:
			f.Errors, f.Host = 100, n.Host
		case 2:
			f.Errors, f.Hangs, f.Stale = 30, 5, 50
		case 3:
			f.Hangs = draws.OneOf(s.Rand, 20, 100)
		case 4:
			f.Corrupt, f.Stale = draws.OneOf(s.Rand, 20, 80), 100
		case 5:
			f.Delay = draws.OneOf(s.Rand, 200*time.Millisecond, 1200*time.Millisecond)
		default:
			s.stopAtStoreCall(n)
			continue
		}
		store.SetFaults(f)
		s.World.Sleep(s.Between(time.Second, 8*time.Second), s.Stop)
	}
}

// stopAtStoreCall kills or pauses a node before or after one of its next writes or deletions.
func (s *Stage) stopAtStoreCall(n *world.Node) {
	fence := n.Fence()
	trap := simcore.Trap{
		Ops: []simcore.Op{world.OpStorePut, world.OpStoreDelete}, Nth: 1 + s.Rand.IntN(4), Where: draws.OneOf(s.Rand, simcore.Before, simcore.After),
		Do: func() { n.Kill() },
	}
	pauses := s.Rand.IntN(2) == 0 || s.CrashesOne
	if pauses {
		trap.Do = func() { n.Pause() }
	}
	disarm := fence.Arm(trap)
	s.World.Sleep(s.Between(time.Second, 4*time.Second), s.Stop)
	disarm()
	if pauses {
		n.Resume()
	} else if !fence.Alive() && n.Start() == nil {
		s.World.Trace("inject", "store: restarted "+n.Host)
	}
}

// tierStart returns the log start offset in a partition's newest root, or 0.
func (r *run) tierStart(topic [16]byte, partition int32) int64 {
	if p := r.newestImage().Partition(kafka.TopicPartition{Topic: topic, Partition: partition}); p != nil && p.Root != nil {
		return p.Root.Start
	}
	return 0
}
