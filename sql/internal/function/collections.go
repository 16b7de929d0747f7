package function

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// maxHistogram is the maximum number of keys of a HISTOGRAM.
const maxHistogram = 1000

// collectedMax is the maximum size of a collection without a limit setting. Each update rewrites the whole
// collection, so the cost of a group grows with the square of its size.
const collectedMax = 10_000

func defineCollections(l *library) {
	l.category = categoryAggregate
	l.define("COLLECT_LIST", "Returns all values, including NULL, in the order of arrival. The setting ksql.functions.collect_list.limit limits their number.").
		aggregate("value T -> ARRAY<T>", newCollect(false))
	l.define("COLLECT_SET", "Returns the distinct values, including NULL, in the order of arrival. The setting ksql.functions.collect_set.limit limits their number.").
		aggregate("value T -> ARRAY<T>", newCollect(true))
	l.define("HISTOGRAM", "Returns how often each of the first 1,000 distinct values occurs.").
		aggregate("value STRING -> MAP<STRING, BIGINT>", newHistogram)
	l.define("ATTR", "Returns the value if all rows have the same value, and otherwise NULL.").aggregate("value T -> T", newAttribute)
	l.define("COUNT_DISTINCT", "Returns the number of distinct values that are not NULL. Above 1,000, the result is an estimate with a standard error of about 1%.").
		aggregate("value T -> BIGINT", newSketch)
}

func (c *Call) limitSetting() string { return "ksql.functions." + strings.ToLower(c.Name) + ".limit" }

// limit returns the limit setting of the function. A missing or negative limit means no limit.
func (c *Call) limit() (int, error) {
	name := c.limitSetting()
	text, ok := c.registry.settings[name]
	limit, err := strconv.Atoi(strings.TrimSpace(text))
	switch {
	case !ok || limit < 0:
		return math.MaxInt, nil
	case err != nil:
		return 0, sqlerr.New(sqlerr.Property, nil, "invalid value %q for %s: must be an integer", text, name)
	}
	return limit, nil
}

// newCollect implements COLLECT_LIST or COLLECT_SET. A NULL state has overflowed, and has lost its elements. It
// stays NULL, also after CREATE OR REPLACE has set a limit.
func newCollect(distinct bool) func(*Call) (*Aggregate, error) {
	return func(c *Call) (*Aggregate, error) {
		limit, err := c.limit()
		overflows := c.registry.bounded && limit >= math.MaxInt32 // the default of the setting
		if overflows {
			limit = collectedMax + 1
		}
		a := &Aggregate{Init: list(), Idempotent: distinct, Collects: true, Unlimited: limit >= math.MaxInt32}
		a.Add = func(state row.Value, args []row.Value) (row.Value, error) {
			if state.IsNull() || len(state.Elems()) >= limit || distinct && index(state.Elems(), args[0]) >= 0 {
				return state, nil
			}
			return row.List(slices.Concat(state.Elems(), args)), nil
		}
		a.Merge = func(a, b row.Value) (row.Value, error) {
			if a.IsNull() || b.IsNull() {
				return row.Null, nil
			}
			values := slices.Concat(a.Elems(), b.Elems())
			if distinct {
				values = NewSet(values).values
			}
			return row.List(values[:min(limit, len(values))]), nil
		}
		if c.registry.reversible && limit < math.MaxInt32 {
			a.Limit = limit
			a.Full = func(state row.Value) bool { return len(state.Elems()) >= limit }
			a.Refill = func(values iter.Seq2[row.Value, int64]) row.Value { return firstValues(values, limit) }
		}
		if !distinct || a.Full != nil {
			a.Undo = removeLast
		}
		if overflows {
			c.overflowing(a)
		}
		return a, err
	}
}

func firstValues(values iter.Seq2[row.Value, int64], limit int) row.Value {
	var all []row.Value
	for v, count := range values {
		for range min(count, int64(limit-len(all))) {
			all = append(all, v)
		}
		if len(all) == limit {
			break
		}
	}
	return row.List(all)
}

