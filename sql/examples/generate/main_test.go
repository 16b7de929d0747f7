package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/moldau/moldau/sql/internal/sqltest"
	"github.com/moldau/moldau/sql/shell"
)

const minute = 60_000

// truth holds the expected rows of queries. The cells of a row are separated by spaces.
type truth map[string][]string

func (t truth) add(query string, cells ...any) {
	t[query] = append(t[query], strings.TrimSpace(fmt.Sprintln(cells...)))
}

type window struct {
	key   string
	start int64
}

// groupBy returns the events of one type by key, in their order.
func groupBy[E event, K comparable](events []event, key func(E) K) map[K][]E {
	groups := map[K][]E{}
	for _, e := range events {
		if e, ok := e.(E); ok {
			groups[key(e)] = append(groups[key(e)], e)
		}
	}
	return groups
}

func clickstream(events []event, want truth) {
	for w, visits := range groupBy(events, func(v visit) window { return window{v.page, v.ts / minute * minute} }) {
		visitors := map[string]bool{}
		for _, v := range visits {
			visitors[v.visitor] = true
		}
		want.add("SELECT page, windowstart, views, visitors FROM page_views", w.key, w.start, len(visits), len(visitors))
	}
	for visitor, visits := range groupBy(events, func(v visit) string { return v.visitor }) {
		for first, i := 0, 1; i <= len(visits); i++ {
			if i == len(visits) || visits[i].ts-visits[i-1].ts > minute/2 {
				want.add("SELECT * FROM sessions", visitor, visits[first].ts, visits[i-1].ts, i-first)
				first = i
			}
		}
	}
}

func fraud(events []event, want truth) {
	for w, payments := range groupBy(events, func(p payment) window { return window{p.card, p.ts / minute * minute} }) {
		cents := 0
		for _, p := range payments {
			cents += p.cents
		}
		if len(payments) >= 4 {
			want.add("SELECT card, windowstart, attempts, total FROM bursts", w.key, w.start, len(payments), money(cents))
		}
	}
	channels := groupBy(events, func(p payment) string { return p.channel })
	for _, w := range channels["atm"] {
		for _, p := range channels["shop"] {
			if w.card == p.card && w.country != p.country && max(w.ts-p.ts, p.ts-w.ts) <= minute {
				want.add("SELECT * FROM impossible_travel", w.card, w.id, p.id)
			}
		}
	}
}

func logs(events []event, want truth) {
	for service, lines := range groupBy(events, func(l logLine) string { return l.service }) {
		lines = slices.DeleteFunc(lines, func(l logLine) bool { return l.millis == 0 })
		failed, slowest := 0, 0
		for _, l := range lines {
			if slowest = max(slowest, l.millis); l.level == "ERROR" {
				failed++
			}
		}
		want.add("SELECT * FROM service_health", service, len(lines), failed, slowest)
	}
}

func sensors(events []event, want truth) {
	values := map[window][]int{}
	thresholds := groupBy(events, func(t threshold) string { return t.sensor })
	for sensor, readings := range groupBy(events, func(r reading) string { return r.sensor }) {
		for _, r := range readings {
			for _, w := range []window{{sensor, r.ts / minute * minute}, {sensor, r.ts/minute*minute - minute}} {
				values[w] = append(values[w], r.celsius)
			}
		}
		if own := thresholds[sensor]; own != nil && readings[len(readings)-1].celsius > own[len(own)-1].maximum {
			want.add("SELECT * FROM overheated", sensor, readings[len(readings)-1].celsius-own[len(own)-1].maximum)
		}
	}
	for w, celsius := range values {
		want.add("SELECT sensor, windowstart, low, high FROM ranges", w.key, w.start, slices.Min(celsius), slices.Max(celsius))
	}
}

// TestExamples runs each SQL file on generated data, and compares its results with those computed here.
func TestExamples(t *testing.T) {
	for name, example := range map[string]struct {
		compute func([]event, truth)
		queries int
	}{"clickstream": {clickstream, 2}, "fraud": {fraud, 2}, "logs": {logs, 1}, "sensors": {sensors, 2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			events, want := newGenerator(1, 1_699_999_200_000).events(name, 200), truth{}
			if example.compute(events, want); len(want) != example.queries {
				t.Fatalf("the data gives results for %d of %d queries", len(want), example.queries)
			}
			run := start(t)
			run("RUN SCRIPT '../" + name + ".sql';")
			run(script(events))
			for query, rows := range want {
				slices.Sort(rows)
				for began := time.Now(); ; time.Sleep(50 * time.Millisecond) { // the polling interval
					if got := run(query); slices.Equal(got, rows) {
						break
					} else if time.Since(began) > time.Minute {
						t.Fatalf("%s:\ngot  %q\nwant %q", query, got, rows)
					}
				}
			}
		})
	}
}

// start starts a server. The result runs a script, and returns its sorted lines after the heading.
func start(t *testing.T) func(string) []string {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	server, err := sqltest.Start(cluster.ListenAddrs(), t.Output(), "moldau.http.log=none")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	return func(text string) (rows []string) {
		var out strings.Builder
		s := shell.Shell{URL: server.URL, Client: server.Client, Out: &out, Unreachable: func(err error) error { return err }}
		if err := s.Run(t.Context(), "", strings.NewReader(text)); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(out.String()) {
			rows = append(rows, strings.Join(strings.Fields(line), " "))
		}
		return slices.Sorted(slices.Values(rows[min(2, len(rows)):]))
	}
}
