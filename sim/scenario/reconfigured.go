package scenario

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/sim/workload"
)

// reconfigured makes an operator change everything that can be changed under load.
func reconfigured() Scenario {
	return Scenario{
		Name:  "reconfigured",
		About: "an operator changes settings, starts and cancels reassignments, and elects preferred leaders, under load and while nodes fail",
		Plan: func(d *Draw) Plan {
			nodes := five.nodeConfigs(d.Rand)
			check, racks := OneOf(d.Rand, "300", "2000"), d.Rand.IntN(racksMax+1)
			if racks > 0 {
				racked(nodes, racks)
			}
			for i := range nodes {
				nodes[i].Own = append(nodes[i].Own, config.Property{Name: "log.retention.check.interval.ms", Value: check})
			}
			return Plan{
				Nodes: nodes, Topics: replicated(d.Rand, 2, 3, 2), Net: lan(d.Rand),
				Faults: d.swarm("kill", "power", "stop", "pause", "kill-at", "net-delay", "net-partition", "net-isolated", "disk-slow"),
				Clients: func(topics []*workload.Topic) []workload.Actor {
					consumer := workload.Actor(reader(d.Rand, topics))
					if racks > 0 {
						consumer = neighbour(d.Rand, topics, rack(d.Rand.IntN(racks)))
					}
					return []workload.Actor{
						idempotent(d.Rand, topics), plain(d.Rand, topics), consumer,
						workload.Admin{Topics: topics, Every: pace(d.Rand), Timeout: clientTimeout, Configs: true},
					}
				},
				Script: (*Stage).reconfigure,
			}
		},
	}
}

// reconfigure makes a sequence of changes, each to a random topic.
func (s *Stage) reconfigure() {
	operator := workload.NewOperator(s.Env("operator"), operatorWait)
	defer operator.Close()
	for s.next(s.between(300*time.Millisecond, 2*time.Second)) {
		topic := s.Topics[s.Rand.IntN(len(s.Topics))]
		var err error
		switch s.Rand.IntN(5) {
		case 0:
			err = s.updateFeatures(operator)
		case 1:
			err = operator.ElectPreferred(topic)
		default:
			partition, replicas := s.Rand.Int32N(topic.Partitions()), s.anyReplicas(3)
			s.World.Trace("inject", fmt.Sprintf("reconfigured: %s/%d to %v", topic.Spec.Name, partition, replicas))
			err = operator.Reassign(topic, partition, replicas)
			if err == nil && s.Rand.IntN(2) == 0 {
				if err = operator.Reassign(topic, partition, nil); err == nil {
					s.World.Trace("inject", "reconfigured: reassignment canceled")
				}
			}
		}
		if err != nil {
			s.World.Trace("operator", err.Error())
		}
	}
}

// updateFeatures requests a metadata version, or disables a feature that no client uses.
func (s *Stage) updateFeatures(operator *workload.Operator) error {
	if s.Rand.IntN(2) == 0 {
		return operator.UpdateFeatures(s.Rand.IntN(2) == 0)
	}
	feature := OneOf(s.Rand, metaimage.FeatureShareVersion, metaimage.FeatureStreamsVersion)
	err := operator.DisableFeature(feature)
	if err == nil {
		s.expect(feature+" is disabled", func(img *metaimage.Image) bool { return img.Feature(feature) == 0 })
	}
	return err
}

// anyReplicas draws n brokers, the preferred leader first.
func (s *Stage) anyReplicas(n int) (replicas []int32) {
	brokers := slices.Clone(s.World.Nodes())
	s.Rand.Shuffle(len(brokers), func(i, j int) { brokers[i], brokers[j] = brokers[j], brokers[i] })
	for _, b := range brokers[:n] {
		replicas = append(replicas, b.ID)
	}
	return replicas
}
