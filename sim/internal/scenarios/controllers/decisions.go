package controllers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/ctlmodel"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	modelEvery = 500 * time.Millisecond // between the clusters of controller-decisions
	modelSteps = 300                    // of each cluster
)

// ControllerDecisions runs package ctlmodel. The run's only node takes no part in that.
func ControllerDecisions() harness.Scenario {
	return harness.Scenario{
		Name: "controller-decisions", Weight: 3,
		About: "simulated brokers and admin clients send thousands of valid, stale and invalid requests to two controller state machines that change roles: " +
			"each response and each change of the metadata matches a model",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.Shape{Nodes: 1, Voters: 1}.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 1, 1, 1), Script: runModels, ModelOnly: true,
				Clients: draws.Clients(d.Rand, draws.SlowWriter),
			}
		},
	}
}

func runModels(s *harness.Stage) {
	for s.Next(modelEvery) {
		seed := s.Rand.Uint64()
		if err := ctlmodel.Run(seed, modelSteps); err != nil {
			lines := strings.Split(err.Error(), "\n")
			for _, line := range lines {
				s.World.Trace("model", line)
			}
			s.Leave(history.Leftover{What: fmt.Sprintf("wrong decisions of the controller with the model's seed %d: %s", seed, lines[0]), Count: 1})
			return
		}
	}
}

// QuorumChanges changes the voters between failovers.
func QuorumChanges() harness.Scenario {
	return harness.Scenario{
		Name: "quorum-changes",
		About: "an operator removes and adds voters while the active controller fails, and a client sends arbitrary fetches and descriptions to all controllers: " +
			"each response matches the log and the voters",
		Plan: func(d *harness.Draw) harness.Plan {
			probe := operations.QuorumProbe{MetadataReader: draws.MetadataReader(draws.ThreeNodes.Voters)}
			probe.Every = 20 * time.Millisecond
			return harness.Plan{
				Nodes: draws.ThreeNodes.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 1, 3, 2), Net: draws.LAN(d.Rand),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					admin := workload.Admin{Topics: topics, Every: 100 * time.Millisecond, Timeout: draws.ClientTimeout, Configs: true}
					return append(draws.SlowWriter(d.Rand, topics), admin, draws.MetadataReader(draws.ThreeNodes.Voters))
				},
				Unrecorded: func([]*actor.Topic) []actor.Actor { return []actor.Actor{probe} },
				Script:     func(s *harness.Stage) { changeVoters(s, probe.Controllers) },
			}
		},
	}
}

func changeVoters(s *harness.Stage, controllers []operations.Controller) {
	env := s.Env("voters")
	env.Stop = nil // the last round restores all voters, because one node may stay offline after the heal
	v := operations.NewVoterChanger(env, controllers)
	defer v.Close()
	for s.Next(s.Between(100*time.Millisecond, time.Second)) {
		nodes, active := slices.Clone(s.World.Nodes()), s.Controller()
		s.Rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		switch s.Rand.IntN(6) {
		case 0, 1:
			s.DisruptSoon(active)
		case 2:
			removeNeededVoter(s, v, without(nodes, active))
		default:
			for _, n := range nodes[:1+s.Rand.IntN(len(nodes))] {
				v.Remove(n.ID)
				v.Misuse(draws.OneOf(s.Rand, nodes...).ID)
			}
			if s.Rand.IntN(3) == 0 {
				s.RestartOne(nodes)
			}
			for _, n := range nodes {
				v.Add(n.ID)
			}
		}
	}
}

// removeNeededVoter isolates one standby controller, and tries to remove the other.
func removeNeededVoter(s *harness.Stage, v *operations.VoterChanger, standbys []*world.Node) {
	s.World.Fabric.Isolate(standbys[0].Host)
	defer s.World.Fabric.Rejoin(standbys[0].Host)
	if s.World.Sleep(time.Second, s.Stop) {
		v.RemoveNeeded(standbys[1].ID)
	}
}
