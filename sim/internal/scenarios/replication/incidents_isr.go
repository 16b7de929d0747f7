package replication

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// leadsBehind elects a node that has a stale high watermark. The high watermark stalls while a
// third replica is isolated, and advances when that replica leaves the ISR. The future leader does
// not receive that update.
func leadsBehind(s *harness.Stage, leader, coming, away *world.Node) {
	s.World.Fabric.Isolate(away.Host)
	s.SleepAbout(harness.WithinSession)
	s.BlockOneWay(leader, coming)
	s.SleepAbout(harness.UntilFenced)
	leader.Kill()
	s.SleepAbout(harness.WithinSession)
}

// trickle is a bandwidth, in bytes per second, at which a response with records takes seconds.
const trickle = 200

// JoinsBelow reproduces KAFKA-7128.
func JoinsBelow() harness.Scenario {
	return incident{brokers: 3, minInsync: 2}.scenario("joins-below-epoch-start",
		"a new leader's high watermark lags, and a replica that has only reached that offset returns and becomes the only one left (KAFKA-7128)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			coming, away := others[0], others[1]
			leadsBehind(s, leader, coming, away)
			defer s.Link(coming, away, func(l *simnet.Link) { l.BytesPerSecond = trickle })()
			s.World.Fabric.Rejoin(away.Host)
			s.SleepAbout(harness.AWhile)
			coming.Kill()
			s.SleepAbout(harness.AWhile)
		})
}

// LatestGoesBack reproduces the case of KIP-207.
func LatestGoesBack() harness.Scenario {
	return incident{brokers: 3, minInsync: 2}.scenario("latest-offset-goes-back",
		"a new leader's high watermark lags behind acknowledged records: it does not return a stale latest offset (KIP-207, KAFKA-2334)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			leadsBehind(s, leader, others[0], others[1])
			s.SleepAbout(harness.AWhile)
		})
}

// EmptiedBeforeISRExpansion reproduces the case of KIP-903.
func EmptiedBeforeISRExpansion() harness.Scenario {
	long := []config.Property{{Name: "broker.session.timeout.ms", Value: "8000"}}
	return incident{brokers: 2, minInsync: 1, copiesLost: 1, own: long}.scenario("emptied-before-isr-expansion",
		"a request to add a replica to the ISR is delayed until that replica has restarted without its log (KIP-903, KAFKA-14139)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			follower := others[0]
			s.Disconnect(leader, follower)
			s.SleepAbout(4 * incidentLag)
			defer s.Link(leader, controllerNode(s), func(l *simnet.Link) { l.Delay += harness.AWhile })()
			s.Reconnect(leader, follower)
			s.SleepAbout(harness.UntilFenced)
			follower.Kill()
			emptyAndStart(s, follower)
			s.Start(follower)
			s.BlockOneWay(leader, follower)
			s.SleepAbout(harness.AWhile)
			leader.Kill()
			s.SleepAbout(harness.AWhile)
		})
}

// ISRExpansionUnconfirmed tests that a leader waits for a replica that it has proposed for the ISR (KIP-497).
// Either the request or its response is delayed.
func ISRExpansionUnconfirmed() harness.Scenario {
	long := []config.Property{{Name: "broker.session.timeout.ms", Value: "8000"}}
	return incident{brokers: 2, minInsync: 1, own: long}.scenario("isr-expansion-unconfirmed",
		"a replica rejoins the ISR, and its leader learns of that late: no record is committed without the replica in that time (KIP-497)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			follower := others[0]
			s.Disconnect(leader, follower)
			s.SleepAbout(4 * incidentLag)
			from, to, joins := controllerNode(s), leader, func() bool { return inISR(s, follower) }
			if s.Rand.IntN(2) == 0 {
				from, to, joins = leader, controllerNode(s), func() bool { return askedFor(s, leader, follower) }
			}
			defer s.Link(from, to, func(l *simnet.Link) { l.Delay += 2 * harness.AWhile })()
			s.Reconnect(leader, follower)
			if !s.PollUntil(joins) {
				return
			}
			s.Disconnect(leader, follower)
			s.SleepAbout(harness.UntilFenced)
			s.DurableEnds(follower)
			leader.Kill()
			s.SleepAbout(harness.AWhile)
		})
}

