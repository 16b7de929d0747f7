package scenario

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/drill"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// backups takes backups under faults, and restores them. It has no clock faults, because the
// drills compare the time of a restore point with the times of writes.
func backups() Scenario {
	return Scenario{
		Name: "backup", Libraries: true,
		About: "nodes, links and the object store fail while backups are taken and expire: every whole restore point restores, " +
			"with all earlier writes, no gap in a chain of dependent writes, and whole transactions",
		Plan: func(d *Draw) Plan {
			store, retentionMs := drill.NewStore(d.Streams.Stream("store")), OneOf[int64](d.Rand, 1000, 4000, 20_000)
			nodes, interval := three.nodeConfigs(d.Rand), OneOf(d.Rand, "200", "500", "2000")
			for i := range nodes {
				nodes[i].Store = func(n *world.Node, _ *simcore.Fence, clk clock.Clock) object.Store { return store.Client(n.Host, clk) }
				nodes[i].Settings.Tuning.BackupObjectBytes, nodes[i].Settings.Tuning.DeadBytesMin = OneOf(d.Rand, 0, 1<<10, 16<<10), 1
				nodes[i].Own = append(nodes[i].Own,
					config.Property{Name: "moldau.store.url", Value: "s3://simulated"},
					config.Property{Name: "moldau.backup.enable", Value: "true"},
					config.Property{Name: "moldau.backup.interval.ms", Value: interval},
					config.Property{Name: "moldau.backup.retention.ms", Value: fmt.Sprint(retentionMs)},
					config.Property{Name: "transaction.state.log.num.partitions", Value: "1"},
					config.Property{Name: "log.cleaner.backoff.ms", Value: "50"},
					config.Property{Name: "request.timeout.ms", Value: "6000"},
				)
			}
			faults := d.swarm(append(append([]string{"disk-slow", "disk-hang"}, processFaults[:]...), networkFaults[:]...)...)
			if d.Rand.IntN(2) == 0 { // few outages, so that most cuts are whole
				faults = d.swarm("net-delay", "net-spikes", "disk-slow", "kill")
			}
			return Plan{
				Nodes: nodes, Topics: replicated(d.Rand, 1, 3, 2), Net: lan(d.Rand), Faults: faults, Resettle: clusterSettings,
				Clients: func(topics []*workload.Topic) []workload.Actor {
					return []workload.Actor{idempotent(d.Rand, topics), reader(d.Rand, topics)}
				},
				Script: func(s *Stage) { runDrills(s, store, retentionMs) },
			}
		},
	}
}

func runDrills(s *Stage, store *drill.Store, retentionMs int64) {
	ledger := &drill.Ledger{Rand: s.World.Streams().Stream("script/ledger")}
	for _, n := range s.World.Nodes() {
		ledger.Seeds = append(ledger.Seeds, n.Address())
	}
	driller := &drill.Driller{Store: store, Ledger: ledger, Rand: s.World.Streams().Stream("script/drills"), RetentionMs: retentionMs}
	hosts := []*world.Host{s.World.AddHost("u1", ledger.Run), s.World.AddHost("u2", driller.Run)}
	for _, h := range hosts {
		if err := h.Start(); err != nil {
			panic(err)
		}
	}
	store.SetFaulty(s.Rand.IntN(4) > 0)
	for s.next(s.between(2*time.Second, 30*time.Second)) {
		host := OneOf(s.Rand, s.World.Nodes()...).Host
		s.World.Trace("inject", "the object store is down for "+host)
		store.SetDown(host, true)
		s.World.Sleep(s.between(100*time.Millisecond, 4*time.Second), s.Stop)
		store.SetDown(host, false)
	}
	store.SetFaulty(false)
	for _, h := range hosts {
		if err := h.Stop(2 * time.Minute); err != nil {
			s.World.Trace(h.Name, err.Error())
		}
	}
	s.World.Trace("run", fmt.Sprintf("%d restore points were restored correctly", driller.Passed))
	s.Leave(history.Leftover{What: "wrong restore points (see the lane u2)", Count: driller.Failed})
	s.Leave(history.Leftover{What: "objects that were written with different contents", Count: int64(len(store.Bucket.Rewritten()))})
}
