package general

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/producers"
)

// CompactedTransactions combines transactions, compaction and groups under failovers, because bugs hide in their
// combinations.
func CompactedTransactions() harness.Scenario {
	return harness.Scenario{
		Name:   "compacted-transactions",
		Weight: 8,
		About: "transactions with offsets, idempotent producers and read_committed consumers share compacted topics whose tombstones and markers expire, " +
			"while the coordinators' logs are compacted too, and leaders and coordinators fail",
		Plan: func(d *harness.Draw) harness.Plan {
			g := harness.NewGenerator(d, draws.OneOf(d.Rand, draws.ThreeNodes, draws.WithSpareNode))
			g.Topics, g.Resettle, g.Evicts = togetherTopics(d), producers.Probed(d.Rand, g.Nodes), len(g.Nodes) == draws.WithSpareNode.Nodes
			g.CleanAll()
			g.Set("leader.imbalance.check.interval.seconds", 1)
			g.Set("request.timeout.ms", draws.OneOf(d.Rand, 2000, 6000)) // with the first, a held marker arrives after its retry
			g.Set(draws.RetentionCheck, 1000)
			g.FewFaults("net-resets")
			g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
				sharing := draws.IdempotentProducer(draw, topics[1:])
				sharing.ValueBytes = min(sharing.ValueBytes, 256)
				return []actor.Actor{sharing, draws.Member(draw, "plain", topics[:1])}
			})
			producers.Transact(g)
			if g.Evicts {
				g.AddScript("move", func(s *harness.Stage) {
					ReplaceReplicas(s, slices.Concat(s.Topics[1:], s.Topics[1:2], s.Topics[1:2]), kafka.OffsetsTopicName, kafka.TransactionsTopicName)
				})
			}
			return g.Plan
		},
	}
}

// ReplaceReplicas reassigns one partition after another, including those of the coordinators. Each new
// replica derives its state from a log that the cleaner has changed. It counts the accepted requests.
func ReplaceReplicas(s *harness.Stage, topics []*actor.Topic, internal ...string) (accepted int) {
	operator := operations.NewOperator(s.Env("move"), draws.ClientTimeout)
	defer operator.Close()
	for _, name := range internal {
		topics = append(slices.Clip(topics), &actor.Topic{Spec: actor.TopicSpec{Name: name}})
	}
	for s.Next(s.Between(500*time.Millisecond, 3*time.Second)) {
		topic := draws.OneOf(s.Rand, topics...)
		partition, replicas := s.Rand.Int32N(max(1, topic.Partitions())), s.AnyReplicas(draws.WithSpareNode.Nodes-1)
		s.World.Trace("inject", fmt.Sprintf("%s/%d moves to %v", topic.Spec.Name, partition, replicas))
		if err := operator.Reassign(topic, partition, replicas); err != nil {
			s.World.Trace("operator", err.Error())
			continue
		}
		accepted++
	}
	return accepted
}

// togetherTopics draws an input and a compacted output. Half of the runs have a second output, whose
// retention deletes records within seconds. The topics have few partitions, so that segments fill.
func togetherTopics(d *harness.Draw) []actor.TopicSpec {
	topics := draws.ReplicatedTopics(d.Rand, 2+d.Rand.IntN(2), 3, 2)
	for i := range topics {
		t := &topics[i]
		t.Transactional, t.Durability, t.AppendTime, t.Partitions = i > 0, history.DurabilitySync, false, min(t.Partitions, 2)
	}
	output := &draws.Compacted(d.Rand, topics[1:2])[0]
	output.TombstonesMs, output.Keys = draws.OneOf[int64](d.Rand, 0, 500, 2000), draws.OneOf(d.Rand, 0, 0, 200)
	if len(topics) > 2 {
		topics[2].Partitions, topics[2].RetentionMs = 1, (3 * time.Second).Milliseconds()
	}
	return topics
}