// inISR reports whether the controller's metadata has the node in the ISR of the script's
// partition.
func inISR(s *harness.Stage, n *world.Node) bool {
	img := controllerNode(s).Image()
	if img == nil {
		return false
	}
	p := img.Partition(kafka.TopicPartition{Topic: s.Topics[0].ID})
	return p != nil && p.InISR(n.ID)
}

// askedFor reports whether the leader of the script's partition has a pending proposal to add the
// follower to the ISR.
func askedFor(s *harness.Stage, leader, follower *world.Node) bool {
	img := leader.Image()
	if img == nil {
		return false
	}
	p := img.Partition(kafka.TopicPartition{Topic: s.Topics[0].ID})
	return p != nil && leader.AsksFor(follower, s.Topics[0].Spec.Name, 0, p.PartitionEpoch)
}

// FollowerReturnsEmpty tests that a leader discards its state about a follower when the follower's
// incarnation changes (KIP-903).
func FollowerReturnsEmpty() harness.Scenario {
	return incident{brokers: 2, minInsync: 2, copiesLost: 1}.scenario("follower-returns-empty",
		"a follower returns with an empty disk: the progress of its previous incarnation is discarded, and it does not become leader (KIP-903)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			follower := others[0]
			follower.Kill()
			s.BlockOneWay(leader, follower)
			if s.Rand.IntN(4) == 0 {
				s.Wipe(follower)
			} else { // it returns while its last position is still recent
				emptyAndStart(s, follower)
			}
			s.Start(follower)
			s.SleepAbout(harness.WithinSession)
			leader.Kill()
			s.SleepAbout(harness.AWhile)
		})
}

// emptyAndStart deletes the log of a stopped node. It keeps the disk, because a node with a new disk would
// have to wait before it can register.
func emptyAndStart(s *harness.Stage, n *world.Node) {
	if err := s.Discard(n, s.Topics[0], 0); err != nil {
		s.World.Trace("inject", err.Error())
	}
}

// LastBackIsEmpty restarts the last ISR member without its log. The other replicas, which left the
// ISR earlier after unclean shutdowns, still have their logs.
func LastBackIsEmpty() harness.Scenario {
	return incident{brokers: 3, minInsync: 2, copiesLost: 1, durability: history.DurabilityOS}.scenario("last-back-is-empty",
		"all brokers die, and the last to return has lost its log: the replica with the most data is elected, not the last ISR member",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			empty := others[0]
			for _, n := range append(others, leader) {
				n.Kill()
			}
			emptyAndStart(s, empty)
			s.Start(leader)
			s.Start(others[1])
			s.SleepAbout(harness.WithinSession)
			s.Start(empty)
			s.SleepAbout(harness.AWhile)
		})
}

// OutdatedELRMember tests the reason why KIP-966 clears the ELR.
func OutdatedELRMember() harness.Scenario {
	return incident{brokers: 3, minInsync: 2}.scenario("outdated-elr-member",
		"a replica is in the ELR, the others commit records without it and then die: it is not elected (KIP-966)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			back, away := others[0], others[1]
			s.World.Fabric.Isolate(back.Host)
			s.SleepAbout(harness.UntilFenced)
			s.World.Fabric.Isolate(away.Host)
			s.SleepAbout(harness.UntilFenced)
			s.World.Fabric.Rejoin(back.Host)
			s.SleepAbout(2 * harness.AWhile)
			leader.Kill()
			back.Kill()
			s.World.Fabric.Rejoin(away.Host)
			s.SleepAbout(harness.AWhile)
		})
}

// AcknowledgesAlone reproduces the failure that Jepsen found in Kafka 0.8.
func AcknowledgesAlone() harness.Scenario {
	return incident{brokers: 5, minInsync: 2}.scenario("leader-acknowledges-alone",
		"a leader that no follower can reach is alone in the ISR and then dies: it did not acknowledge the records from that time (Jepsen: Kafka, 2013)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			for _, n := range others {
				s.Disconnect(leader, n)
			}
			s.SleepAbout(2 * incidentLag)
			leader.Kill()
			s.SleepAbout(harness.AWhile)
		})
}
