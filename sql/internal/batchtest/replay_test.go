package batchtest

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/sqltest"
	"github.com/moldau/moldau/streams/streamstest"
)

var replays = flag.Uint64("replays", 40, "the number of queries of TestReplays")

// replayEvents returns events in timestamp order. For an odd seed, those of the stream r are out of
// order. The last records have no value, and only close all windows.
func replayEvents(seed uint64) []event {
	events := newEvents(seed)
	for i := range events {
		if events[i].name != "r" || seed%2 == 0 {
			events[i].time = int64(1000 + i)
		}
	}
	return append(events, event{source: sources[0], key: []byte("a"), time: 100_000}, event{source: sources[1], key: []byte(`"a"`), time: 100_000})
}

// historyScript returns the statements that store all versions of the tables' rows in PostgreSQL.
func historyScript(events []event) string {
	var b strings.Builder
	for _, s := range sources {
		if s.kind == "TABLE" {
			fmt.Fprintf(&b, "CREATE TEMP TABLE IF NOT EXISTS %s_history (LIKE %[1]s, until BIGINT); DELETE FROM %[1]s_history;", s.name)
		}
	}
	for i, e := range events {
		if e.kind != "TABLE" || e.value == nil {
			continue
		}
		until := int64(1 << 40)
		if next := slices.IndexFunc(events[i+1:], func(other event) bool { return other.name == e.name && string(other.key) == string(e.key) }); next >= 0 {
			until = events[i+1+next].time
		}
		fmt.Fprintf(&b, "INSERT INTO %s_history VALUES (%s, %d);", e.name, e.values(), until)
	}
	return b.String()
}

func (o oracle) loadReplay(t *testing.T, events []event) {
	_, err := o.conn.Exec(t.Context(), loadScript(events)+historyScript(events))
	must(t, err)
}

// usesTime matches a window, a join of streams, and OVER without ORDER BY.
var usesTime = regexp.MustCompile(`GRACE PERIOD|WITHIN|OVER \(PARTITION BY [a-z, ]+(\)|ROWS)`)

// newReplay generates a query with a window, a join of a stream, or OVER.
func newReplay(t *testing.T, seed uint64, events []event, ends bool, name string) *trial {
	inOrder := slices.IsSortedFunc(events, func(a, b event) int { return cmp.Compare(a.time, b.time) })
	outer := inOrder && !ends && seed%4 == 2 // such joins would otherwise be rare
	var alone func(*generator) relation
	if inOrder && !ends { // further operators would often hide a wrong row of these shapes
		alone = map[uint64]func(*generator) relation{0: (*generator).derivedLookup, 4: (*generator).derivedLookup, 8: (*generator).windowOverDistinct}[seed%12]
	}
	for rng := rand.New(rand.NewPCG(seed, 3)); ; {
		tr := generate(t, events, &generator{Rand: rng, ends: ends, controlled: true, replayed: true, inOrder: inOrder, outer: outer, only: alone, revision: revisionOf(seed)}, name)
		if outer && !hasDefaultGrace(tr.plan) {
			continue
		}
		if usesTime.MatchString(tr.statement) || tr.lookups {
			return tr
		}
	}
}

// hasDefaultGrace reports whether a query has an outer join of streams without GRACE PERIOD.
func hasDefaultGrace(q *plan.Query) (has bool) {
	plan.Walk(q.Root, planted(func(n *plan.Join) { has = has || n.Within.Eager && n.Kind != ast.InnerJoin }))
	return has
}

// deliveries returns the ways in which the events reach the query.
func (tr *trial) deliveries(t *testing.T, seed uint64, events []event) map[string]func(*exec.Topology) *streamstest.Driver {
	deliver := func(events []event, backlog bool, options ...streamstest.Option) func(*exec.Topology) *streamstest.Driver {
		return func(topology *exec.Topology) *streamstest.Driver {
			d := newDriver(t, topology, options...)
			if backlog {
				d.Advance(time.Hour) // all partitions are idle when the backlog begins
				d.Backlog(func() { tr.write(d, events...) })
			} else {
				tr.write(d, events...)
			}
			return d
		}
	}
	all := map[string]func(*exec.Topology) *streamstest.Driver{"live": deliver(events, false), "backlog": deliver(events, true)}
	if tr.plan.Mode == plan.Persistent {
		all["kills"] = deliver(events, false, streamstest.Faults(seed))
	}
	if !tr.lookups { // a lookup does not wait for rows that have not been produced
		all["slow producer"] = deliver(slices.SortedStableFunc(slices.Values(events), func(a, b event) int { return cmp.Compare(a.name, b.name) }), false)
	}
	return all
}

