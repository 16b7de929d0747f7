package exec

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

type joiner = streams.Joiner[row.Row, row.Row, row.Row]

// pairing builds the rows of a join.
type pairing struct {
	n     *plan.Join
	arena *arena
	cond  func(row.Row) bool // nil without a further condition
}

func (b *builder) pairing(n *plan.Join) pairing {
	p := pairing{n: n, arena: b.arena}
	if n.Cond != nil {
		p.cond = n.Cond.Predicate(b.problem)
	}
	if n.Method == plan.TableTable { // the key of a subquery can contain NULL, which equals nothing
		further := p.cond
		p.cond = func(r row.Row) bool {
			return !slices.ContainsFunc(r[:n.KeyLen], row.Value.IsNull) && (further == nil || further(r))
		}
	}
	return p
}

// row returns the joined row. A missing side is nil.
func (p pairing) row(left, right row.Row) row.Row {
	out, prefix := p.arena.row(len(p.n.Columns)), p.n.Prefix()
	copy(out[prefix:], left)
	copy(out[len(out)-len(right):], right)
	if left == nil {
		left = right
	}
	copy(out[:prefix], left)
	return out
}

func (p pairing) matches(left, right row.Row) bool {
	return p.cond == nil || p.cond(p.row(left, right))
}

func optional(r *row.Row) row.Row {
	if r == nil {
		return nil
	}
	return *r
}

// joiner returns the joiner of the streams library, whose left side is the right input for a RIGHT
// JOIN. If checked is set, a LEFT or RIGHT JOIN treats a partner that fails the condition as missing.
func (p pairing) joiner(checked bool) joiner {
	switch p.n.Kind {
	case ast.LeftJoin:
		return streams.Left(func(left row.Row, right *row.Row) row.Row {
			if right != nil && checked && !p.matches(left, *right) {
				right = nil
			}
			return p.row(left, optional(right))
		})
	case ast.RightJoin:
		return streams.Left(func(right row.Row, left *row.Row) row.Row {
			if left != nil && checked && !p.matches(*left, right) {
				left = nil
			}
			return p.row(optional(left), right)
		})
	case ast.FullJoin:
		return streams.Outer(func(left, right *row.Row) row.Row { return p.row(optional(left), optional(right)) })
	}
	return streams.Inner(p.row)
}

// filters reports whether the condition must be applied to the results of a lookup.
func (p pairing) filters() bool { return p.cond != nil && p.n.Kind == ast.InnerJoin }

// restoreKey gives a key to the unmatched rows that had none during the join, because only a part
// of their key is NULL.
func restoreKey(width int) stage {
	return func(_ streams.Task, next func(record)) func(record) {
		return func(r record) {
			r.nokey = r.nokey && !slices.ContainsFunc(r.row[:width], func(v row.Value) bool { return !v.IsNull() })
			next(r)
		}
	}
}

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

func (b *builder) joinStream(n *plan.Join) stream {
	if n.Method == plan.StreamTable {
		return b.lookUp(n)
	}
	p, left := b.pairing(n), b.stream(b.flow(n.Left), n.Left.Out(), true)
	right, matches := b.stream(b.flow(n.Right), n.Right.Out(), true), p.matches
	before, after := n.Within.BeforeMs, n.Within.AfterMs
	if n.Kind == ast.RightJoin {
		left, right, before, after = right, left, after, before
		matches = func(right, left row.Row) bool { return p.matches(left, right) }
	}
	w := streams.Between(millis(before), millis(after)).Grace(millis(n.Within.GraceMs)).CloseWhenIdle(millis(n.Within.IdleMs))
	if n.Within.Eager && b.env.Rules.Ordered { // whether a row is unmatched must not depend on which side arrives first
		w = w.Grace(0).Retention(millis(n.Within.GraceMs))
	} else if n.Within.Eager {
		w = w.Eager()
	}
	if b.env.Rules.Batches {
		w = w.Segmented()
	}
	return streams.JoinStreamsIf(left, right, n.Name, w, p.joiner(false), matches)
}

// lookUp joins a stream with a table. A query that ends joins with the final rows of the table.
func (b *builder) lookUp(n *plan.Join) stream {
	p, left, right := b.pairing(n), b.flow(n.Left), b.joinable(n.Right)
	if b.q.Mode == plan.PullStream {
		left = b.postpone(left, n.Left.Out(), n.Name+"-waiting")
	}
	right = right.With(b.keyCodec(n.Right.Out()), b.arena.codecOf(n.Right.Out()))
	joined := streams.JoinTable(b.stream(left, n.Left.Out(), true), n.Name, right, p.joiner(true))
	if p.filters() {
		joined = joined.Filter(func(_, r row.Row) bool { return p.cond(r) })
	}
	return joined
}

// postpone keeps the rows of a stream in a store until the end of the input.
func (b *builder) postpone(f flow, shape *plan.Shape, name string) flow {
	store, codec := streams.RawStore{Name: name}, b.arena.codecOf(shape)
	return f.then(func(task streams.Task, next func(record)) func(record) {
		waiting := task.Open(store)
		task.AtEnd(func() {
			for _, value := range waiting.Prefixed(nil) {
				next(record{row: codec.mustDecode(value[8:]), time: int64(binary.BigEndian.Uint64(value))})
			}
		})
		var sequence uint64
		var key, value []byte
		return func(r record) {
			if sequence++; !r.null {
				key = binary.BigEndian.AppendUint64(key[:0], sequence)
				value = codec.append(binary.BigEndian.AppendUint64(value[:0], uint64(r.time)), r.row)
				waiting.Put(key, value)
			}
		}
	}, store)
}

// errNullKeys reports two unmatched rows that a table would have to store under one key.
var errNullKeys = errors.New("both tables of a FULL JOIN have a row whose key is NULL, and the result can hold " +
	"only one: filter such rows out of one table")

func (b *builder) joinTables(n *plan.Join) (joined streams.Table[row.Row, row.Row]) {
	if keepsHistory(n, b.needs[n]) {
		return b.joinWithHistory(n)
	}
	p, left, right := b.pairing(n), b.joinable(n.Left), b.joinable(n.Right)
	switch {
	case n.Method == plan.ForeignKey:
		left = left.With(b.partitionCodec(n.LeftLike, n.Left.Out()), b.arena.codecOf(n.Left.Out()))
		right = right.With(b.partitionCodec(n.RightLike, n.Right.Out()), b.arena.codecOf(n.Right.Out()))
		streams.Use[row.Row](b.b, b.arena.codecOf(&n.Shape))
		foreign := b.compile(n.Foreign)
		joined = streams.JoinForeign(left, right, n.Name, func(_, r row.Row) (row.Row, bool) {
			key := b.arena.row(len(foreign))
			evaluate(key, foreign, r)
			return key, !slices.ContainsFunc(key, row.Value.IsNull)
		}, p.joiner(true))
	case n.Kind == ast.RightJoin:
		joined = streams.JoinTables(right, left, p.joiner(true))
	case n.Kind == ast.FullJoin && b.q.FollowsDatabase():
		joined = streams.JoinTables(left, right, streams.Outer(func(left, right *row.Row) row.Row {
			both := p.row(optional(left), optional(right))
			if left != nil && right != nil && slices.ContainsFunc(both[:n.KeyLen], row.Value.IsNull) {
				b.problem(errNullKeys)
			}
			return both
		}))
	default:
		joined = streams.JoinTables(left, right, p.joiner(true))
	}
	if p.filters() {
		joined = joined.Filter(func(_, r row.Row) bool { return p.cond(r) })
	}
	return joined
}
