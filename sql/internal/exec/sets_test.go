package exec_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// TestStoredSets compares the results with and without Rules.Multisets, which changes how aggregates store
// their arguments. Records arrive out of order, so sessions merge.
func TestStoredSets(t *testing.T) {
	for _, c := range []struct {
		query, topic string
		closes       bool
	}{
		{query: `TABLE out AS SELECT g, COUNT(DISTINCT n), SUM(DISTINCT n) FILTER (WHERE n > 7), MAX(DISTINCT k), EARLIEST_BY_OFFSET(DISTINCT n)
			FROM s WINDOW SESSION (10 MILLISECONDS, GRACE PERIOD 200 MILLISECONDS) GROUP BY g`, topic: "s", closes: true},
		{query: "STREAM out AS SELECT k, COUNT(DISTINCT n) OVER (PARTITION BY g), SUM(DISTINCT n) FILTER (WHERE n > 3) OVER (PARTITION BY g) FROM s", topic: "s"},
		{query: `TABLE out AS SELECT g, COUNT(DISTINCT n) FILTER (WHERE k < 'k2'), COUNT(DISTINCT k), SUM(DISTINCT n), COUNT(DISTINCT n) FILTER (WHERE k > 'k8')
			FROM s WINDOW TUMBLING (SIZE 100 MILLISECONDS) GROUP BY g`, topic: "s"},
		{query: "TABLE out AS SELECT g, ATTR(n % 2) FROM t GROUP BY g", topic: "t"},
	} {
		for seed := range uint64(5) {
			var results [2]map[string]string
			for i := range results {
				s, rng := newSession(t, streamstest.Faults(seed)), rand.New(rand.NewPCG(seed, 2))
				s.rules.Multisets = i == 1
				s.line("CREATE " + c.query + ";")
				for at := range 200 {
					key := at
					if c.topic == "t" {
						key = rng.IntN(8)
					}
					s.line(fmt.Sprintf("%s k%d g%d,%d %d", c.topic, key, rng.IntN(3), rng.IntN(12), 2*at+rng.IntN(150)))
				}
				s.line(c.topic + " last last,9 10000")
				s.driver.Restart()
				results[i] = streamstest.Latest(streamstest.Output(s.driver, "OUT", streams.String{}, streams.String{}))
				if c.closes && s.rules.Multisets {
					left := streamstest.Latest(streamstest.Output(s.driver, "app-aggregate-values-changelog", streams.String{}, streams.String{}))
					if len(left) != 4 {
						t.Errorf("seed %d: the store has %d entries, want one for each call of the open session", seed, len(left))
					}
				}
			}
			if len(results[0]) < 2 || !maps.Equal(results[0], results[1]) {
				t.Fatalf("%s, seed %d:\ngot  %q\nwant %q", c.query, seed, results[1], results[0])
			}
		}
	}
}
