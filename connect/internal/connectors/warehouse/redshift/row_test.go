package redshift

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
)

// The runs of random upserts and deletes have the effect of the rows, and there is at most one run for
// each set of columns.
func TestPlan(t *testing.T) {
	layout := &tabular.Layout{Columns: make([]tabular.Column, 3)}
	apply := func(rows []*row) map[string][3]any {
		table := map[string][3]any{"0\x00": {"0", "old", "old"}, "1\x00": {"1", "old", "old"}}
		for _, r := range rows {
			values := table[r.key()]
			for i := range values {
				if r.Has(i) {
					values[i] = r.Values[i]
				}
			}
			table[r.key()] = values
			if r.Delete {
				delete(table, r.key())
			}
		}
		return table
	}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		rows := make([]*row, 1+random.IntN(30))
		for n := range rows {
			shape, values := []byte{1, 0, 0}, []any{fmt.Sprint(random.IntN(5)), nil, nil}
			for i := 1; i < len(shape); i++ {
				shape[i] = byte(random.IntN(2))
				if shape[i] == 1 && random.IntN(4) > 0 {
					values[i] = fmt.Sprint(n)
				}
			}
			rows[n] = &row{Row: tabular.Row{Layout: layout, Values: values, Shape: string(shape), Keys: []int{0}, Delete: random.IntN(6) == 0}}
		}
		want, runs := apply(rows), plan(rows, true)
		if got := apply(slices.Concat(runs...)); !maps.Equal(got, want) || !maps.Equal(apply(rows), want) || len(runs) > 5 {
			t.Fatalf("seed %d: %d runs give %v, want %v", seed, len(runs), got, want)
		}
	}
}
