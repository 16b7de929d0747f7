package groups

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
)

// Queues uses all features of share groups. Most runs have no faults, so that clients can predict each
// response and its time.
func Queues() harness.Scenario {
	return harness.Scenario{
		Name: "queues", Weight: 8,
		About: "share groups use dead letters, delays, backoffs, renewals, transactions, deleted records and all offset resets: " +
			"each response matches a model of KIP-932, and none is early or late",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes, strict := draws.ThreeNodes.NodeConfigs(d.Rand), d.Rand.IntN(4) > 0
			resettle, partitions := draws.Coordinated(d.Rand, nodes), fmt.Sprint(1+d.Rand.IntN(3))
			queuer := unrecorded.Queuer{Strict: strict, For: d.Duration, Timeout: draws.ClientTimeout}
			for i := range nodes {
				queuer.Nodes = append(queuer.Nodes, nodes[i].ID)
				for _, p := range [][2]string{
					{"share.coordinator.state.topic.num.partitions", partitions}, {"share.coordinator.state.topic.replication.factor", "3"},
					{"group.share.min.record.lock.duration.ms", "1000"}, {"group.share.assignment.interval.ms", "0"}, {"request.timeout.ms", "4000"},
				} {
					nodes[i].Own = append(nodes[i].Own, config.Property{Name: p[0], Value: p[1]})
				}
			}
			plan := harness.Plan{
				Nodes: nodes, Topics: draws.ReplicatedTopics(d.Rand, 1, 3, 2), Net: draws.LAN(d.Rand), Resettle: resettle, FullSize: strict,
				Clients: func(topics []*actor.Topic) []actor.Actor {
					producer := draws.IdempotentProducer(d.Rand, topics)
					producer.Every, producer.ValueBytes = time.Second, 16
					return []actor.Actor{producer}
				},
				Unrecorded: func(topics []*actor.Topic) []actor.Actor {
					fumbler := unrecorded.RandomTxnClient{ID: "fumbled", Topics: topics, Timeout: draws.ClientTimeout}
					return []actor.Actor{queuer, queuer, queuer, queuer, fumbler, fumbler, unrecorded.StateWriter{Topics: topics, Timeout: draws.ClientTimeout}}
				},
			}
			plan.Topics[0].Transactional = true
			if !strict {
				plan.Faults, plan.Script = d.Swarm(draws.ClusterFaults...), disruptShares
			}
			return plan
		},
	}
}
