package exec

import (
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/sql/internal/expr"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// sharersMax is the number of calls that can share the entries of a store. Each has a bit of one byte.
const sharersMax = 8

// markDistinct clears, in each row of a batch, the flag of each DISTINCT call whose arguments the group has seen
// before. The windows of the aggregation, if any, are tumbling.
//
//	key:   group | number of the first call that shares the entry | arguments | window, if any
//	value: one bit for each of those calls that has seen the arguments
func markDistinct(s stream, g *aggregator, rules Rules) stream {
	w, sets := g.n.Windows, sharers(g.n.Calls, rules)
	store := streams.RawStore{Name: g.n.Name + "-seen", Expiring: w != nil}
	return streams.Transform(s, func(task streams.Task, emit func(item)) func(item) {
		seen := task.Open(store)
		var key []byte
		mark := func(group, in row.Row, start int64) {
			for _, set := range sets {
				var wanted byte
				for bit, i := range set {
					if in[g.calls[i].flag].Bool() {
						wanted |= 1 << bit
					}
				}
				if wanted == 0 {
					continue
				}
				first := &g.calls[set[0]]
				key = appendKey(binary.AppendUvarint(appendKey(key[:0], group), uint64(set[0])), in[first.from:first.to])
				if w != nil {
					key = streams.TimedKey(key, start)
				}
				fresh := setBits(seen, key, wanted)
				for bit, i := range set {
					in[g.calls[i].flag] = row.Bool(fresh&(1<<bit) != 0)
				}
			}
		}
		return func(it item) {
			var start int64
			if w != nil {
				closed := task.Now(it.Time) - w.GraceMs
				if start = it.Time - it.Time%w.SizeMs; start < seen.Expire(closed-closed%w.SizeMs) {
					emit(it) // the aggregation counts it as late
					return
				}
			}
			for i := range it.Value[0].Int() {
				mark(it.Key, g.inputOf(it.Value, i), start)
			}
			emit(it)
		}
	}, store)
}

// sharers returns the numbers of the DISTINCT calls. Calls whose arguments are the same columns are in
// one set. A call that CREATE OR REPLACE appends does not move the others.
func sharers(calls []plan.Call, rules Rules) (sets [][]int) {
	for i, c := range calls {
		if !c.Distinct {
			continue
		}
		at := slices.IndexFunc(sets, func(set []int) bool {
			return rules.Multisets && len(set) < sharersMax && slices.EqualFunc(calls[set[0]].Args, c.Args, sameColumn)
		})
		if at < 0 {
			at, sets = len(sets), append(sets, nil)
		}
		sets[at] = append(sets[at], i)
	}
	return sets
}

func sameColumn(a, b *expr.Expr) bool {
	i, aIsColumn := a.ColumnIndex()
	j, bIsColumn := b.ColumnIndex()
	return aIsColumn && bIsColumn && i == j
}

// setBits sets bits in the value of a key, and returns those that were not set before.
func setBits(seen streams.RawState, key []byte, bits byte) (fresh byte) {
	var before byte
	if value := seen.Get(key); value != nil {
		before = value[0]
	}
	if bits&^before != 0 {
		seen.Put(key, []byte{before | bits})
	}
	return bits &^ before
}

// firstTime adds a key to a set, and reports whether the key is new.
func firstTime(seen streams.RawState, key []byte) bool { return setBits(seen, key, 1) != 0 }
