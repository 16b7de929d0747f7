package exec

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
)

// retractable returns a variant of an aggregate function that supports Undo. Its state is a list in
// which each distinct combination of arguments is followed by the number of rows that have it. The
// result is computed from this list. It is for queries without Rules.Multisets.
func retractable(c plan.Call) *function.Aggregate {
	width := len(c.Args) + 1
	count := func(step int64) func(row.Value, []row.Value) (row.Value, error) {
		return func(state row.Value, args []row.Value) (row.Value, error) {
			list := state.Elems()
			i := 0
			for i < len(list) && !row.Row(list[i:i+width-1]).Equal(args) {
				i += width
			}
			if i == len(list) {
				return row.List(slices.Concat(list, args, []row.Value{row.Int(step)})), nil
			}
			list = slices.Clone(list)
			if n := list[i+width-1].Int() + step; n != 0 {
				list[i+width-1] = row.Int(n)
				return row.List(list), nil
			}
			return row.List(slices.Delete(list, i, i+width)), nil
		}
	}
	return &function.Aggregate{Type: c.Type, Add: count(1), Undo: count(-1), Result: func(state row.Value) row.Value {
		total := c.Init
		for entry := range slices.Chunk(state.Elems(), width) {
			n := entry[width-1].Int()
			if c.Name != "TOPK" { // the other functions ignore repetitions
				n = min(n, 1)
			}
			for range n {
				if v, err := c.Add(total, entry[:width-1]); err == nil {
					total = v
				}
			}
		}
		return c.Result(total)
	}}
}
