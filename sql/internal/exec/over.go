package exec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

func (b *builder) distinct(n *plan.Distinct, input flow) flow {
	store := streams.RawStore{Name: n.Name}
	return input.then(func(task streams.Task, next func(record)) func(record) {
		seen := task.Open(store)
		var key []byte
		return func(r record) {
			if key = appendKey(key[:0], r.row[:n.Prefix()]); !r.null && firstTime(seen, key) {
				next(r)
			}
		}
	}, store)
}

// step advances one function of an Over by a row. state is NULL before the first row of a partition.
// isNew remembers arguments, and reports whether the partition sees them for the first time.
type step func(state row.Value, r row.Row, isNew func(args row.Row) bool) (next, result row.Value)

// over keeps one value for each call and each of its partitions.
func (b *builder) over(n *plan.Over, input flow) flow {
	store, codec := streams.RawStore{Name: n.Name}, b.arena.plainCodec(1)
	steps, partitions := make([]step, len(n.Calls)), make([][]evaluator, len(n.Calls))
	for i, c := range n.Calls {
		steps[i], partitions[i] = b.step(c), b.compile(c.PartitionBy)
	}
	return input.then(func(task streams.Task, next func(record)) func(record) {
		states, out := task.Open(store), make(row.Row, len(n.Columns))
		var key, value, member []byte
		isNew := func(args row.Row) bool {
			member = row.AppendKey(append(member[:0], key...), row.List(args))
			return firstTime(states, member)
		}
		return func(r record) {
			if r.null {
				task.Drop()
				return
			}
			results := out[copy(out, r.row):]
			for i, step := range steps {
				key = binary.AppendUvarint(key[:0], uint64(i))
				for _, f := range partitions[i] {
					key = row.AppendKey(key, f(r.row))
				}
				state := codec.mustDecode(states.Get(key))
				state[0], results[i] = step(state[0], r.row, isNew)
				value = codec.append(value[:0], state)
				states.Put(key, value)
			}
			r.row = out
			next(r)
			releaseRow(out)
		}
	}, store)
}

// recent appends a value to a list, and keeps the last n values.
func recent(list, v row.Value, n int) row.Value {
	all := append(slices.Clip(list.Elems()), v)
	return row.List(all[max(0, len(all)-n):])
}

func (b *builder) step(c plan.OverCall) step {
	args := b.compileArgs(c.Args)
	switch c.Kind {
	case plan.RowNumber:
		return func(state row.Value, _ row.Row, _ func(row.Row) bool) (row.Value, row.Value) {
			return row.Int(state.Int() + 1), row.Int(state.Int() + 1)
		}
	case plan.Lag:
		return func(state row.Value, r row.Row, _ func(row.Row) bool) (row.Value, row.Value) {
			next := recent(state, args[0](r), c.Rows)
			if earlier := state.Elems(); len(earlier) == c.Rows {
				return next, earlier[0]
			}
			return next, args[1](r)
		}
	}
	return b.running(c, args)
}

// running computes an aggregate over a frame. For an unbounded frame, the state is a list with the
// state of the aggregate. Otherwise it lists the arguments of the rows in the frame, with NULL for
// a row that FILTER rejects.
func (b *builder) running(c plan.OverCall, args []evaluator) step {
	keep := func(row.Row) bool { return true }
	if c.Filter != nil {
		keep = c.Filter.Predicate(b.problem)
	}
	remembers := b.env.Rules.Multisets && c.Inner != nil && c.Rows == ast.Unbounded
	if remembers {
		c.Aggregate = c.Inner
	}
	if c.Brief != nil {
		c.Aggregate = c.Brief
	}
	add := func(total, in row.Value) row.Value {
		if in.IsNull() {
			return total
		}
		next, err := c.Add(total, in.Elems())
		if err != nil {
			b.problem(fmt.Errorf("cannot compute %s: %w", c.Text, err))
		}
		if err != nil && !errors.Is(err, function.ErrOverflow) {
			return total
		}
		return next
	}
	return func(state row.Value, r row.Row, isNew func(row.Row) bool) (row.Value, row.Value) {
		in, total := row.Null, c.Init
		if keep(r) {
			values := b.arena.row(len(args))
			evaluate(values, args, r)
			if !remembers || isNew(values) {
				in = row.List(values)
			}
		}
		if c.Rows == ast.Unbounded {
			if !state.IsNull() {
				total = state.Elems()[0]
			}
			total = add(total, in)
			return row.List([]row.Value{total}), c.Result(total)
		}
		state = recent(state, in, c.Rows+1)
		for _, in := range state.Elems() {
			total = add(total, in)
		}
		return state, c.Result(total)
	}
}
