package general

import (
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// BurstsDuringFailover combines clients that send bursts with background work that takes seconds, so roles
// change twice during that work.
func BurstsDuringFailover() harness.Scenario {
	return harness.Scenario{
		Name: "bursts-during-failover",
		About: "producers send bursts of batches; coordinator loading, compaction and snapshots take seconds while faults repeatedly hit the nodes involved: " +
			"no producer is permanently rejected, and no member is removed from its group, without a reason",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			resettle := draws.Coordinated(d.Rand, nodes)
			draws.Cleaning(d.Rand, nodes)
			topics := draws.ReplicatedTopics(d.Rand, 3, 3, 2)
			for i := range topics {
				topics[i].Durability, topics[i].AppendTime, topics[i].Transactional = history.DurabilitySync, false, i == 2
			}
			draws.Compacted(d.Rand, topics[1:2])
			return harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.LAN(d.Rand), Resettle: resettle, Settle: true,
				Faults: d.Swarm("kill", "pause", "kill-at", "net-delay", "net-spikes", "net-lost-replies", "net-reset", "net-partition", "disk-slow"),
				Clients: func(topics []*actor.Topic) (clients []actor.Actor) {
					for i := range 3 {
						p := draws.IdempotentProducer(d.Rand, topics[:2])
						p.InFlight, p.Burst, p.KeepsID, p.Expires = 5, 4, i > 0, 0
						clients = append(clients, p)
					}
					for range 2 {
						m := draws.Member(d.Rand, "h", topics[:1])
						m.KeepsPlace = true
						clients = append(clients, m)
					}
					t := draws.Transformer(d.Rand, topics[:1], topics[2:])
					t.KeepsPlace = true
					return append(clients, t, draws.Consumer(d.Rand, topics[:1]))
				},
				Script: slowChanges,
			}
		},
	}
}

// slowChanges stalls a node's background work and injects faults into that node and its successor.
func slowChanges(s *harness.Stage) {
	coordinator := func() *world.Node {
		name := draws.OneOf(s.Rand, kafka.TransactionsTopicName, kafka.OffsetsTopicName)
		return s.Leader(&actor.Topic{Spec: actor.TopicSpec{Name: name}}, 0)
	}
	for s.Next(s.Between(time.Second, 6*time.Second)) {
		whom, files := coordinator, []string{"/__transaction_state-", "/__consumer_offsets-"}
		switch s.Rand.IntN(4) {
		case 0:
			files = []string{".cleaned", ".swap", "moldau.marks"}
		case 1:
			whom, files = s.Controller, []string{"/__cluster_metadata-"}
		}
		first := whom()
		if first == nil {
			continue
		}
		var release []func()
		for _, n := range s.World.Nodes() {
			if n != first || s.Rand.IntN(2) == 0 {
				release = append(release, n.Disk.Hang(func(name string) bool {
					return slices.ContainsFunc(files, func(part string) bool { return strings.Contains(name, part) })
				}))
			}
		}
		s.World.Trace("inject", "bursts-during-failover: "+files[0]+" hangs, and "+first.Host+" goes")
		if s.Rand.IntN(3) == 0 { // the write of the term or vote fails, and a second candidate appears
			defer first.Disk.Once(simfs.WriteError, func(name string) bool { return strings.Contains(name, "__cluster_metadata") })()
		}
		first.Kill()
		s.World.Sleep(s.Between(100*time.Millisecond, 3*time.Second), s.Stop)
		if next := whom(); next != nil && next != first && s.Rand.IntN(2) == 0 {
			s.World.Trace("inject", "bursts-during-failover: so does "+next.Host)
			next.Kill()
		}
		s.World.Sleep(s.Between(0, 2*time.Second), s.Stop)
		for _, do := range release {
			do()
		}
		s.StartAll()
	}
}
