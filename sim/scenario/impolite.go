package scenario

import (
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// impolite combines clients that send bursts with background work that takes seconds, so roles
// change twice during that work.
func impolite() Scenario {
	return Scenario{
		Name: "impolite",
		About: "producers send bursts of batches; coordinator loading, compaction and snapshots take seconds while faults repeatedly hit the nodes involved: " +
			"no producer is permanently rejected, and no member is removed from its group, without a reason",
		Plan: func(d *Draw) Plan {
			nodes := three.nodeConfigs(d.Rand)
			resettle := coordinated(d.Rand, nodes)
			cleaning(d.Rand, nodes)
			topics := replicated(d.Rand, 3, 3, 2)
			for i := range topics {
				topics[i].Durability, topics[i].AppendTime, topics[i].Transactional = history.DurabilitySync, false, i == 2
			}
			compacted(d.Rand, topics[1:2])
			return Plan{
				Nodes: nodes, Topics: topics, Net: lan(d.Rand), Resettle: resettle, Settle: true,
				Faults: d.swarm("kill", "pause", "kill-at", "net-delay", "net-spikes", "net-lost-replies", "net-reset", "net-partition", "disk-slow"),
				Clients: func(topics []*workload.Topic) (clients []workload.Actor) {
					for i := range 3 {
						p := idempotent(d.Rand, topics[:2])
						p.InFlight, p.Burst, p.KeepsID, p.Expires = 5, 4, i > 0, 0
						clients = append(clients, p)
					}
					for range 2 {
						m := member(d.Rand, "h", topics[:1])
						m.KeepsPlace = true
						clients = append(clients, m)
					}
					t := transformer(d.Rand, topics[:1], topics[2:])
					t.KeepsPlace = true
					return append(clients, t, reader(d.Rand, topics[:1]))
				},
				Script: (*Stage).slowChanges,
			}
		},
	}
}

// slowChanges stalls a node's background work and injects faults into that node and its successor.
func (s *Stage) slowChanges() {
	coordinator := func() *world.Node {
		name := OneOf(s.Rand, kafka.TransactionsTopicName, kafka.OffsetsTopicName)
		return s.Leader(&workload.Topic{Spec: workload.TopicSpec{Name: name}}, 0)
	}
	for s.next(s.between(time.Second, 6*time.Second)) {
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
		s.World.Trace("inject", "impolite: "+files[0]+" hangs, and "+first.Host+" goes")
		if s.Rand.IntN(3) == 0 { // the write of the term or vote fails, and a second candidate appears
			defer first.Disk.Once(simfs.WriteError, func(name string) bool { return strings.Contains(name, "__cluster_metadata") })()
		}
		first.Kill()
		s.World.Sleep(s.between(100*time.Millisecond, 3*time.Second), s.Stop)
		if next := whom(); next != nil && next != first && s.Rand.IntN(2) == 0 {
			s.World.Trace("inject", "impolite: so does "+next.Host)
			next.Kill()
		}
		s.World.Sleep(s.between(0, 2*time.Second), s.Stop)
		for _, do := range release {
			do()
		}
		s.startAll()
	}
}
