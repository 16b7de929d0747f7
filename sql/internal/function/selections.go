package function

import (
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

func defineSelections(l *library) {
	l.category = categoryAggregate
	l.define("MAX", "Returns the largest value that is not NULL.").each(orderedTypes()...).aggregate("value $ -> $", newExtreme(1)).returning(firstType)
	l.define("MIN", "Returns the smallest value that is not NULL.").each(orderedTypes()...).aggregate("value $ -> $", newExtreme(-1)).returning(firstType)
	l.define("TOPK", "Returns the k largest values in descending order. With other columns, the elements are structs with the fields `sort_col`, `col0`, `col1` and so on.").
		each(orderedTypes()...).aggregate("value $, others ANY..., k INT! -> ARRAY<ANY>", newTop(false)).returning(topType)
	l.define("TOPKDISTINCT", "Returns the k largest distinct values in descending order.").
		each(orderedTypes()...).aggregate("value $, k INT! -> ARRAY<$>", newTop(true)).returning(topType)
	byOffset := func(name, which string, latest bool) {
		l.define(name, "Returns the value, or the n values, that arrived "+which+". NULL values are ignored unless ignore_nulls is false.").
			aggregate("value T, [ignore_nulls BOOLEAN!] -> T", newByOffset(latest)).
			aggregate("value T, n INT!, [ignore_nulls BOOLEAN!] -> ARRAY<T>", newByOffset(latest))
	}
	byOffset("EARLIEST_BY_OFFSET", "first", false)
	byOffset("LATEST_BY_OFFSET", "last", true)
}

func newExtreme(sign int) func(*Call) (*Aggregate, error) {
	return func(c *Call) (*Aggregate, error) {
		return &Aggregate{
			Idempotent:  true,
			Associative: c.Type.Kind != types.KindString && c.Type.Kind != types.KindBytes,
			Add:         func(state row.Value, args []row.Value) (row.Value, error) { return extreme(state, args[0], sign), nil },
			Merge:       func(a, b row.Value) (row.Value, error) { return extreme(a, b, sign), nil },
		}, nil
	}
}

// size returns the constant argument with index i, which must be positive.
func (c *Call) size(i int) (int, error) {
	n := c.given[i].Value.Int()
	if n < 1 {
		return 0, sqlerr.New(sqlerr.Arguments, nil, "invalid value %d for argument %d of %s: must be positive", n, i+1, c.Name)
	}
	return int(n), nil
}

func topType(args []*types.Type) *types.Type {
	if len(args) == 2 {
		return types.Array(args[0])
	}
	fields := []types.Field{{Name: "sort_col", Type: args[0]}}
	for i, t := range args[1 : len(args)-1] {
		fields = append(fields, types.Field{Name: "col" + strconv.Itoa(i), Type: t})
	}
	return types.Array(types.Struct(fields...))
}

// newTop keeps the result as the state. Of equal values, the earlier ones come first.
func newTop(distinct bool) func(*Call) (*Aggregate, error) {
	return func(c *Call) (*Aggregate, error) {
		k, err := c.size(len(c.Args) - 1)
		structs := len(c.Args) > 2
		descending := func(a, b row.Value) int {
			if structs {
				a, b = a.Elems()[0], b.Elems()[0]
			}
			return row.Compare(b, a)
		}
		merge := func(a, b row.Value) (row.Value, error) {
			top := slices.Concat(a.Elems(), b.Elems())
			slices.SortStableFunc(top, descending)
			if distinct {
				top = slices.CompactFunc(top, row.Equal)
			}
			return row.List(top[:min(k, len(top))]), nil
		}
		add := func(state row.Value, args []row.Value) (row.Value, error) {
			v := args[0]
			if structs {
				v = row.List(slices.Clone(args))
			}
			if top := state.Elems(); args[0].IsNull() || len(top) == k && descending(v, top[k-1]) >= 0 {
				return state, nil
			}
			return merge(state, list(v))
		}
		return &Aggregate{Init: list(), Add: add, Merge: merge, Idempotent: distinct}, err
	}
}

// byOffset keeps the first or last values of a group. In the state, sequence numbers and values
// alternate in the order of arrival. The numbers order the values of sessions that merge.
type byOffset struct {
	latest, single, ignoreNulls bool
	n                           int
	sequence                    atomic.Int64
}

func newByOffset(latest bool) func(*Call) (*Aggregate, error) {
	return func(c *Call) (_ *Aggregate, err error) {
		o := &byOffset{latest: latest, single: true, ignoreNulls: true, n: 1}
		kind := types.KindStruct
		for i := 1; i < len(c.Args); i++ {
			if c.Args[i].Kind == types.KindBoolean {
				o.ignoreNulls = c.given[i].Value.Bool()
			} else {
				o.single, kind = false, types.KindArray
				o.n, err = c.size(i)
			}
		}
		return &Aggregate{Init: list(), Add: o.add, Merge: o.merge, Result: o.result, StateKind: kind}, err
	}
}

func (o *byOffset) add(state row.Value, args []row.Value) (row.Value, error) {
	pairs := state.Elems()
	if args[0].IsNull() && o.ignoreNulls || !o.latest && len(pairs) == 2*o.n {
		return state, nil
	}
	sequence := o.sequence.Add(1)
	if len(pairs) > 0 && pairs[len(pairs)-2].Int() >= sequence {
		// Another process wrote the state.
		sequence = pairs[len(pairs)-2].Int() + 1
		o.sequence.Store(sequence)
	}
	return o.trim(slices.Concat(pairs, []row.Value{row.Int(sequence), args[0]})), nil
}

func (o *byOffset) trim(pairs []row.Value) row.Value {
	kept := min(len(pairs), 2*o.n)
	if o.latest {
		return row.List(pairs[len(pairs)-kept:])
	}
	return row.List(pairs[:kept])
}

func (o *byOffset) merge(a, b row.Value) (row.Value, error) {
	pairs := slices.Collect(slices.Chunk(slices.Concat(a.Elems(), b.Elems()), 2))
	slices.SortStableFunc(pairs, func(x, y []row.Value) int { return row.Compare(x[0], y[0]) })
	return o.trim(slices.Concat(pairs...)), nil
}

func (o *byOffset) result(state row.Value) row.Value {
	if o.single {
		return optional(state.Elems(), 1, row.Null)
	}
	values := make([]row.Value, len(state.Elems())/2)
	for i := range values {
		values[i] = state.Elems()[2*i+1]
	}
	return row.List(values)
}
