package controllers

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
)

// VoterWiped permanently destroys the disk of one voter at a time.
func VoterWiped() harness.Scenario {
	return harness.Scenario{
		Name:  "voter-wiped",
		About: "a voter's disk is replaced with an empty one, sometimes while another voter is offline: it cannot vote until an operator re-adds it, and no metadata is lost",
		Plan: func(d *harness.Draw) harness.Plan {
			topics := draws.ReplicatedTopics(d.Rand, 1, 3, 2)
			topics[0].Durability = history.DurabilitySync // with "os", a kill and a lost disk would affect two replicas
			return harness.Plan{
				Nodes: draws.ThreeNodes.NodeConfigs(d.Rand), Topics: topics, Net: draws.LAN(d.Rand), Faults: d.Swarm("net-delay", "disk-slow"),
				CopiesLostMax: 1,
				Clients:       draws.Clients(d.Rand, draws.ClusterClients, draws.MetadataReader(draws.ThreeNodes.Voters)),
				Script:        wipeVoters,
			}
		},
	}
}

// wipeVoters wipes one voter at a time, each after all replicas are in sync again.
func wipeVoters(s *harness.Stage) {
	operator := operations.NewOperator(s.Env("voters"), harness.OperatorWait)
	defer operator.Close()
	s.Repeat(func() {
		s.Retry(func() error { return allInSync(s, operator) })
		nodes := s.World.Nodes()
		i := s.Rand.IntN(len(nodes))
		wiped, other, behind := nodes[i], nodes[(i+1)%len(nodes)], nodes[(i+2)%len(nodes)]
		s.World.Trace("inject", "voter-wiped: "+wiped.Host)
		release := s.Keep(nodes)
		defer release()
		away := s.Rand.IntN(2) == 0
		if away { // the others continue without the third voter, which misses their updates
			s.World.Fabric.Isolate(behind.Host)
			s.SleepAbout(harness.SceneFirst)
		}
		wiped.PowerLoss()
		s.Wipe(wiped)
		if away { // only one of three votes is left, and the wiped node must not vote
			other.Kill()
			s.World.Fabric.Rejoin(behind.Host)
		}
		if err := wiped.Start(); err != nil {
			s.World.Trace("inject", err.Error())
		}
		s.World.Sleep(s.Between(time.Second, 4*time.Second), s.Stop)
		if away {
			s.Start(other)
		}
		s.World.Await(wiped.Ready(), harness.RestartWait)
		s.Retry(func() error {
			directory, err := harness.DirectoryID(wiped, wiped.LogDirs()[0]) // the metadata directory
			if err != nil {
				return err
			}
			return operator.ReplaceVoter(wiped.ID, directory)
		})
	})
}

// allInSync returns an error if any partition has an out-of-sync replica.
func allInSync(s *harness.Stage, operator *operations.Operator) error {
	for _, t := range s.Topics {
		for partition := range t.Partitions() {
			if replicas, inSync := operator.Replicas(t, partition); len(replicas) == 0 || len(inSync) < len(replicas) {
				return fmt.Errorf("the ISR of %s/%d is %v", t.Spec.Name, partition, inSync)
			}
		}
	}
	return nil
}
