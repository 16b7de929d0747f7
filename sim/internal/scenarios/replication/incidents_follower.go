package replication

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// ReadsFormerLeader reproduces KAFKA-14704.
func ReadsFormerLeader() harness.Scenario {
	p := incident{brokers: 3, minInsync: 2, racks: 3}
	p.more = func(draw *rand.Rand, topics []*actor.Topic) (clients []actor.Actor) {
		for i := range p.racks {
			near := draws.Neighbour(draw, topics, draws.Rack(i))
			near.Every = 30 * time.Millisecond
			clients = append(clients, near)
		}
		return clients
	}
	return p.scenario("reads-from-a-former-leader",
		"a former leader returns with an uncommitted tail, and consumers in its rack keep fetching from it (KAFKA-14704)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			for _, n := range others {
				s.Disconnect(leader, n)
			}
			s.Disconnect(leader, controllerNode(s))
			s.SleepAbout(harness.AWhile)
			for _, n := range others {
				defer s.Link(n, leader, func(l *simnet.Link) { l.Delay += harness.WithinSession })()
				s.Reconnect(leader, n)
			}
			s.Reconnect(leader, controllerNode(s))
			s.SleepAbout(harness.AWhile)
		})
}

// IdleElections reproduces KAFKA-10706.
func IdleElections() harness.Scenario {
	return incident{brokers: 2, minInsync: 2}.scenario("elections-without-appends",
		"two replicas lead alternately without appends: the empty epochs do not prevent the follower from replicating (KAFKA-10706)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			for _, client := range s.Clients {
				s.World.Fabric.Isolate(client)
			}
			s.SleepAbout(harness.WithinSession)
			for range 2 + s.Rand.IntN(3) {
				n := s.Leader(s.Topics[0], 0)
				s.World.Fabric.Isolate(n.Host)
				s.SleepAbout(harness.UntilFenced)
				s.World.Fabric.Rejoin(n.Host)
				s.SleepAbout(harness.UntilFenced)
			}
			for _, client := range s.Clients {
				s.World.Fabric.Rejoin(client)
			}
			s.Available(s.Topics[0], 0, "the last of several elections was over", harness.AvailableMax)
			s.World.Sleep(harness.AvailableMax, s.Stop)
		})
}

// departing is the session timeout and lag limit in this scenario. A broker is not removed from the
// ISR for either reason any sooner.
const departing = 8 * time.Second

// JoinsWhileStopping reproduces the case of KIP-841.
func JoinsWhileStopping() harness.Scenario {
	long := []config.Property{
		{Name: "broker.session.timeout.ms", Value: fmt.Sprint(departing.Milliseconds())},
		{Name: "replica.lag.time.max.ms", Value: fmt.Sprint(departing.Milliseconds())},
	}
	return incident{brokers: 3, minInsync: 2, own: long}.scenario("joins-while-it-stops",
		"a stopping broker has left the ISR, keeps fetching, and then goes offline: it does not rejoin the ISR, and appends continue (KIP-841, KAFKA-13916)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			stopping, late := others[0], others[1]
			// The broker may stop only after all other nodes know that it is stopping. Delay the
			// update to one of them.
			defer s.Link(controllerNode(s), late, func(l *simnet.Link) { l.Delay += harness.AWhile })()
			stopped := make(chan struct{})
			go func() {
				defer close(stopped)
				if err := stopping.Stop(harness.RestartWait); err != nil {
					s.World.Trace("inject", err.Error())
				}
			}()
			s.SleepAbout(harness.UntilFenced)
			s.World.Fabric.Isolate(stopping.Host)
			s.Available(s.Topics[0], 0, stopping.Host+", which was stopping, was cut off", harness.AvailableMax)
			s.World.Sleep(departing, s.Stop)
			stopping.Kill()
			s.World.Await(stopped, harness.RestartWait)
		})
}
