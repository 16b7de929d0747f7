package function

import (
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// Counted returns an aggregate of the type t that also counts its values that are not NULL. Its result is
// NULL for fewer values than a minimum, and otherwise what finish computes from the result of a. a must
// have one argument, and Undo.
func (a *Aggregate) Counted(minimum int64, t *types.Type, finish func(result row.Value, count int64) row.Value) *Aggregate {
	counted := invertible(list(row.Int(0), a.Init), func(state row.Value, args []row.Value, sign int64) (row.Value, error) {
		update := a.Add
		if sign < 0 {
			update = a.Undo
		}
		inner, err := update(state.Elems()[1], args)
		return list(row.Int(state.Elems()[0].Int()+sign), inner), err
	})
	counted.Type, counted.StateKind = t, types.KindStruct
	counted.Merge = func(x, y row.Value) (row.Value, error) {
		inner, err := a.Merge(x.Elems()[1], y.Elems()[1])
		return list(row.Int(x.Elems()[0].Int()+y.Elems()[0].Int()), inner), err
	}
	counted.Result = func(state row.Value) row.Value {
		count, result := state.Elems()[0].Int(), a.Result(state.Elems()[1])
		if count < minimum || result.IsNull() {
			return row.Null
		}
		return finish(result, count)
	}
	return counted
}
