package batchtest

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sql/internal/exec"
	formats "github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/streams/streamstest"
)

// versioned is the table whose keys have a schema id, and that gains a column.
const versioned = "u"

// firstExtreme is the first of the values of m that stand for extreme doubles. No final row has them.
const firstExtreme = 1_000_001

// extremeDouble is half of m, or an extreme double.
const extremeDouble = "{CASE x.m WHEN 1000001 THEN 3.4E38 WHEN 1000002 THEN -1.7E308 WHEN 1000003 THEN 4.9E-324 WHEN 1000004 THEN 0E0 / 0E0 WHEN 1000005 THEN 1E0 / 0E0 " +
	"ELSE CAST(x.m AS DOUBLE) / 2 END|x.m::float8 / 2}"

// changingEvents returns the updates and deletions of the tables, in rounds. In the last rounds, each row gets
// a final value or is deleted. If replaced is set, all rows are deleted first, because a replacement applies
// only to later records.
func changingEvents(seed uint64, replaced bool) (rounds [][]event) {
	rng, now := rand.New(rand.NewPCG(seed, 4)), int64(1000)
	draw := func(round uint64) []event {
		return slices.DeleteFunc(newEvents(4*seed+round), func(e event) bool { return e.kind != "TABLE" })
	}
	var deletions []event
	for round := range uint64(2) {
		events := draw(round)
		for i, e := range events {
			extreme := e.value != nil && rng.IntN(4) == 0
			if extreme {
				e.value = bytes.Replace(e.value, fmt.Appendf(nil, `"m":%v`, orNull(e.row["m"])), fmt.Appendf(nil, `"m":%d`, firstExtreme+rng.IntN(5)), 1)
			}
			if events[i] = e; extreme || replaced {
				e.value = nil
				deletions = append(deletions, e)
			}
		}
		rounds = append(rounds, events)
	}
	rounds = append(rounds, deletions, draw(2))
	for _, events := range rounds {
		for i := range events {
			now++
			events[i].time = now
		}
	}
	return rounds
}

func orNull(v any) any {
	if v == nil {
		return "null"
	}
	return v
}

// encoded returns the events with one of several encodings of each key.
func encoded(events []event, rng *rand.Rand) []event {
	events = slices.Clone(events)
	for i, e := range events {
		switch {
		case e.name == versioned:
			events[i].key = append([]byte{0, 0, 0, 0, byte(1 + rng.IntN(3))}, e.key...)
		case e.keyFormat == "JSON" && rng.IntN(2) == 0:
			events[i].key = fmt.Appendf(nil, `{"G": %q, "K": %q}`, e.row["g"], e.row["k"])
		}
	}
	return events
}

// change returns the differences between the results of a seed and PostgreSQL's, the number of rows, and
// whether the query was replaced by another one.
func change(t *testing.T, pg oracle, seed uint64, revision plan.Revision) (differences []string, rows int, replaced bool) {
	shape := uint64(100)
	version := func(n uint64, replaces *trial) *trial {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, shape)), changing: rand.New(rand.NewPCG(seed, n)), replaces: replaces, revision: revision}
		return generate(t, nil, g, "result")
	}
	first := version(6, nil)
	for first == nil {
		shape++
		first = version(6, nil)
	}
	last := first
	for n := uint64(7); n < 12 && seed%3 > 0 && !replaced; n++ {
		if next := version(n, first); next != nil && next.statement != first.statement {
			last, replaced = next, true
		}
	}
	rounds := changingEvents(seed, replaced)
	pg.load(t, slices.Concat(rounds...))
	want := pg.rows(t, last)
	env := exec.Env{App: "app", Registry: formats.NewMemoryRegistry(), Rules: exec.Rules{Watermarks: true, Ordered: true, Tombstones: true, Multisets: true, Batches: true}, MergesUpdates: true}
	deliveries := map[string][]streamstest.Option{"live": nil, "backlog": nil, "kills": {streamstest.Faults(seed)}}
	for _, name := range slices.Sorted(maps.Keys(deliveries)) {
		got := last.run(t, env, func(final *exec.Topology) *streamstest.Driver {
			initial, err := exec.Persistent(first.plan, env)
			must(t, err)
			d, rng := newDriver(t, initial, deliveries[name]...), rand.New(rand.NewPCG(seed, 6))
			for i, events := range rounds {
				if send := func() { last.write(d, encoded(events, rng)...) }; name == "backlog" {
					d.Backlog(send)
				} else {
					send()
				}
				if d.Advance(time.Millisecond); i == 0 {
					d.Replace(final.Topology)
				}
			}
			return d
		})
		if text := last.difference(got, want); text != "" {
			differences = append(differences, fmt.Sprintf("seed %d, %s: %s\n%s\n%s", seed, name, text, first.statement, last.statement))
		}
	}
	return differences, len(want), replaced
}

const quickChanges = 40

func TestChanges(t *testing.T) { compareChanges(t, 1, quickChanges) }

func TestManyChanges(t *testing.T) {
	peer.Heavy(t)
	compareChanges(t, quickChanges+1, 500)
}

func compareChanges(t *testing.T, first, last uint64) {
	first, last = seeds(t, first, last)
	pg, filled, replacements := newOracle(t), 0, 0
	for seed := first; seed <= last; seed++ {
		differences, rows, replaced := change(t, pg, seed, plan.Newest)
		if len(differences) > 0 {
			t.Error(differences[0])
		}
		if filled += min(rows, 1); replaced {
			replacements++
		}
	}
	count := int(last + 1 - first)
	t.Logf("%d of %d results have rows, and %d queries were replaced", filled, count, replacements)
	if count >= quickChanges && (filled < count/2 || replacements < count/4) {
		t.Error("the comparison shows too little")
	}
}

func TestChangesDifferWithTheEarlierPlanner(t *testing.T) {
	pg := newOracle(t)
	for seed := uint64(1); seed <= 20; seed++ {
		if differences, _, _ := change(t, pg, seed, plan.Revision04); len(differences) > 0 {
			return
		}
	}
	t.Error("no generated query needs the newest planner")
}
