package general

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// ReconfigureAndReassign makes an operator change everything that can be changed under load.
func ReconfigureAndReassign() harness.Scenario {
	return harness.Scenario{
		Name:  "reconfigure-and-reassign",
		About: "an operator changes settings, starts and cancels reassignments, and elects preferred leaders, under load and while nodes fail",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.FiveNodes.NodeConfigs(d.Rand)
			check, racks := draws.OneOf(d.Rand, "300", "2000"), d.Rand.IntN(racksMax+1)
			if racks > 0 {
				draws.Racked(nodes, racks)
			}
			draws.Configure(nodes, "log.retention.check.interval.ms", check)
			return harness.Plan{
				Nodes: nodes, Topics: draws.ReplicatedTopics(d.Rand, 2, 3, 2), Net: draws.LAN(d.Rand),
				Faults: d.Swarm("kill", "power", "stop", "pause", "kill-at", "net-delay", "net-partition", "net-isolated", "disk-slow"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					consumer := actor.Actor(draws.Consumer(d.Rand, topics))
					if racks > 0 {
						consumer = draws.Neighbour(d.Rand, topics, draws.Rack(d.Rand.IntN(racks)))
					}
					return []actor.Actor{
						draws.IdempotentProducer(d.Rand, topics), draws.PlainProducer(d.Rand, topics), consumer,
						workload.Admin{Topics: topics, Every: draws.Pace(d.Rand), Timeout: draws.ClientTimeout, Configs: true},
					}
				},
				Script: reconfigure,
			}
		},
	}
}

// reconfigure makes a sequence of changes, each to a random topic.
func reconfigure(s *harness.Stage) {
	operator := operations.NewOperator(s.Env("operator"), harness.OperatorWait)
	defer operator.Close()
	for s.Next(s.Between(300*time.Millisecond, 2*time.Second)) {
		topic := s.Topics[s.Rand.IntN(len(s.Topics))]
		var err error
		switch s.Rand.IntN(5) {
		case 0:
			err = updateFeatures(s, operator)
		case 1:
			err = operator.ElectPreferred(topic)
		default:
			partition, replicas := s.Rand.Int32N(topic.Partitions()), s.AnyReplicas(3)
			s.World.Trace("inject", fmt.Sprintf("reconfigure-and-reassign: %s/%d to %v", topic.Spec.Name, partition, replicas))
			err = operator.Reassign(topic, partition, replicas)
			if err == nil && s.Rand.IntN(2) == 0 {
				if err = operator.Reassign(topic, partition, nil); err == nil {
					s.World.Trace("inject", "reconfigure-and-reassign: reassignment canceled")
				}
			}
		}
		if err != nil {
			s.World.Trace("operator", err.Error())
		}
	}
}

// updateFeatures requests a metadata version, or disables a feature that no client uses.
func updateFeatures(s *harness.Stage, operator *operations.Operator) error {
	if s.Rand.IntN(2) == 0 {
		return operator.UpdateFeatures(s.Rand.IntN(2) == 0)
	}
	feature := draws.OneOf(s.Rand, metaimage.FeatureShareVersion, metaimage.FeatureStreamsVersion)
	err := operator.DisableFeature(feature)
	if err == nil {
		s.Expect(feature+" is disabled", func(img *metaimage.Image) bool { return img.Feature(feature) == 0 })
	}
	return err
}
