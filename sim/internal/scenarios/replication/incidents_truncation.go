package replication

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// RestartBehind reproduces the first case of KIP-101.
func RestartBehind() harness.Scenario {
	return incident{brokers: 2, minInsync: 2}.scenario("restart-behind-high-watermark",
		"a follower with a stale high watermark restarts, and then its leader dies: it takes over with its whole log (KIP-101, KAFKA-1211)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			follower := others[0]
			s.BlockOneWay(leader, follower)
			s.SleepAbout(harness.FewMessages)
			follower.Kill()
			s.Start(follower)
			s.SleepAbout(harness.WithinSession)
			leader.Kill()
			s.SleepAbout(harness.AWhile)
		})
}

// ShorterLeads reproduces the second case of KIP-101.
func ShorterLeads() harness.Scenario {
	return incident{brokers: 2, minInsync: 1, slow: true}.scenario("shorter-log-leads",
		"both replicas lose power, and the replica with the shorter log returns first: the other replica truncates its extra records (KIP-101)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			first, second := leader, others[0]
			if s.Rand.IntN(2) == 0 {
				first, second = second, first
			}
			leader.PowerLoss()
			others[0].PowerLoss()
			s.Start(first)
			s.SleepAbout(harness.AWhile)
			s.Start(second)
			s.SleepAbout(harness.WithinSession)
		})
}

// AlternatingUncleanLeaders reproduces the case of KIP-279.
func AlternatingUncleanLeaders() harness.Scenario {
	return incident{brokers: 2, minInsync: 1, unclean: true}.scenario("alternating-unclean-leaders",
		"two replicas lead alternately, each without the other's records: both converge on the last leader's log (KIP-279, KAFKA-6361)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			other := others[0]
			other.Kill()
			s.SleepAbout(harness.UntilFenced)
			leader.Kill()
			s.Start(other)
			s.SleepAbout(harness.UntilFenced)
			other.Kill()
			s.Start(leader)
			s.SleepAbout(harness.UntilFenced)
			s.Start(other)
			s.SleepAbout(harness.WithinSession)
		})
}

// MissedElection reproduces KAFKA-6880.
func MissedElection() harness.Scenario {
	return incident{brokers: 3, minInsync: 1}.scenario("missed-election",
		"a follower misses two elections, after which its former leader leads again with a different log (KAFKA-6880, KIP-320)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			late, short := others[0], others[1]
			s.BlockOneWay(leader, short)
			s.SleepAbout(2 * harness.WithinSession)
			s.Disconnect(controllerNode(s), late)
			s.SleepAbout(harness.UntilFenced)
			leader.Kill()
			s.Reconnect(leader, short)
			s.SleepAbout(harness.UntilFenced)
			s.Start(leader)
			s.SleepAbout(harness.UntilFenced)
			short.Kill()
			s.SleepAbout(harness.AWhile)
		})
}

// LateDivergence reproduces KAFKA-13207. The second partition keeps the follower's connection open.
// The cluster is at level 4, at which a preferred election does not wait for the short replica.
func LateDivergence() harness.Scenario {
	return incident{brokers: 2, minInsync: 1, partitions: 2, level: clusterlevel.Version05}.scenario("late-divergence",
		"a response that asks a follower to truncate arrives after that follower has become the leader: it keeps its log (KAFKA-13207)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			short := others[0]
			operator := operations.NewOperator(s.Env("elections"), harness.OperatorWait)
			defer operator.Close()
			elect := func(partition int32, first, second *world.Node) {
				err := operator.Reassign(s.Topics[0], partition, []int32{first.ID, second.ID})
				if err == nil {
					err = operator.ElectPreferred(s.Topics[0])
				}
				if err != nil {
					s.World.Trace("operator", err.Error())
				}
			}
			elect(1, short, leader)
			s.SleepAbout(harness.WithinSession)
			s.BlockOneWay(leader, short)
			s.SleepAbout(harness.WithinSession)
			elect(0, short, leader)
			s.SleepAbout(harness.FewMessages)
			s.Reconnect(leader, short)
			s.BlockOneWay(short, leader)
			s.SleepAbout(harness.WithinSession)
			elect(0, leader, short)
			s.SleepAbout(harness.WithinSession)
		})
}

// UncleanTransactions makes unclean elections remove committed markers and batches.
func UncleanTransactions() harness.Scenario {
	p := incident{brokers: 3, minInsync: 1, unclean: true, markers: true, own: []config.Property{
		{Name: "transaction.state.log.num.partitions", Value: "1"},
		{Name: "transaction.state.log.replication.factor", Value: "3"},
		{Name: "transaction.state.log.min.isr", Value: "1"},
		{Name: "request.timeout.ms", Value: "6000"},
	}}
	p.more = func(draw *rand.Rand, topics []*actor.Topic) (clients []actor.Actor) {
		for range 3 {
			clients = append(clients, workload.Jobs{
				Outputs: topics, Every: 50 * time.Millisecond, Timeout: time.Second, Single: true,
				Transactions: workload.Transactions{Expires: time.Second, ValueBytes: 64, Aborts: 500, Lapses: 200},
			})
		}
		return clients
	}
	return p.scenario("unclean-transactions",
		"an unclean election removes committed markers and batches: the replicas that truncate them reopen the transactions and restore the producers",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			for _, n := range others {
				n.Kill()
			}
			s.SleepAbout(2 * harness.AWhile)
			leader.Kill()
			s.Start(others[0])
			s.SleepAbout(harness.UntilFenced)
			s.Start(leader)
			s.SleepAbout(harness.UntilFenced)
			if s.Rand.IntN(2) == 0 {
				others[0].Kill()
				s.SleepAbout(harness.UntilFenced)
			}
			s.HealAll()
			abortHanging(s, s.Topics[0])
		})
}

// abortAttemptsMax limits the attempts of abortHanging.
const abortAttemptsMax = 50

// abortHanging acts as an operator after an unclean election. It continues after the script has stopped,
// because the final reads need the last stable offset to advance.
func abortHanging(s *harness.Stage, topic *actor.Topic) {
	env := s.Env("aborts")
	env.Stop = nil
	operator := operations.NewOperator(env, harness.OperatorWait)
	defer operator.Close()
	for range abortAttemptsMax {
		s.World.Sleep(harness.WithinSession, nil)
		err := operator.AbortOpen(topic, 0, s.ForcedAbort)
		if err == nil {
			return
		}
		s.World.Trace("operator", err.Error())
	}
}
