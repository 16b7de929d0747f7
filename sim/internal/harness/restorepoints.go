package harness

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/restorepoint"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file adds backups to clusters, and compares each restore point with the history.

const (
	// backupsOneIn is the inverse probability that a cluster with random faults takes backups.
	backupsOneIn = 4
	// pointsEvery is the interval at which new restore points are checked. It is shorter than any retention.
	pointsEvery = 400 * time.Millisecond
)

// planBackups draws whether a cluster without an object store takes backups. Scenarios that measure time take none,
// because a backup delays acknowledgements.
func (r *run) planBackups() {
	p := &r.plan
	stored := p.Store != nil || slices.ContainsFunc(p.Nodes, func(n world.NodeConfig) bool { return n.Store != nil })
	if stored || len(p.Nodes) < 2 || r.o.Scenario.Libraries || r.measuresTime() || r.o.Checks.NoBeliefs {
		return
	}
	draw := r.streams.Stream("backups")
	if !p.Diverges && (!r.drewFaults || p.FullSize || draw.IntN(backupsOneIn) > 0) {
		return
	}
	store, interval := &world.Store{}, draws.OneOf(draw, 200, 500, 1500)
	r.trace("run", fmt.Sprint("moldau.backup.interval.ms=", interval))
	for i := range p.Nodes {
		n := &p.Nodes[i]
		n.Store = store.Open
		n.Own = append(slices.Clip(n.Own),
			config.Property{Name: "moldau.store.url", Value: "s3://simulated"},
			config.Property{Name: "moldau.backup.enable", Value: "true"},
			config.Property{Name: "moldau.backup.interval.ms", Value: fmt.Sprint(interval)},
			config.Property{Name: "moldau.backup.retention.ms", Value: "2000"},
		)
	}
	r.backups = store
}

// interruptBackups makes the store of the backups fail for seconds, so that a backup must continue from an old
// restore point whose logs have changed in the meantime.
func (s *Stage) interruptBackups(store *world.Store) {
	normal := world.StoreFaults{Delay: draws.OneOf(s.Rand, 0, 100*time.Millisecond, 300*time.Millisecond)} // logs change during a slow backup
	store.SetFaults(normal)
	for s.Next(s.Between(500*time.Millisecond, 3*time.Second)) {
		store.SetFaults(world.StoreFaults{Errors: 100})
		s.World.Sleep(s.Between(500*time.Millisecond, 4*time.Second), s.Stop)
		store.SetFaults(normal)
	}
}

// noteBackup informs the checkers of starts and expiries of backups, because the times of restore points may be skewed.
func (r *run) noteBackup(e event.Event) {
	if e.Kind() == "backup-started" {
		r.ledger.BackupStarted(e.Attrs()[0].Value.Int64())
	}
	if r.plan.Driller != nil {
		showDriller(r.plan.Driller, e)
	}
}

// checkPointsWhile checks the restore points until stop is closed, and then once more.
func (r *run) checkPointsWhile(stop <-chan struct{}) {
	reader, lapses := restorepoint.Reader{}, false
	if r.backups != nil {
		reader.Bucket = &r.backups.Bucket
	}
	if r.plan.Driller != nil {
		reader.Bucket, lapses = pointsOf(r.plan.Driller)
	}
	for running := reader.Bucket != nil && !r.o.Checks.NoBeliefs; running; {
		running = r.world.Sleep(pointsEvery, stop)
		err := reader.Check(r.ledger, !lapses)
		if err != nil {
			r.falseBelief("wrong-restore-point", err.Error())
			return
		}
	}
}
