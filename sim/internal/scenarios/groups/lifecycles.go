package groups

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/producers"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/internal/world"
)

// GroupLifecycles runs groups of all types from their creation to their expiry. It is the only scenario
// in which offsets expire, so the checkers of the history need no excuse for a missing offset.
func GroupLifecycles() harness.Scenario {
	return harness.Scenario{
		Name: "group-lifecycles", Weight: 6,
		About: "static and dynamic members of all protocols share a few group IDs, offsets expire within seconds, and an admin client deletes groups, offsets and a topic, " +
			"while coordinators move: each removal has a cause, each response is true, and unused groups expire",
		Plan: func(d *harness.Draw) harness.Plan {
			rules := &truth.GroupRules{Retention: draws.OneOf(d.Rand, time.Second, 2*time.Second), Session: 2 * time.Second, Transient: "transient"}
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			resettle := draws.Coordinated(d.Rand, nodes)
			if d.Rand.IntN(2) == 0 {
				draws.Cleaning(d.Rand, nodes)
			}
			properties := lifecycleProperties(d.Rand, rules.Session)
			for i := range nodes {
				nodes[i].Own, nodes[i].Settings.Tuning.OffsetsRetention = append(nodes[i].Own, properties...), rules.Retention
			}
			topics := draws.ReplicatedTopics(d.Rand, 2, 3, 2)
			topics[0].Partitions, topics[1].Partitions = 2, 2
			faults := d.Swarm(draws.ClusterFaults...)
			if d.Rand.IntN(3) > 0 { // only the script and aimed faults cause failovers, so that groups become stable
				faults.Faults = d.Swarm("net-delay", "net-lost-replies", "disk-slow").With(draws.Faults("net-resets")...).Faults
			}
			return producers.WithIdleLoads(d, harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.LAN(d.Rand), Faults: faults, Settle: true, Groups: rules,
				Resettle: func(draw *rand.Rand) world.Settings {
					set := resettle(draw)
					set.Tuning.OffsetsRetention = rules.Retention
					return set
				},
				Clients: func(topics []*actor.Topic) []actor.Actor {
					producer := draws.IdempotentProducer(d.Rand, topics)
					producer.Every, producer.ValueBytes = time.Second, 16
					return []actor.Actor{producer}
				},
				Unrecorded: func(topics []*actor.Topic) []actor.Actor { return lifecycleClients(d.Rand, rules, topics) },
				Script: func(s *harness.Stage) {
					for s.Next(s.Between(2*time.Second, 8*time.Second)) {
						if n := s.Leader(&actor.Topic{Spec: actor.TopicSpec{Name: kafka.OffsetsTopicName}}, 0); n != nil {
							s.DisruptSoon(n)
						}
					}
				},
			})
		},
	}
}

// lifecycleProperties gives all types of groups the same session timeout.
func lifecycleProperties(draw *rand.Rand, session time.Duration) (list []config.Property) {
	add := func(name, value string) { list = append(list, config.Property{Name: name, Value: value}) }
	ms := fmt.Sprint(session.Milliseconds())
	for _, prefix := range []string{"group.consumer.", "group.share.", "group.streams."} {
		add(prefix+"session.timeout.ms", ms)
		add(prefix+"min.session.timeout.ms", ms)
		add(prefix+"heartbeat.interval.ms", "500")
		add(prefix+"min.heartbeat.interval.ms", "500")
		add(prefix+"assignment.interval.ms", draws.OneOf(draw, "0", "500"))
	}
	add("group.min.session.timeout.ms", ms)
	add("group.streams.initial.rebalance.delay.ms", draws.OneOf(draw, "0", "500"))
	add("offsets.retention.check.interval.ms", draws.OneOf(draw, "200", "500"))
	add("offsets.topic.compression.codec", draws.OneOf(draw, "0", "0", "2"))
	add("share.coordinator.state.topic.num.partitions", "1")
	add("share.coordinator.state.topic.replication.factor", "3")
	add("leader.imbalance.check.interval.seconds", "1")
	add("request.timeout.ms", "4000")
	return list
}

// lifecycleClients draws the clients of group-lifecycles. There are about as many groups as members, so
// groups are often empty. Each run uses a subset of the protocols.
func lifecycleClients(draw *rand.Rand, rules *truth.GroupRules, topics []*actor.Topic) []actor.Actor {
	venue := unrecorded.SharedGroups{
		Groups: []string{"a", "b", "c", "d", "e", "f"}[:2+draw.IntN(5)], Topics: topics, Transient: rules.Transient,
		Session: rules.Session, Retention: rules.Retention, Timeout: draws.ClientTimeout,
	}
	protocols := []unrecorded.Protocol{unrecorded.ProtocolClassic}
	for _, p := range []unrecorded.Protocol{unrecorded.ProtocolClassic, unrecorded.ProtocolConnect, unrecorded.ProtocolConsumer, unrecorded.ProtocolConsumer, unrecorded.ProtocolShare, unrecorded.ProtocolStreams} {
		if draw.IntN(2) == 0 {
			protocols = append(protocols, p)
		}
	}
	actors := []actor.Actor{unrecorded.Committer{SharedGroups: venue}, unrecorded.GroupAdmin{SharedGroups: venue, Every: draws.OneOf(draw, 50*time.Millisecond, 200*time.Millisecond)}}
	for i := range 7 {
		actors = append(actors, unrecorded.ChurningMember{SharedGroups: venue, Protocols: protocols, Static: i%2 == 1})
	}
	return actors
}
