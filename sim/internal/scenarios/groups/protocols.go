package groups

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// GroupProtocols sends many requests of all group protocols, so that the audits of the coordinator see rare states.
func GroupProtocols() harness.Scenario {
	const session, retention = 600 * time.Millisecond, 1500 * time.Millisecond
	return harness.Scenario{
		Name: "group-protocols", Weight: 6,
		About: "members of all group protocols change their subscriptions, racks and topologies, lose responses and send stale epochs, " +
			"while topics and group configurations change: each step of a coordinator follows its protocol, and a load reproduces its state",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			resettle := draws.Coordinated(d.Rand, nodes)
			sizeMax := draws.OneOf(d.Rand, 2, 3, 100)
			properties := protocolProperties(d.Rand, session, sizeMax)
			partitions := draws.OneOf[int32](d.Rand, 1, 1, 4) // with four, some broker has two coordinators
			adjust := func(set world.Settings) world.Settings {
				i := slices.IndexFunc(set.Properties, func(p config.Property) bool { return p.Name == "offsets.topic.num.partitions" })
				set.Properties[i].Value, set.Tuning.OffsetsRetention = fmt.Sprint(partitions), retention
				return set
			}
			for i := range nodes {
				nodes[i].Own = append(append(nodes[i].Own, properties...), config.Property{Name: "broker.rack", Value: fmt.Sprint("r", i)})
				nodes[i].Settings = adjust(nodes[i].Settings)
			}
			topics := draws.ReplicatedTopics(d.Rand, 1, 3, 2)
			topics[0].Partitions = int32(3 + d.Rand.IntN(4))
			faults := d.Swarm("net-delay", "net-lost-replies", "disk-slow", "disk-full")
			fills := slices.Contains(faults.Names(), "disk-full")
			return harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.LAN(d.Rand), Faults: faults, GroupSizeMax: sizeMax,
				Resettle: func(draw *rand.Rand) world.Settings { return adjust(resettle(draw)) },
				Clients: func(topics []*actor.Topic) []actor.Actor {
					producer := draws.IdempotentProducer(d.Rand, topics)
					producer.Every, producer.ValueBytes = time.Second, 16
					return []actor.Actor{producer}
				},
				Unrecorded: func(topics []*actor.Topic) []actor.Actor {
					return protocolClients(d.Rand, unrecorded.SharedGroups{Topics: topics, Session: session, Timeout: 2 * time.Second})
				},
				Script: func(s *harness.Stage) {
					for s.Next(s.Between(2*time.Second, 6*time.Second)) {
						switch n := s.Leader(&actor.Topic{Spec: actor.TopicSpec{Name: kafka.OffsetsTopicName}}, s.Rand.Int32N(partitions)); {
						case n == nil:
						case s.Rand.IntN(3) == 0:
							s.DisruptSoon(n)
						case fills: // an append fails after the coordinator has changed its state
							n.Disk.Fill(0)
							s.SleepAbout(session)
							n.Disk.Relieve()
						}
					}
				},
			}
		},
	}
}

// protocolProperties draws short timeouts and small limits for all types of groups.
func protocolProperties(draw *rand.Rand, session time.Duration, sizeMax int) (list []config.Property) {
	add := func(name string, values ...any) {
		list = append(list, config.Property{Name: name, Value: fmt.Sprint(draws.OneOf(draw, values...))})
	}
	for _, prefix := range []string{"group.consumer.", "group.share.", "group.streams."} {
		add(prefix+"session.timeout.ms", session.Milliseconds())
		add(prefix+"min.session.timeout.ms", session.Milliseconds())
		add(prefix+"heartbeat.interval.ms", 300)
		add(prefix+"min.heartbeat.interval.ms", 300)
		add(prefix+"assignment.interval.ms", 0, 150)
		add(prefix+"max.size", 4, 5, 100)
	}
	add("group.min.session.timeout.ms", session.Milliseconds())
	add("group.max.size", sizeMax)
	add("group.initial.rebalance.delay.ms", 0, 100, 150)
	add("group.consumer.migration.policy", "bidirectional", "bidirectional", "bidirectional", "bidirectional", "upgrade", "downgrade", "disabled")
	add("group.streams.initial.rebalance.delay.ms", 0, 100)
	add("group.streams.num.standby.replicas", 0, 1, 1, 2)
	add("group.streams.num.warmup.replicas", 1, 2)
	add("group.streams.acceptable.recovery.lag", 0, 10)
	add("group.streams.min.task.offset.interval.ms", 100)
	add("group.streams.task.offset.interval.ms", 100, 300)
	add("group.streams.rack.aware.assignment.tags", "", "zone", "zone,cell")
	add("offset.metadata.max.bytes", unrecorded.MetadataMax)
	add("offsets.retention.check.interval.ms", 200, 500, 2000)
	add("offsets.commit.timeout.ms", 200, 5000)
	add("log.cleaner.io.max.bytes.per.second", 64<<10) // with a tiny key map, the cleaner copies a thousand records for every three new ones
	add("message.max.bytes", unrecorded.MessageMax)
	add("share.coordinator.state.topic.num.partitions", 1)
	add("share.coordinator.state.topic.replication.factor", 3)
	return list
}

// protocolClients gives each protocol a crowded group. The other groups are often empty, or change their type.
func protocolClients(draw *rand.Rand, venue unrecorded.SharedGroups) []actor.Actor {
	const mixed = unrecorded.Migrating
	all := []string{"classic", mixed, "consumer", "share", "share-idle", "streams", "spare", "spare"}
	names, salt := []string{"x0", "x1", "x2"}, draw.Uint64()>>1
	venue.Groups = all
	actors := []actor.Actor{unrecorded.RandomAdmin{SharedGroups: venue, Names: names, Every: 20 * time.Millisecond}}
	add := func(n int, p unrecorded.Protocol, groups ...string) {
		venue.Groups = groups
		others := slices.DeleteFunc(slices.Clone(all), func(group string) bool { return p == unrecorded.ProtocolShare && group[:2] != "sh" && group != "spare" })
		actors = append(actors, slices.Repeat([]actor.Actor{
			unrecorded.RandomMember{SharedGroups: venue, Protocol: p, Others: others, Names: names, Salt: salt, Every: 60 * time.Millisecond},
		}, n)...)
	}
	add(3, unrecorded.ProtocolClassic, "classic")
	add(1, unrecorded.ProtocolClassic, "classic", "spare")
	add(3, unrecorded.ProtocolClassic, mixed, mixed, mixed, "classic")
	add(1, unrecorded.ProtocolConsumer, mixed)
	add(4, unrecorded.ProtocolConsumer, "consumer", "consumer", "consumer", "consumer", mixed)
	add(3, unrecorded.ProtocolShare, "share", "share", "share", "share", "share-idle")
	add(4, unrecorded.ProtocolStreams, "streams")
	add(1, unrecorded.ProtocolStreams, unrecorded.ShortLived, unrecorded.ShortLived, "spare")
	return actors
}
