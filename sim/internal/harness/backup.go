//go:build !moldau_sim_core

package harness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/drill"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	// wholeMax is the time in which an idle cluster without faults must write a whole restore point.
	wholeMax = stepMax + lostRequestMax
	// DrillEndMax is the time in which a drill ends.
	DrillEndMax = 2 * time.Minute
)

// driller lets the files of the core guest name the type without importing its package.
type driller = drill.Driller

func resetStreak(d *driller) { d.Store.ResetStreak() }

func showDriller(d *driller, e event.Event) { d.Store.Emit(e) }

// attachDriller gives the drills the true time, and the lead of the nodes' clocks.
func (r *run) attachDriller(d *driller) {
	d.Store.TrueMs = func() int64 { return r.watch.Latest().UnixMilli() }
	d.Ahead = func() (most time.Duration) {
		for _, n := range r.world.Nodes() {
			most = max(most, n.ClockLeadMax())
		}
		return most
	}
}

// pointsOf returns the bucket of the restore points, and whether the newest point may expire.
func pointsOf(d *driller) (bucket *simstore.Bucket, lapses bool) { return d.Store.Points(), d.Lapses }

// requireBackup requires that the newest restore point is whole and was written after the heal, and
// that the run has had a drill. If both hold already, it does not affect the schedule.
func (r *run) requireBackup(d *drill.Driller) {
	for waited := time.Duration(0); !d.Store.EndsWhole(); waited += surveyEvery {
		if !r.backsUp() || r.lostPartition() {
			r.trace("run", "no whole restore point is required after the heal")
			break
		}
		if waited >= wholeMax {
			text := fmt.Sprintf("backup: after %v without faults, the newest restore point is partial or older than the heal", waited)
			r.recorder.Event(history.Event{Kind: history.EventOverdue, Node: history.Unknown, Name: text})
			return
		}
		r.world.Sleep(surveyEvery, nil)
		r.tend()
	}
	if d.Passed+d.Failed == 0 {
		r.drillOnce(d)
	}
}

// lostPartition reports whether a disk fault has left a partition without a leader. All restore points are partial then.
func (r *run) lostPartition() bool {
	for _, topic := range r.newestImage().Topics() {
		for _, p := range topic.Partitions() {
			if p.Leader < 0 {
				return !r.disksSound()
			}
		}
	}
	return false
}

// backsUp reports whether a running broker has backups enabled.
func (r *run) backsUp() bool {
	return slices.ContainsFunc(r.world.Nodes(), func(n *world.Node) bool {
		static, _ := n.InForce()
		return n.Broker() && static["moldau.backup.enable"] == "true"
	})
}

// drillOnce runs one drill. It waits for a whole restore point only if one is being written.
func (r *run) drillOnce(d *drill.Driller) {
	required, ended := d.Store.EndsWhole() && r.backsUp(), make(chan struct{})
	host := r.world.AddHost("last-drill", func(ctx context.Context, on world.Seams) error {
		defer close(ended)
		d.Drill(ctx, on)
		for required && d.Passed+d.Failed == 0 && on.Clock.Sleep(surveyEvery, ctx.Done()) {
			d.Drill(ctx, on)
		}
		return nil
	})
	err := host.Start()
	if err != nil {
		panic(err)
	}
	r.world.Await(ended, wholeMax)
	err = host.Stop(DrillEndMax)
	if err != nil {
		r.trace(host.Name, err.Error())
	}
	r.leftovers = append(r.leftovers, history.Leftover{What: "wrong restore points (see the lane last-drill)", Count: d.Failed})
	if required && d.Passed+d.Failed == 0 {
		r.recorder.Event(history.Event{Kind: history.EventOverdue, Node: history.Unknown, Name: "backup: no drill has found a whole restore point in the store"})
	}
}