// overflowing makes the result of a collection NULL while it has more than collectedMax elements. Unless rows
// can be removed, the state then becomes NULL too, so that further rows cost nothing.
func (c *Call) overflowing(a *Aggregate) {
	overflowed := func(state row.Value) bool { return state.IsNull() || len(state.Elems()) > collectedMax }
	checked := func(state row.Value, err error) (row.Value, error) {
		if !overflowed(state) {
			return state, err
		}
		if !c.registry.reversible {
			state = row.Null
		}
		return state, TooManyError(fmt.Sprintf("the collection has more than %d elements; set %s to keep more, or only the first ones", collectedMax, c.limitSetting()))
	}
	add, merge := a.Add, a.Merge
	a.Add = func(state row.Value, args []row.Value) (row.Value, error) {
		if overflowed(state) {
			return state, nil
		}
		return checked(add(state, args))
	}
	a.Merge = func(x, y row.Value) (row.Value, error) {
		switch {
		case overflowed(x):
			return x, nil
		case overflowed(y):
			return y, nil
		}
		return checked(merge(x, y))
	}
	a.Result = func(state row.Value) row.Value {
		if overflowed(state) {
			return row.Null
		}
		return state
	}
}

// TooManyError is the ErrOverflow of a collection.
type TooManyError string

func (e TooManyError) Error() string { return string(e) }

func (TooManyError) Unwrap() error { return ErrOverflow }

func removeLast(state row.Value, args []row.Value) (row.Value, error) {
	values := state.Elems()
	for i, v := range slices.Backward(values) {
		if row.Equal(v, args[0]) {
			return row.List(slices.Concat(values[:i], values[i+1:])), nil
		}
	}
	return state, nil
}

func newHistogram(c *Call) (*Aggregate, error) {
	a := newCounter(maxHistogram)
	if c.registry.reversible {
		a.Full = func(state row.Value) bool { return len(state.Elems()) == 2*maxHistogram }
		a.Refill = func(values iter.Seq2[row.Value, int64]) row.Value {
			var pairs []row.Value
			for v, count := range values {
				if pairs = append(pairs, v, row.Int(count)); len(pairs) == 2*maxHistogram {
					break
				}
			}
			return row.Map(pairs)
		}
	}
	return a, nil
}

// newCounter returns an aggregate whose state maps up to limit values to their counts.
func newCounter(limit int) *Aggregate {
	count := func(pairs []row.Value, v row.Value, n int64) []row.Value {
		for i := 0; i < len(pairs); i += 2 {
			if row.Equal(pairs[i], v) {
				if pairs[i+1] = row.Int(pairs[i+1].Int() + n); pairs[i+1].Int() <= 0 {
					return slices.Delete(pairs, i, i+2)
				}
				return pairs
			}
		}
		if n > 0 && len(pairs)/2 < limit {
			return append(pairs, v, row.Int(n))
		}
		return pairs
	}
	by := func(n int64) func(row.Value, []row.Value) (row.Value, error) {
		return func(state row.Value, args []row.Value) (row.Value, error) {
			return row.Map(count(slices.Clone(state.Elems()), args[0], n)), nil
		}
	}
	merge := func(a, b row.Value) (row.Value, error) {
		pairs := slices.Clone(a.Elems())
		for entry := range slices.Chunk(b.Elems(), 2) {
			pairs = count(pairs, entry[0], entry[1].Int())
		}
		return row.Map(pairs), nil
	}
	return &Aggregate{Init: row.Map(nil), Add: by(1), Undo: by(-1), Merge: merge}
}

func newAttribute(*Call) (*Aggregate, error) {
	a := newCounter(math.MaxInt)
	a.StateKind, a.Brief = types.KindArray, newCounter(2)
	a.Result = func(state row.Value) row.Value {
		if pairs := state.Elems(); len(pairs) == 2 {
			return pairs[0]
		}
		return row.Null
	}
	return a, nil
}
