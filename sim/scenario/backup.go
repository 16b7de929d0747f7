package scenario

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/drill"
	"github.com/moldau/moldau/sim/world"
)

// backups takes backups under faults, and restores them. It has no clock faults, because the
// drills compare the time of a restore point with the times of writes.
func backups() Scenario {
	return Scenario{
		Name: "backup", Libraries: true,
		About: "nodes, links and the object store fail while backups are taken and expire: every whole restore point restores, " +
			"with all earlier writes, no gap in a chain of dependent writes, and whole transactions",
		Plan: preset(func(g *generator) {
			g.Topics = replicated(g.Rand, 1, 3, 2)
			g.Faults = g.Faults.Without(clockFaults[:]...)
			if g.Rand.IntN(2) == 0 { // few outages, so that most cuts are whole
				g.Faults = g.swarm("net-delay", "net-spikes", "disk-slow", "kill")
			}
			g.set("log.cleaner.backoff.ms", 50)
			g.set("request.timeout.ms", 6000)
			d := g.backUp()
			for i := range g.Nodes {
				g.Nodes[i].Store = func(n *world.Node, _ *simcore.Fence, clk clock.Clock) object.Store {
					return d.Store.Client(n.Host, clk)
				}
			}
			g.addClients(writerAndReader)
			g.Script = func(s *Stage) {
				defer s.startDrills(d)()
				defer s.spawn("skew", (*Stage).skewHolds)()
				s.disruptBackups(d.Store)
			}
		}),
	}
}

// backUp enables backups, and returns the driller that checks them. The caller gives the nodes a store.
func (g *generator) backUp() *drill.Driller {
	d := &drill.Driller{
		Store: drill.NewStore(g.Streams.Stream("store")), Ledger: &drill.Ledger{Rand: g.Streams.Stream("ledger")},
		Rand: g.Streams.Stream("drills"), RetentionMs: OneOf[int64](g.Rand, 1000, 4000, 20_000),
	}
	for i := range g.Nodes {
		tuning := &g.Nodes[i].Settings.Tuning
		tuning.BackupObjectBytes, tuning.DeadBytesMin = OneOf(g.Rand, 0, 1<<10, 16<<10), 1
	}
	g.set("moldau.store.url", "s3://simulated")
	g.set("moldau.backup.enable", true)
	g.set("moldau.backup.interval.ms", OneOf(g.Rand, 200, 500, 2000))
	g.set("moldau.backup.retention.ms", d.RetentionMs)
	g.set("transaction.state.log.num.partitions", 1)
	return d
}

// startDrills starts a driller and its ledger. The returned function stops them and reports their results.
func (s *Stage) startDrills(d *drill.Driller) (finish func()) {
	for _, n := range s.World.Nodes() {
		d.Ledger.Seeds = append(d.Ledger.Seeds, n.Address())
	}
	_, tuning := s.World.Nodes()[0].InForce()
	d.ProducerEpochLast = tuning.ProducerEpochLast
	hosts := []*world.Host{s.World.AddHost("ledger", d.Ledger.Run), s.World.AddHost("drills", d.Run)}
	for _, h := range hosts {
		if err := h.Start(); err != nil {
			panic(err)
		}
	}
	return func() {
		for _, h := range hosts {
			if err := h.Stop(2 * time.Minute); err != nil {
				s.World.Trace(h.Name, err.Error())
			}
		}
		s.World.Trace("run", fmt.Sprintf("%d restore points were restored correctly", d.Passed))
		s.Leave(history.Leftover{What: "wrong restore points (see the lane drills)", Count: d.Failed})
		s.Leave(history.Leftover{What: "objects that were written with different contents", Count: int64(len(d.Store.Bucket.Rewritten()))})
	}
}

// skewHolds delays the messages from one node to another, so that the holds of a cut begin at different times.
func (s *Stage) skewHolds() {
	for s.next(s.between(instants, while)) {
		nodes := s.World.Nodes()
		order := s.Rand.Perm(len(nodes))
		delay := s.between(moment, far)
		undo := s.link(nodes[order[0]], nodes[order[1]], func(l *simnet.Link) { l.Delay += delay })
		s.sleepAbout(2 * while)
		undo()
	}
}

func (s *Stage) disruptBackups(store *drill.Store) {
	store.SetFaulty(s.Rand.IntN(4) > 0)
	for s.next(s.between(2*time.Second, 30*time.Second)) {
		host := OneOf(s.Rand, s.World.Nodes()...).Host
		s.World.Trace("inject", "the object store is down for "+host)
		store.SetDown(host, true)
		s.World.Sleep(s.between(100*time.Millisecond, 4*time.Second), s.Stop)
		store.SetDown(host, false)
	}
	store.SetFaulty(false)
}
