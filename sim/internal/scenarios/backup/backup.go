package backup

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/drill"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// Backups takes backups under faults, and restores them.
func Backups() harness.Scenario {
	return harness.Scenario{
		Name: "backup", Libraries: true,
		About: "nodes, links and the object store fail while backups are taken and expire: every whole restore point restores, " +
			"with all earlier writes, no gap in a chain of dependent writes, and whole transactions",
		Plan: harness.Preset(func(g *harness.Generator) {
			g.Topics = draws.ReplicatedTopics(g.Rand, 1, 3, 2)
			if g.Rand.IntN(2) == 0 { // few outages, so that most cuts are whole
				g.Faults = g.Swarm("net-delay", "net-spikes", "disk-slow", "kill")
			}
			g.Set("log.cleaner.backoff.ms", 50)
			g.Set("request.timeout.ms", 6000)
			d := BackUp(g)
			for i := range g.Nodes {
				g.Nodes[i].Store = func(n *world.Node, _ *simcore.Fence, clk clock.Clock) object.Store {
					return d.Store.Client(n.Host, clk)
				}
			}
			g.AddClients(draws.WriterAndReader)
			g.Script = func(s *harness.Stage) {
				defer StartDrills(s, d)()
				defer s.Spawn("skew", skewHolds)()
				disruptBackups(s, d.Store)
			}
		}),
	}
}

// BackUp enables backups, and returns the driller that checks them. The caller gives the nodes a store.
func BackUp(g *harness.Generator) *drill.Driller {
	d := &drill.Driller{
		Store: drill.NewStore(g.Streams.Stream("store")), Ledger: &drill.Ledger{Rand: g.Streams.Stream("ledger")},
		Rand: g.Streams.Stream("drills"), RetentionMs: draws.OneOf[int64](g.Rand, 1000, 4000, 20_000),
	}
	for i := range g.Nodes {
		tuning := &g.Nodes[i].Settings.Tuning
		tuning.BackupObjectBytes, tuning.DeadBytesMin = draws.OneOf(g.Rand, 0, 1<<10, 16<<10), 1
	}
	g.Set("moldau.store.url", "s3://simulated")
	g.Set("moldau.backup.enable", true)
	g.Set("moldau.backup.interval.ms", draws.OneOf(g.Rand, 200, 500, 2000))
	g.Set("moldau.backup.retention.ms", d.RetentionMs)
	g.Set("transaction.state.log.num.partitions", 1)
	g.Driller = d
	return d
}

// StartDrills starts a driller and its ledger. The returned function stops them and reports their results.
func StartDrills(s *harness.Stage, d *drill.Driller) (finish func()) {
	d.Ledger.Seeds = harness.Seeds(s)
	_, tuning := s.World.Nodes()[0].InForce()
	d.ProducerEpochLast = tuning.ProducerEpochLast
	hosts := []*world.Host{s.World.AddHost("ledger", d.Ledger.Run), s.World.AddHost("drills", d.Run)}
	harness.StartHosts(hosts...)
	return func() {
		harness.StopHosts(s, harness.DrillEndMax, hosts...)
		s.World.Trace("run", fmt.Sprintf("%d restore points were restored correctly", d.Passed))
		s.Leave(history.Leftover{What: "wrong restore points (see the lane drills)", Count: d.Failed})
		s.Leave(history.Leftover{What: "objects that were written with different contents", Count: int64(len(d.Store.Bucket.Rewritten()))})
	}
}

// skewHolds delays the messages from one node to another, so that the holds of a cut begin at different times.
func skewHolds(s *harness.Stage) {
	for s.Next(s.Between(harness.WithinSession, harness.AWhile)) {
		nodes := s.World.Nodes()
		order := s.Rand.Perm(len(nodes))
		delay := s.Between(harness.FewMessages, harness.LongDelay)
		undo := s.Link(nodes[order[0]], nodes[order[1]], func(l *simnet.Link) { l.Delay += delay })
		s.SleepAbout(2 * harness.AWhile)
		undo()
	}
}

func disruptBackups(s *harness.Stage, store *drill.Store) {
	store.SetFaulty(s.Rand.IntN(4) > 0)
	for s.Next(s.Between(2*time.Second, 30*time.Second)) {
		host := draws.OneOf(s.Rand, s.World.Nodes()...).Host
		s.World.Trace("inject", "the object store is down for "+host)
		store.SetDown(host, true)
		s.World.Sleep(s.Between(100*time.Millisecond, 4*time.Second), s.Stop)
		store.SetDown(host, false)
	}
	store.SetFaulty(false)
}
