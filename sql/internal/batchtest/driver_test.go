package batchtest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

const quickSeeds = 200

func TestFewSeeds(t *testing.T) { compare(t, 1, quickSeeds) }

func TestManySeeds(t *testing.T) {
	peer.Heavy(t)
	compare(t, quickSeeds+1, 5000)
}

func compare(t *testing.T, first, last uint64) {
	first, last = seeds(t, first, last)
	pg, empty := newOracle(t), uint64(0)
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			events := newEvents(seed)
			tr := newTrial(t, seed, events, true)
			t.Log(tr.statement)
			pg.load(t, events)
			want := pg.rows(t, tr)
			if len(want) == 0 {
				empty++
			}
			if text := tr.difference(tr.drive(t, seed, events), want); text != "" {
				t.Error(text)
			}
		})
	}
	if count := last - first + 1; count >= quickSeeds && empty > count/4 {
		t.Errorf("%d of %d results are empty, so the comparison shows too little", empty, count)
	}
}

// TestPlantedBugs changes plans in ways that a wrong planner could, and expects a difference.
func TestPlantedBugs(t *testing.T) {
	peer.Heavy(t)
	pg := newOracle(t)
	for name, plant := range map[string]func(plan.Node){
		"aggregate without repartitioning": planted(func(n *plan.Aggregate) { n.Repartition = n.Input.Out().Table }),
		"empty groups stay":                planted(func(n *plan.Aggregate) { n.DropEmpty = false }),
		"join condition ignored":           planted(func(n *plan.Join) { n.Cond = nil }),
		"join window too short":            planted(func(n *plan.Join) { n.Within.AfterMs /= 2 }),
		"NULL ranked at the wrong end":     planted(func(n *plan.Rank) { n.OrderBy[0].NullsFirst = !n.OrderBy[0].NullsFirst }),
	} {
		caught := false
		for seed := uint64(1); seed <= quickSeeds && !caught; seed++ {
			events := newEvents(seed)
			tr := newTrial(t, seed, events, true)
			plan.Walk(tr.plan.Root, plant)
			pg.load(t, events)
			caught = tr.difference(tr.drive(t, seed, events), pg.rows(t, tr)) != ""
		}
		if !caught {
			t.Errorf("the planted bug %q was not detected", name)
		}
	}
}

func planted[N plan.Node](change func(N)) func(plan.Node) {
	return func(n plan.Node) {
		if n, ok := n.(N); ok {
			change(n)
		}
	}
}

// drive runs the query without a broker, and returns its final rows. The seed determines the order
// in which the tasks run. The tasks of a persistent query also crash.
func (tr *trial) drive(t *testing.T, seed uint64, events []event) []string {
	env := exec.Env{App: "app", Rules: exec.Rules{Multisets: seed%4 < 2}}
	if tr.plan.Revision == plan.Newest && seed%4 == 1 {
		env.Rules, env.MergesUpdates = exec.Rules{Watermarks: true, Ordered: true, Tombstones: true, Multisets: true, Batches: true}, tr.mergesUpdates(seed)
	}
	return tr.run(t, env, func(topology *exec.Topology) *streamstest.Driver {
		if tr.plan.Mode != plan.Persistent {
			return tr.send(t, topology, events)
		}
		return tr.send(t, topology, events, streamstest.Faults(seed))
	})
}

// run builds the query, calls send, and returns the final rows.
func (tr *trial) run(t *testing.T, env exec.Env, send func(*exec.Topology) *streamstest.Driver) (rows []string) {
	q := tr.plan
	if q.Mode != plan.Persistent {
		topology, err := exec.Transient(q, env, func(o exec.Output) {
			r := map[string]any{}
			for i, v := range o.Row {
				if !v.IsNull() {
					r[q.Columns[i].Name] = function.Text(v, q.Columns[i].Type)
				}
			}
			rows = append(rows, format(r))
		})
		must(t, err)
		for again := true; again; {
			send(topology).End()
			again, err = topology.Finish()
			must(t, err)
		}
		return rows[:min(uint64(len(rows)), uint64(q.Limit))]
	}
	topology, err := exec.Persistent(q, env)
	must(t, err)
	d := send(topology)
	for range 3 { // close the windows
		d.Advance(time.Hour)
	}
	o := &output{q.Sink, map[string]string{}}
	for _, r := range streamstest.Output(d, q.Sink.Topic, streams.Bytes{}, streams.Bytes{}).Read() {
		if r.NoKey {
			r.Key = nil
		}
		if r.Null {
			r.Value = nil
		}
		o.add(t, r.Key, r.Value)
	}
	return slices.Collect(maps.Values(o.rows))
}

func newDriver(t *testing.T, topology *exec.Topology, options ...streamstest.Option) *streamstest.Driver {
	options = append(options, streamstest.Partitions(3))
	for _, s := range sources {
		options = append(options, streamstest.PartitionsOf(s.name, int(s.partitions)))
	}
	return streamstest.New(t, topology.Topology, options...)
}

func (tr *trial) send(t *testing.T, topology *exec.Topology, events []event, options ...streamstest.Option) *streamstest.Driver {
	d := newDriver(t, topology, options...)
	if tr.lookups && tr.plan.Mode == plan.Persistent {
		events = tablesFirst(events)
	}
	for i, e := range events {
		if tr.lookups && i > 0 && events[i-1].kind != e.kind {
			d.Advance(0) // process the waiting records
		}
		tr.write(d, e)
	}
	return d
}

// write writes the events that the query reads.
func (tr *trial) write(d *streamstest.Driver, events ...event) {
	for _, e := range events {
		if slices.ContainsFunc(tr.plan.Sources, func(s *catalog.Source) bool { return s.Topic == e.name }) {
			streamstest.Input(d, e.name, streams.Bytes{}, streams.Bytes{}).SendBytes(e.key, e.value, time.UnixMilli(e.time))
		}
	}
}

// mergesUpdates chooses exec.Env.MergesUpdates.
func (tr *trial) mergesUpdates(seed uint64) bool {
	return tr.plan.Sink != nil && tr.plan.Sink.Kind == catalog.Table && seed%11 != 0
}
