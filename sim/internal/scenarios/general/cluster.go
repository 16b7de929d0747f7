package general

import (
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
)

// Cluster runs three combined nodes with process, network and clock faults.
func Cluster() harness.Scenario {
	return harness.Scenario{
		Name:   "cluster",
		Weight: 6,
		About:  "three nodes, each a broker and a controller, with three replicas, random settings, and process, network and clock faults",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.ThreeNodes.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 1+d.Rand.IntN(2), 3, draws.OneOf(d.Rand, 2, 2, 1)),
				Net: draws.LAN(d.Rand), Faults: d.Swarm(draws.ClusterFaults...), Resettle: draws.ClusterSettings,
				Clients: draws.Clients(d.Rand, draws.ClusterClients),
			}
		},
	}
}
