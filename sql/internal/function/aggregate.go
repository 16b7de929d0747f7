package function

import (
	"iter"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// Aggregate computes one call of an aggregate function. It is safe for concurrent use.
//
// The state of a group is one immutable value, which callers store with row.AppendValue. A new
// state may point into the old state and into the arguments. The layout of each state is stored
// data and must not change.
type Aggregate struct {
	Type *types.Type // of the result
	Init row.Value   // the state of an empty group

	// Add and Undo return the state with and without a row. The arguments do not include the
	// constant ones. Undo is nil if the function cannot aggregate a table.
	Add, Undo func(state row.Value, args []row.Value) (row.Value, error)
	// Merge returns the state of the union of two groups, of which a is the earlier.
	Merge  func(a, b row.Value) (row.Value, error)
	Result func(state row.Value) row.Value

	// StateKind is the kind of the state that ksqlDB stores in the format of the source.
	StateKind types.Kind
	// Idempotent reports whether repeated values do not affect the result. If so, Distinct returns
	// an equivalent aggregate that has Undo.
	Idempotent bool
	// Associative reports whether Merge gives exactly the state that Add would give for the rows of both groups,
	// and whether the size of a state is bounded. Add and Merge then fail only with ErrOverflow.
	Associative bool
	// Collects reports whether a List of arguments is a valid second state for Merge, which then adds them all.
	Collects bool
	// Unlimited reports whether the state is a collection without a limit.
	Unlimited bool
	// Inner is the aggregate to which Distinct passes the arguments, or nil.
	Inner *Aggregate
	// Brief is an equivalent aggregate without Undo, whose state stops growing, or nil.
	Brief *Aggregate
	// Full reports whether a state may have omitted rows because of a limit. If Undo makes room in such a
	// state, the caller must replace it by the result of Refill for the remaining values and their counts.
	// Both are nil without a limit, and unless the registry is Reversible. If the aggregate is Idempotent, the
	// caller must call Undo only for the last occurrence of a value.
	Full   func(state row.Value) bool
	Refill func(values iter.Seq2[row.Value, int64]) row.Value
	// Limit is the limit of Full, if a setting chooses it. A state is not valid with another limit.
	Limit int
}

// Aggregate returns the implementation of an aggregate function.
func (c *Call) Aggregate() (*Aggregate, error) {
	a, err := c.overload.aggregate(c)
	if err != nil {
		return nil, err
	}
	a.Type = c.Type
	if a.Result == nil {
		a.Result = func(state row.Value) row.Value { return state }
	}
	if a.StateKind == types.KindNull {
		a.StateKind = c.Type.Kind
	}
	if a.Brief != nil {
		a.Brief.Type, a.Brief.Result, a.Brief.Undo = a.Type, a.Result, nil
	}
	return a, nil
}

// aggregate adds a signature of an aggregate function.
func (d *definition) aggregate(signature string, create func(*Call) (*Aggregate, error)) *definition {
	return d.add(signature, Overload{aggregate: create})
}

func list(values ...row.Value) row.Value { return row.List(values) }
