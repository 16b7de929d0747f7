package exec_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/streams/streamstest"
)

// TestOverIgnoresTheOrderOfArrival has records with equal timestamps, which a batch query cannot order.
func TestOverIgnoresTheOrderOfArrival(t *testing.T) {
	for _, c := range []struct {
		from     string
		disorder int
	}{
		{"s", 5},
		{"(SELECT k, g, n FROM s UNION ALL SELECT k, g, n FROM r)", 5},
		{"(SELECT k, g, n, LAG(n) OVER (PARTITION BY n % 4) AS other FROM s)", 5},
		{"(SELECT s.k AS k, s.g AS g, 100 * s.n + r.n AS n FROM s JOIN r WITHIN 1 MILLISECONDS ON s.g = r.g)", 1},
	} {
		var want []string
		for seed := range uint64(4) {
			got := overRows(t, c.from, c.disorder, seed)
			if seed == 0 {
				want = got
			}
			if len(got) < 30 || !slices.Equal(got, want) {
				t.Errorf("%s, seed %d:\ngot  %q\nwant %q", c.from, seed, got, want)
			}
		}
	}
}

// overRows returns the sorted results for a live run (seed 0), a backlog (seed 1), or a run with faults.
func overRows(t *testing.T, from string, disorder int, seed uint64) []string {
	s := newSession(t, streamstest.Partitions(partitions))
	s.rules = exec.Rules{Watermarks: true, Ordered: true}
	if seed > 1 {
		s.options = append(s.options, streamstest.Faults(seed))
	}
	s.line("CREATE STREAM out AS SELECT k, n, LAG(n) OVER (PARTITION BY g) AS previous FROM " + from + " x;")
	send := func() {
		for i := range 60 {
			s.line(fmt.Sprintf("%s k%d g%d,%d %d", "sr"[i%2:][:1], i%7, i%3/2, i, 100+i/8-i%disorder))
		}
	}
	if seed == 1 {
		s.driver.Backlog(send)
	} else {
		send()
	}
	for range 4 { // the last rows wait for idle partitions
		s.driver.Advance(time.Minute)
	}
	if late := s.driver.Stats().Late; late > 0 {
		t.Errorf("%s, seed %d: %d records were late", from, seed, late)
	}
	s.printOutputs()
	return slices.Sorted(strings.Lines(s.out.String()))
}
