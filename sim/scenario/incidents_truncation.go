package scenario

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// restartBehind reproduces the first case of KIP-101.
func restartBehind() Scenario {
	return incident{brokers: 2, minInsync: 2}.scenario("restart-behind-high-watermark",
		"a follower with a stale high watermark restarts, and then its leader dies: it takes over with its whole log (KIP-101, KAFKA-1211)",
		func(s *Stage, leader *world.Node, others []*world.Node) {
			follower := others[0]
			s.blockOneWay(leader, follower)
			s.sleepAbout(moment)
			follower.Kill()
			s.begin(follower)
			s.sleepAbout(instants)
			leader.Kill()
			s.sleepAbout(while)
		})
}

// shorterLeads reproduces the second case of KIP-101.
func shorterLeads() Scenario {
	return incident{brokers: 2, minInsync: 1, slow: true}.scenario("shorter-log-leads",
		"both replicas lose power, and the replica with the shorter log returns first: the other replica truncates its extra records (KIP-101)",
		func(s *Stage, leader *world.Node, others []*world.Node) {
			first, second := leader, others[0]
			if s.Rand.IntN(2) == 0 {
				first, second = second, first
			}
			leader.PowerLoss()
			others[0].PowerLoss()
			s.begin(first)
			s.sleepAbout(while)
			s.begin(second)
			s.sleepAbout(instants)
		})
}

// quickUnclean reproduces the case of KIP-279.
func quickUnclean() Scenario {
	return incident{brokers: 2, minInsync: 1, unclean: true}.scenario("unclean-in-quick-turns",
		"two replicas lead alternately, each without the other's records: both converge on the last leader's log (KIP-279, KAFKA-6361)",
		func(s *Stage, leader *world.Node, others []*world.Node) {
			other := others[0]
			other.Kill()
			s.sleepAbout(fenced)
			leader.Kill()
			s.begin(other)
			s.sleepAbout(fenced)
			other.Kill()
			s.begin(leader)
			s.sleepAbout(fenced)
			s.begin(other)
			s.sleepAbout(instants)
		})
}

// missedElection reproduces KAFKA-6880.
func missedElection() Scenario {
	return incident{brokers: 3, minInsync: 1}.scenario("missed-election",
		"a follower misses two elections, after which its former leader leads again with a different log (KAFKA-6880, KIP-320)",
		func(s *Stage, leader *world.Node, others []*world.Node) {
			late, short := others[0], others[1]
			s.blockOneWay(leader, short)
			s.sleepAbout(2 * instants)
			s.disconnect(s.controllerNode(), late)
			s.sleepAbout(fenced)
			leader.Kill()
			s.reconnect(leader, short)
			s.sleepAbout(fenced)
			s.begin(leader)
			s.sleepAbout(fenced)
			short.Kill()
			s.sleepAbout(while)
		})
}

// lateDivergence reproduces KAFKA-13207. The second partition keeps the follower's connection open.
func lateDivergence() Scenario {
	return incident{brokers: 2, minInsync: 1, partitions: 2}.scenario("late-divergence",
		"a response that asks a follower to truncate arrives after that follower has become the leader: it keeps its log (KAFKA-13207)",
		func(s *Stage, leader *world.Node, others []*world.Node) {
			short := others[0]
			operator := workload.NewOperator(s.Env("elections"), operatorWait)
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
			s.sleepAbout(instants)
			s.blockOneWay(leader, short)
			s.sleepAbout(instants)
			elect(0, short, leader)
			s.sleepAbout(moment)
			s.reconnect(leader, short)
			s.blockOneWay(short, leader)
			s.sleepAbout(instants)
			elect(0, leader, short)
			s.sleepAbout(instants)
		})
}

// uncleanTransactions makes unclean elections remove committed markers and batches.
func uncleanTransactions() Scenario {
	p := incident{brokers: 3, minInsync: 1, unclean: true, markers: true, own: []config.Property{
		{Name: "transaction.state.log.num.partitions", Value: "1"},
		{Name: "transaction.state.log.replication.factor", Value: "3"},
		{Name: "transaction.state.log.min.isr", Value: "1"},
		{Name: "request.timeout.ms", Value: "6000"},
	}}
	p.more = func(draw *rand.Rand, topics []*workload.Topic) (clients []workload.Actor) {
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
		func(s *Stage, leader *world.Node, others []*world.Node) {
			for _, n := range others {
				n.Kill()
			}
			s.sleepAbout(2 * while)
			leader.Kill()
			s.begin(others[0])
			s.sleepAbout(fenced)
			s.begin(leader)
			s.sleepAbout(fenced)
			if s.Rand.IntN(2) == 0 {
				others[0].Kill()
				s.sleepAbout(fenced)
			}
			s.healAll()
			s.abortHanging(s.Topics[0])
		})
}

// abortAttemptsMax limits the attempts of abortHanging.
const abortAttemptsMax = 50

// abortHanging acts as an operator after an unclean election. It continues after the script has stopped,
// because the final reads need the last stable offset to advance.
func (s *Stage) abortHanging(topic *workload.Topic) {
	env := s.Env("aborts")
	env.Stop = nil
	operator := workload.NewOperator(env, operatorWait)
	defer operator.Close()
	for range abortAttemptsMax {
		s.World.Sleep(instants, nil)
		err := operator.AbortOpen(topic, 0, s.forcedAbort)
		if err == nil {
			return
		}
		s.World.Trace("operator", err.Error())
	}
}
