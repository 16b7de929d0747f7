package exec_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

type member struct {
	key string
	n   int
}

// TestTablesMatchAModel updates a table randomly while tasks crash, and compares the final results
// with a computation over the final rows.
func TestTablesMatchAModel(t *testing.T) {
	for query, model := range map[string]func(g string, sorted []member, want map[string]string){
		"SELECT g, i, k FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY g ORDER BY n DESC, k) AS i FROM t) WHERE i <= 3": func(g string, sorted []member, want map[string]string) {
			for i, m := range sorted[:min(3, len(sorted))] {
				want[fmt.Sprint(g, ",", i+1)] = m.key
			}
		},
		"SELECT g, MAX(n), MIN(n), COUNT(DISTINCT n) FROM (SELECT * FROM t) GROUP BY g": func(g string, sorted []member, want map[string]string) {
			distinct := slices.CompactFunc(slices.Clone(sorted), func(a, b member) bool { return a.n == b.n })
			want[g] = fmt.Sprint(sorted[0].n, ",", sorted[len(sorted)-1].n, ",", len(distinct))
		},
		"SELECT g, TOPK(n, 3)[2], TOPKDISTINCT(n, 2)[2], COUNT_DISTINCT(n), MAX(DISTINCT k) FROM (SELECT * FROM t) GROUP BY g": func(g string, sorted []member, want map[string]string) {
			distinct := slices.CompactFunc(slices.Clone(sorted), func(a, b member) bool { return a.n == b.n })
			second := func(list []member) string {
				if len(list) < 2 {
					return ""
				}
				return fmt.Sprint(list[1].n)
			}
			last := slices.MaxFunc(sorted, func(a, b member) int { return cmp.Compare(a.key, b.key) })
			want[g] = fmt.Sprintf("%s,%s,%d,%s", second(sorted), second(distinct), len(distinct), last.key)
		},
		"SELECT k, total FROM t JOIN (SELECT g, SUM(n) AS total FROM (SELECT * FROM t) GROUP BY g) x ON t.g = x.g": func(_ string, sorted []member, want map[string]string) {
			total := 0
			for _, m := range sorted {
				total += m.n
			}
			for _, m := range sorted {
				want[m.key] = fmt.Sprint(total)
			}
		},
	} {
		for seed := range uint64(10) {
			s := newSession(t, streamstest.Partitions(partitions), streamstest.Faults(seed))
			s.rules.Multisets = seed%2 == 0
			s.line("CREATE TABLE out AS " + query + ";")
			want := map[string]string{}
			for g, members := range updateRandomly(s, rand.New(rand.NewPCG(seed, 1))) {
				slices.SortFunc(members, func(a, b member) int { return cmp.Or(b.n-a.n, cmp.Compare(a.key, b.key)) })
				model(g, members, want)
			}
			if got := streamstest.Latest(streamstest.Output(s.driver, "OUT", streams.String{}, streams.String{})); !maps.Equal(got, want) {
				t.Fatalf("%s, seed %d:\ngot  %v\nwant %v", query, seed, got, want)
			}
		}
	}
}

// updateRandomly writes to the table t, and returns its final rows by group.
func updateRandomly(s *session, rng *rand.Rand) map[string][]member {
	groupOf, rows := map[string]string{}, map[string]member{}
	for i := range 150 {
		m, g := member{fmt.Sprint("k", rng.IntN(20)), rng.IntN(11)}, fmt.Sprint("g", rng.IntN(4))
		if rng.IntN(4) == 0 {
			delete(rows, m.key)
			s.line(fmt.Sprintf("t %s - %d", m.key, i))
		} else {
			rows[m.key], groupOf[m.key] = m, g
			s.line(fmt.Sprintf("t %s %s,%d %d", m.key, g, m.n, i))
		}
	}
	groups := map[string][]member{}
	for key, m := range rows {
		groups[groupOf[key]] = append(groups[groupOf[key]], m)
	}
	return groups
}