// replay returns the differences between the results of a seed and PostgreSQL's, and the number of rows.
func replay(t *testing.T, pg oracle, seed uint64, rules exec.Rules) (differences []string, rows int) {
	events := replayEvents(seed)
	tr := newReplay(t, seed, events, seed%5 == 0, "result")
	pg.loadReplay(t, events)
	want, all := pg.rows(t, tr), tr.deliveries(t, seed, events)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		var d *streamstest.Driver
		got := tr.run(t, exec.Env{App: "app", Rules: rules, MergesUpdates: tr.mergesUpdates(seed)}, func(topology *exec.Topology) *streamstest.Driver {
			d = all[name](topology)
			return d
		})
		if text, late := tr.difference(got, want), d.Stats().Late; text != "" || late > 0 {
			differences = append(differences, fmt.Sprintf("seed %d, %s: %d late records; %s\n%s", seed, name, late, text, tr.statement))
		}
	}
	return differences, len(want)
}

func TestReplays(t *testing.T) { compareReplays(t, 1, *replays) }

func TestManyReplays(t *testing.T) {
	peer.Heavy(t)
	compareReplays(t, *replays+1, 500)
}

func compareReplays(t *testing.T, first, last uint64) {
	first, last = seeds(t, first, last)
	pg, filled := newOracle(t), 0
	for seed := first; seed <= last; seed++ {
		rules := exec.Rules{Watermarks: true, Ordered: true, Tombstones: true, Multisets: true}
		if revisionOf(seed) == plan.Newest {
			rules.Batches = true
			rules.JoinGraceMs = 1 // it must make no ordered row late
		}
		differences, rows := replay(t, pg, seed, rules)
		if len(differences) > 0 {
			t.Error(differences[0])
		}
		filled += min(rows, 1)
	}
	count := int(last + 1 - first)
	t.Logf("%d of %d results have rows", filled, count)
	if count >= 40 && filled < count/2 {
		t.Error("the comparison shows too little")
	}
}

func TestReplaysDifferWithoutWatermarks(t *testing.T) {
	pg := newOracle(t)
	for seed := uint64(1); seed <= 20; seed++ {
		if differences, _ := replay(t, pg, seed, exec.Rules{}); len(differences) > 0 {
			return
		}
	}
	t.Error("no generated query needs watermarks")
}

// TestReplaysOnServers runs each query twice on two servers that restart in turn: while its input is
// produced, and afterwards.
func TestReplaysOnServers(t *testing.T) {
	peer.Heavy(t)
	first, last := seeds(t, 1, 8)
	events, pg, broker := replayEvents(first), newOracle(t), node.Start(t, node.Options{Flags: node.SetFlags("group.initial.rebalance.delay.ms=0")}).Kafka
	pg.loadReplay(t, events)
	cl, err := kgo.NewClient(kgo.SeedBrokers(broker))
	must(t, err)
	defer cl.Close()
	var servers [2]*sqltest.Server
	restart := func(i int) {
		if servers[i] != nil {
			must(t, servers[i].Stop())
		}
		servers[i], err = startServer(t, broker, "moldau.sql.partition.idle.ms=1000")
		must(t, err)
	}
	for i := range servers {
		restart(i)
		defer func() { must(t, servers[i].Stop()) }()
	}
	for _, source := range sources {
		_, err := kadm.NewClient(cl).CreateTopic(t.Context(), source.partitions, 1, map[string]*string{"retention.ms": new("-1")}, source.name)
		if must(t, err); source.kind != "" {
			post(t, servers[0], "/ksql", "ksql", source.declaration())
		}
	}
	var trials []*trial
	create := func(prefix string) {
		for seed := first; seed <= last; seed++ {
			trials = append(trials, newReplay(t, seed, events, false, fmt.Sprint(prefix, seed)))
			post(t, servers[0], "/ksql", "ksql", trials[len(trials)-1].statement)
		}
	}
	create("live")
	for i, e := range events {
		if i%60 == 59 {
			restart(i / 60)
		}
		must(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: e.name, Key: e.key, Value: e.value, Timestamp: time.UnixMilli(e.time)}).FirstErr())
	}
	create("backlog")
	for _, tr := range trials {
		t.Run(tr.plan.Sink.Name, func(t *testing.T) {
			t.Log(tr.statement)
			tr.await(t, pg.rows(t, tr), topicReader(t, broker, tr.plan.Sink))
		})
	}
	if text := post(t, servers[0], "/ksql", "ksql", "SHOW QUERIES EXTENDED;"); strings.Count(text, `"lateRecords":0,`) != len(trials) {
		t.Errorf("records were late: %s", text)
	}
}
