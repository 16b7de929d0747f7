package scenario

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/workload"
)

// queues uses all features of share groups. Most runs have no faults, so that clients can predict each
// response and its time.
func queues() Scenario {
	return Scenario{
		Name: "queues", Weight: 3,
		About: "share groups use dead letters, delays, backoffs, renewals, transactions, deleted records and all offset resets: " +
			"each response matches a model of KIP-932, and none is early or late",
		Plan: func(d *Draw) Plan {
			nodes, strict := three.nodeConfigs(d.Rand), d.Rand.IntN(4) > 0
			resettle, partitions := coordinated(d.Rand, nodes), fmt.Sprint(1+d.Rand.IntN(3))
			queuer := workload.Queuer{Strict: strict, For: d.Duration, Timeout: clientTimeout}
			for i := range nodes {
				queuer.Nodes = append(queuer.Nodes, nodes[i].ID)
				for _, p := range [][2]string{
					{"share.coordinator.state.topic.num.partitions", partitions}, {"share.coordinator.state.topic.replication.factor", "3"},
					{"group.share.min.record.lock.duration.ms", "1000"}, {"group.share.assignment.interval.ms", "0"}, {"request.timeout.ms", "4000"},
				} {
					nodes[i].Own = append(nodes[i].Own, config.Property{Name: p[0], Value: p[1]})
				}
			}
			plan := Plan{
				Nodes: nodes, Topics: replicated(d.Rand, 1, 3, 2), Net: lan(d.Rand), Resettle: resettle, FullSize: strict,
				Clients: func(topics []*workload.Topic) []workload.Actor {
					producer := idempotent(d.Rand, topics)
					producer.Every, producer.ValueBytes = time.Second, 16
					return []workload.Actor{producer}
				},
				Unrecorded: func(topics []*workload.Topic) []workload.Actor {
					fumbler := workload.Fumbler{ID: "fumbled", Topics: topics, Timeout: clientTimeout}
					return []workload.Actor{queuer, queuer, queuer, queuer, fumbler, fumbler, workload.StateWriter{Topics: topics, Timeout: clientTimeout}}
				},
			}
			plan.Topics[0].Transactional = true
			if !strict {
				plan.Faults, plan.Script = d.swarm(clusterFaults...), (*Stage).disruptShares
			}
			return plan
		},
	}
}
