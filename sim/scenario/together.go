package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/workload"
)

// together combines transactions, compaction and groups under failovers, because bugs hide in their
// combinations.
func together() Scenario {
	return Scenario{
		Name:   "together",
		Weight: 20,
		About: "transactions with offsets, idempotent producers and read_committed consumers share compacted topics whose tombstones and markers expire, " +
			"while the coordinators' logs are compacted too, and leaders and coordinators fail",
		Plan: func(d *Draw) Plan {
			g := newGenerator(d, OneOf(d.Rand, three, spare))
			g.Topics, g.Resettle, g.Evicts = togetherTopics(d), probed(d.Rand, g.Nodes), len(g.Nodes) == spare.nodes
			g.cleanAll()
			g.set("leader.imbalance.check.interval.seconds", 1)
			g.set("request.timeout.ms", OneOf(d.Rand, 2000, 6000)) // with the first, a held marker arrives after its retry
			g.set(retentionCheck, 1000)
			g.fewFaults("net-resets")
			g.addClients(func(draw *rand.Rand, topics []*workload.Topic) []workload.Actor {
				sharing := idempotent(draw, topics[1:])
				sharing.ValueBytes = min(sharing.ValueBytes, 256)
				return []workload.Actor{sharing, member(draw, "plain", topics[:1])}
			})
			g.transact()
			if g.Evicts {
				g.addScript("move", func(s *Stage) {
					s.replaceReplicas(slices.Concat(s.Topics[1:], s.Topics[1:2], s.Topics[1:2]), kafka.OffsetsTopicName, kafka.TransactionsTopicName)
				})
			}
			return g.Plan
		},
	}
}

// cleanAll makes the nodes compact continuously, also the logs of the coordinators.
func (g *generator) cleanAll() {
	cleaning(g.Rand, g.Nodes)
	g.set("log.cleaner.delete.retention.ms", OneOf(g.Rand, 0, 1500, 86400000))
	g.set("log.cleaner.min.cleanable.ratio", 0.1)
}

// spare has one broker more than a partition has replicas.
var spare = shape{nodes: 4, voters: 3}

// replaceReplicas reassigns one partition after another, including those of the coordinators. Each new
// replica derives its state from a log that the cleaner has changed. It counts the accepted requests.
func (s *Stage) replaceReplicas(topics []*workload.Topic, internal ...string) (accepted int) {
	operator := workload.NewOperator(s.Env("move"), clientTimeout)
	defer operator.Close()
	for _, name := range internal {
		topics = append(slices.Clip(topics), &workload.Topic{Spec: workload.TopicSpec{Name: name}})
	}
	for s.next(s.between(500*time.Millisecond, 3*time.Second)) {
		topic := OneOf(s.Rand, topics...)
		partition, replicas := s.Rand.Int32N(max(1, topic.Partitions())), s.anyReplicas(spare.nodes-1)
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
func togetherTopics(d *Draw) []workload.TopicSpec {
	topics := replicated(d.Rand, 2+d.Rand.IntN(2), 3, 2)
	for i := range topics {
		t := &topics[i]
		t.Transactional, t.Durability, t.AppendTime, t.Partitions = i > 0, history.DurabilitySync, false, min(t.Partitions, 2)
	}
	output := &compacted(d.Rand, topics[1:2])[0]
	output.TombstonesMs, output.Keys = OneOf[int64](d.Rand, 0, 500, 2000), OneOf(d.Rand, 0, 0, 200)
	if len(topics) > 2 {
		topics[2].Partitions, topics[2].RetentionMs = 1, (3 * time.Second).Milliseconds()
	}
	return topics
}
