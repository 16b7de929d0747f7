package scenario

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/workload"
)

// together combines transactions, compaction and groups under failovers, because bugs hide in their
// combinations.
func together() Scenario {
	return Scenario{
		Name:   "together",
		Weight: 28,
		About: "transactions with offsets, idempotent producers and read_committed consumers share compacted topics whose tombstones and markers expire, " +
			"while the coordinators' logs are compacted too, and leaders and coordinators fail",
		Plan: func(d *Draw) Plan {
			nodes := OneOf(d.Rand, three, spare).nodeConfigs(d.Rand)
			resettle := probed(d.Rand, nodes)
			cleaning(d.Rand, nodes)
			expire := OneOf(d.Rand, "0", "1500", "86400000") // for the coordinators' logs
			timeout := OneOf(d.Rand, "2000", "6000")         // with the first, a held marker arrives after its retry
			for i := range nodes {
				nodes[i].Own = append(nodes[i].Own,
					config.Property{Name: "leader.imbalance.check.interval.seconds", Value: "1"},
					config.Property{Name: "request.timeout.ms", Value: timeout},
					config.Property{Name: "log.cleaner.delete.retention.ms", Value: expire},
					config.Property{Name: "log.cleaner.min.cleanable.ratio", Value: "0.1"},
					config.Property{Name: "log.retention.check.interval.ms", Value: "1000"},
				)
			}
			faults := d.swarm(clusterFaults...)
			if d.Rand.IntN(2) == 0 { // only the script and aimed faults cause failovers, so that clients get more work done
				faults.Faults = d.swarm("net-delay", "net-lost-replies", "disk-slow").With(named("net-resets")...).Faults
			}
			endings := make(chan workload.Ending)
			return Plan{
				Nodes: nodes, Topics: togetherTopics(d), Net: lan(d.Rand), Faults: faults, Resettle: resettle, Evicts: len(nodes) == spare.nodes,
				Clients: func(topics []*workload.Topic) []workload.Actor {
					sharing := idempotent(d.Rand, topics[1:])
					sharing.ValueBytes = min(sharing.ValueBytes, 256)
					return append([]workload.Actor{sharing}, append(transactionClients(d.Rand, topics, endings), member(d.Rand, "plain", topics[:1]))...)
				},
				Unrecorded: func(topics []*workload.Topic) []workload.Actor { return probingClients(d.Rand, topics[1:]) },
				Script: func(s *Stage) {
					if len(s.World.Nodes()) == spare.nodes {
						defer s.spawn("move", (*Stage).replaceReplicas)()
					}
					s.disruptEndings(endings)
				},
			}
		},
	}
}

// spare has one broker more than a partition has replicas.
var spare = shape{nodes: 4, voters: 3}

// replaceReplicas reassigns one partition after another, including those of the coordinators. Each new
// replica derives its state from a log that the cleaner has changed.
func (s *Stage) replaceReplicas() {
	operator := workload.NewOperator(s.Env("move"), clientTimeout)
	defer operator.Close()
	topics := slices.Clone(s.Topics[1:])
	for _, name := range []string{kafka.OffsetsTopicName, kafka.TransactionsTopicName} {
		topics = append(topics, s.Topics[1], &workload.Topic{Spec: workload.TopicSpec{Name: name}})
	}
	for s.next(s.between(500*time.Millisecond, 3*time.Second)) {
		topic := OneOf(s.Rand, topics...)
		partition, replicas := s.Rand.Int32N(max(1, topic.Partitions())), s.anyReplicas(spare.nodes-1)
		s.World.Trace("inject", fmt.Sprintf("together: %s/%d moves to %v", topic.Spec.Name, partition, replicas))
		if err := operator.Reassign(topic, partition, replicas); err != nil {
			s.World.Trace("operator", err.Error())
		}
	}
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
