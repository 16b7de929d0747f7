package producers

import (
	"fmt"
	"math/rand/v2"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// lateSegmentBytes is a segment size so small that later batches roll the segment, which is then
// deleted with the batch.
const lateSegmentBytes = 4 << 10

// RetryAfterDeletion makes producers retry a batch after all records of its partition were deleted and the
// node was restarted.
func RetryAfterDeletion() harness.Scenario {
	return harness.Scenario{
		Name:  "retry-after-deletion",
		About: "a batch is retried after its records were deleted and the node restarted: it is not appended twice, and its producer continues",
		Plan: func(d *harness.Draw) harness.Plan {
			restart := newScriptQueue()
			topics := draws.SyncedTopics(d.Rand, 2)
			for i := range topics {
				topics[i].Partitions = 1
			}
			return harness.Plan{
				FullSize: true,
				Nodes:    lateNodes(draws.OneNode(d.Rand)), Topics: topics, Net: draws.AnyNet(d.Rand), Faults: d.Swarm("net-delay", "net-fragments", "net-lost-replies"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return []actor.Actor{
						latecomer(d.Rand, topics[0], restart.of(func(s *harness.Stage) { s.Restart(s.World.Nodes()[0]) })),
						workload.Latecomer{Topic: topics[1], Every: draws.Pace(d.Rand), Timeout: draws.ClientTimeout},
						draws.Consumer(d.Rand, topics[1:]),
					}
				},
				Script: restart.serve,
			}
		},
	}
}

// RetryOnNewLeader makes a producer retry a batch on a new leader, after all records of its
// partition were deleted.
func RetryOnNewLeader() harness.Scenario {
	return harness.Scenario{
		Name:  "retry-on-new-leader",
		About: "a batch is retried on a new leader after its records were deleted: it is not appended twice, and its producer continues (KIP-360, KAFKA-7190)",
		Plan: func(d *harness.Draw) harness.Plan {
			move := newScriptQueue()
			topics := draws.ReplicatedTopics(d.Rand, 1, 3, 2)
			topics[0].Partitions, topics[0].Durability = 1, history.DurabilitySync
			return harness.Plan{
				FullSize: true,
				Nodes:    lateNodes(draws.ThreeNodes.NodeConfigs(d.Rand)), Topics: topics, Net: draws.LAN(d.Rand), Faults: d.Swarm("net-fragments", "net-lost-replies", "disk-slow"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return []actor.Actor{latecomer(d.Rand, topics[0], move.of(func(s *harness.Stage) { replaceLeader(s, s.Topics[0]) })), draws.Consumer(d.Rand, topics)}
				},
				Script: move.serve,
			}
		},
	}
}

// RetryOnRestartedLog makes a producer retry a batch on a node that was offline while the batch
// was appended and all records were deleted. That node's log restarted after the deleted records.
func RetryOnRestartedLog() harness.Scenario {
	return harness.Scenario{
		Name:  "retry-on-restarted-log",
		About: "a batch is retried on a node that was offline while it was appended and deleted: it is not appended twice, and its producer continues",
		Plan: func(d *harness.Draw) harness.Plan {
			errands, behind := newScriptQueue(), new(leftBehind)
			topics := draws.ReplicatedTopics(d.Rand, 1, 2, 1)
			topics[0].Partitions, topics[0].Durability = 1, history.DurabilitySync
			return harness.Plan{
				FullSize: true,
				Nodes:    lateNodes(draws.TwoNodes.NodeConfigs(d.Rand)), Topics: topics, Net: draws.LAN(d.Rand), Faults: d.Swarm("net-fragments", "net-lost-replies", "disk-slow"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					late := latecomer(d.Rand, topics[0], errands.of(behind.leads))
					late.Before = errands.of(behind.leaves)
					return []actor.Actor{late, draws.Consumer(d.Rand, topics)}
				},
				Script: func(s *harness.Stage) {
					errands.serve(s)
					behind.free()
				},
			}
		},
	}
}

// leftBehind is a follower that is temporarily offline.
type leftBehind struct {
	node    *world.Node // nil while all nodes are running
	release func()      // allows other faults to start the node
}

// leaves stops the process of the topic's follower.
func (l *leftBehind) leaves(s *harness.Stage) {
	if l.node != nil {
		return
	}
	leader := s.Leader(s.Topics[0], 0)
	for _, n := range s.World.Nodes() {
		if n == leader || !n.Broker() {
			continue
		}
		release, ok := s.Injector.Site("script", n).Keep()
		if !ok {
			return
		}
		s.World.Trace("inject", "left behind: "+n.Host)
		l.node, l.release = n, release
		n.Kill()
	}
}

// leads restarts the follower and makes it the leader as soon as it is in sync.
func (l *leftBehind) leads(s *harness.Stage) {
	if l.node == nil {
		return
	}
	s.Start(l.node)
	s.Retry(func() error {
		return whole(l.node, s.Topics[0], func(leader int32) bool { return leader != l.node.ID })
	})
	l.free()
	replaceLeader(s, s.Topics[0])
}

// free allows the supervisor and other faults to restart the follower.
func (l *leftBehind) free() {
	if l.node != nil {
		l.release()
		l.node, l.release = nil, nil
	}
}

// lateNodes limits the segment size of the nodes.
func lateNodes(nodes []world.NodeConfig) []world.NodeConfig {
	for i := range nodes {
		nodes[i].Settings.Tuning.SegmentBytesMax = lateSegmentBytes
	}
	return nodes
}

// latecomer draws a producer that retries a batch after between has run.
func latecomer(draw *rand.Rand, topic *actor.Topic, between func()) workload.Latecomer {
	return workload.Latecomer{
		Topic: topic, Every: draws.Pace(draw), Timeout: draws.ClientTimeout, Between: between, Push: draws.OneOf(draw, 0, 2*lateSegmentBytes),
	}
}

// scriptQueue lets clients run a function in the script and wait for it.
type scriptQueue struct {
	asked chan func(*harness.Stage)
	done  chan struct{}
	over  chan struct{} // closed when the script has stopped
}

func newScriptQueue() scriptQueue {
	return scriptQueue{make(chan func(*harness.Stage)), make(chan struct{}), make(chan struct{})}
}

// of returns a function with which a client runs do in the script.
func (e scriptQueue) of(do func(*harness.Stage)) func() {
	return func() {
		select {
		case e.asked <- do:
			<-e.done
		case <-e.over:
		}
	}
}

// serve runs the requested functions until the run is over.
func (e scriptQueue) serve(s *harness.Stage) {
	defer close(e.over)
	for {
		select {
		case do := <-e.asked:
			do(s)
			e.done <- struct{}{}
		case <-s.Stop:
			return
		}
	}
}

// replaceLeader restarts the leader of a topic's only partition, and waits until another
// node leads and all replicas are in sync.
func replaceLeader(s *harness.Stage, topic *actor.Topic) {
	former := s.Leader(topic, 0)
	s.World.Trace("inject", "replacing the leader "+former.Host)
	s.Restart(former)
	s.Retry(func() error { return whole(former, topic, func(leader int32) bool { return leader != former.ID }) })
}

// whole returns nil if the node's metadata shows all replicas of the topic's only partition in
// sync, and a leader that wanted accepts.
func whole(node *world.Node, topic *actor.Topic, wanted func(leader int32) bool) error {
	img := node.Image()
	if img == nil {
		return fmt.Errorf("%s is not ready", node.Host)
	}
	if p := img.TopicByName(topic.Spec.Name).Partition(0); !wanted(p.Leader) || len(p.ISR) < len(p.Replicas) {
		return fmt.Errorf("the leader is %d, the ISR is %v", p.Leader, p.ISR)
	}
	return nil
}
