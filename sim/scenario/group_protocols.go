package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// groupProtocols sends many requests of all group protocols, so that the audits of the coordinator see rare states.
func groupProtocols() Scenario {
	const session, retention = 600 * time.Millisecond, 1500 * time.Millisecond
	return Scenario{
		Name: "group-protocols", Weight: 7,
		About: "members of all group protocols change their subscriptions, racks and topologies, lose responses and send stale epochs, " +
			"while topics and group configurations change: each step of a coordinator follows its protocol, and a load reproduces its state",
		Plan: func(d *Draw) Plan {
			nodes := three.nodeConfigs(d.Rand)
			resettle := coordinated(d.Rand, nodes)
			sizeMax := OneOf(d.Rand, 2, 3, 100)
			properties := protocolProperties(d.Rand, session, sizeMax)
			partitions := OneOf[int32](d.Rand, 1, 1, 4) // with four, some broker has two coordinators
			adjust := func(set world.Settings) world.Settings {
				i := slices.IndexFunc(set.Properties, func(p config.Property) bool { return p.Name == "offsets.topic.num.partitions" })
				set.Properties[i].Value, set.Tuning.OffsetsRetention = fmt.Sprint(partitions), retention
				return set
			}
			for i := range nodes {
				nodes[i].Own = append(append(nodes[i].Own, properties...), config.Property{Name: "broker.rack", Value: fmt.Sprint("r", i)})
				nodes[i].Settings = adjust(nodes[i].Settings)
			}
			topics := replicated(d.Rand, 1, 3, 2)
			topics[0].Partitions = int32(3 + d.Rand.IntN(4))
			faults := d.swarm("net-delay", "net-lost-replies", "disk-slow", "disk-full")
			fills := slices.Contains(faults.Names(), "disk-full")
			return Plan{
				Nodes: nodes, Topics: topics, Net: lan(d.Rand), Faults: faults, groupSizeMax: sizeMax,
				Resettle: func(draw *rand.Rand) world.Settings { return adjust(resettle(draw)) },
				Clients: func(topics []*workload.Topic) []workload.Actor {
					producer := idempotent(d.Rand, topics)
					producer.Every, producer.ValueBytes = time.Second, 16
					return []workload.Actor{producer}
				},
				Unrecorded: func(topics []*workload.Topic) []workload.Actor {
					return protocolClients(d.Rand, workload.Venue{Topics: topics, Session: session, Timeout: 2 * time.Second})
				},
				// With a tiny key map, the cleaner would copy a thousand records for every three new ones.
				keptBounds: []string{"cleaner.key-slots"},
				Script: func(s *Stage) {
					for s.next(s.between(2*time.Second, 6*time.Second)) {
						switch n := s.Leader(&workload.Topic{Spec: workload.TopicSpec{Name: kafka.OffsetsTopicName}}, s.Rand.Int32N(partitions)); {
						case n == nil:
						case s.Rand.IntN(3) == 0:
							s.disruptSoon(n)
						case fills: // an append fails after the coordinator has changed its state
							n.Disk.Fill(0)
							s.sleepAbout(session)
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
		list = append(list, config.Property{Name: name, Value: fmt.Sprint(OneOf(draw, values...))})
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
	add("offset.metadata.max.bytes", workload.MetadataMax)
	add("offsets.retention.check.interval.ms", 200, 500, 2000)
	add("offsets.commit.timeout.ms", 200, 5000)
	add("message.max.bytes", workload.MessageMax)
	add("share.coordinator.state.topic.num.partitions", 1)
	add("share.coordinator.state.topic.replication.factor", 3)
	return list
}

// protocolClients gives each protocol a crowded group. The other groups are often empty, or change their type.
func protocolClients(draw *rand.Rand, venue workload.Venue) []workload.Actor {
	const mixed = workload.Migrating
	all := []string{"classic", mixed, "consumer", "share", "share-idle", "streams", "spare", "spare"}
	names, salt := []string{"x0", "x1", "x2"}, draw.Uint64()>>1
	venue.Groups = all
	actors := []workload.Actor{workload.RandomAdmin{Venue: venue, Names: names, Every: 20 * time.Millisecond}}
	add := func(n int, p workload.Protocol, groups ...string) {
		venue.Groups = groups
		others := slices.DeleteFunc(slices.Clone(all), func(group string) bool { return p == workload.ProtocolShare && group[:2] != "sh" && group != "spare" })
		actors = append(actors, slices.Repeat([]workload.Actor{
			workload.RandomMember{Venue: venue, Protocol: p, Others: others, Names: names, Salt: salt, Every: 60 * time.Millisecond},
		}, n)...)
	}
	add(3, workload.ProtocolClassic, "classic")
	add(1, workload.ProtocolClassic, "classic", "spare")
	add(3, workload.ProtocolClassic, mixed, mixed, mixed, "classic")
	add(1, workload.ProtocolConsumer, mixed)
	add(4, workload.ProtocolConsumer, "consumer", "consumer", "consumer", "consumer", mixed)
	add(3, workload.ProtocolShare, "share", "share", "share", "share", "share-idle")
	add(4, workload.ProtocolStreams, "streams")
	add(1, workload.ProtocolStreams, workload.ShortLived, workload.ShortLived, "spare")
	return actors
}
