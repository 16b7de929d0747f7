package pgfunc

import (
	"math"
	"slices"
	"strings"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// Accumulator is the state of an aggregate for one group.
type Accumulator interface {
	// Add adds the arguments of a row, and returns the number of bytes by which the state grows.
	Add(a []any) int
	// Result returns the result for the rows so far.
	Result() any
}

// Merger is an Accumulator whose result does not depend on how its rows are split into parts. A sum of
// floats is none, because it rounds after each row.
type Merger interface {
	Accumulator
	// Merge adds the rows of another accumulator of the same call, which follow its own.
	Merge(later Accumulator)
}

func (l Library) aggregate(signature string, start func(c *Call) Accumulator) {
	l.add(signature, Overload{Start: start})
}

// fold is an aggregate whose state is one value and a count.
type fold struct {
	call    *Call
	value   any
	count   int64
	convert func(any) any
	combine func(c *Call, state, next any) any
	finish  func(value any, count int64) any
}

func (f *fold) Add(a []any) int {
	next := a[0]
	if f.convert != nil {
		next = f.convert(next)
	}
	f.include(next, 1)
	return 0
}

// include adds the state of further rows.
func (f *fold) include(value any, count int64) {
	if f.count > 0 {
		value = f.combine(f.call, f.value, value)
	}
	f.value, f.count = value, f.count+count
}

func (f *fold) Result() any {
	if f.finish == nil || f.count == 0 {
		return f.value
	}
	return f.finish(f.value, f.count)
}

// exactFold is a fold whose function is associative.
type exactFold struct{ fold }

func (f *exactFold) Merge(later Accumulator) {
	if other := later.(*exactFold); other.count > 0 {
		f.include(other.value, other.count)
	}
}

type counter int64

func (n *counter) Add([]any) int {
	*n++
	return 0
}

func (n *counter) Merge(later Accumulator) {
	*n += *later.(*counter)
}

func (n *counter) Result() any {
	return int64(*n)
}

// collection is an aggregate that keeps the arguments of all rows.
type collection struct {
	values []any
	finish func(values []any) any
}

func (c *collection) Add(a []any) int {
	c.values = append(c.values, a...)
	return pg.Size(a...)
}

func (c *collection) Result() any {
	if len(c.values) == 0 {
		return nil
	}
	return c.finish(slices.Clip(c.values))
}

func plus(_ *Call, state, next any) any {
	switch x := state.(type) {
	case int64:
		y := next.(int64)
		return pg.CheckInteger(x+y, (x+y > x) == (y > 0), pg.Int8)
	case float64:
		y := next.(float64)
		return pg.CheckFloat(x+y, math.IsInf(x, 0) || math.IsInf(y, 0), true)
	case pg.Span:
		return x.Add(next.(pg.Span))
	}
	return state.(pg.Decimal).Add(next.(pg.Decimal))
}

func mean(sum any, count int64) any {
	switch sum := sum.(type) {
	case float64:
		return sum / float64(count)
	case pg.Span:
		return divideSpan(sum, float64(count))
	}
	return sum.(pg.Decimal).Div(pg.DecimalOf(count))
}

func defineAggregates(l Library) {
	folding := func(signature string, combine func(c *Call, state, next any) any, finish func(any, int64) any) {
		l.aggregate(signature, func(c *Call) Accumulator {
			return &exactFold{fold{call: c, convert: c.Env.Cast(c.Args[0], c.Result), combine: combine, finish: finish}}
		})
	}
	rounding := func(signature string, combine func(c *Call, state, next any) any, finish func(any, int64) any) {
		l.aggregate(signature, func(c *Call) Accumulator {
			return &fold{call: c, convert: c.Env.Cast(c.Args[0], c.Result), combine: combine, finish: finish}
		})
	}
	extreme := func(sign int) func(*Call, any, any) any {
		return func(_ *Call, state, next any) any {
			if pg.Compare(state, next) == sign {
				return state
			}
			return next
		}
	}
	const ordered = "; text int2 int4 int8 numeric float4 float8 date time timestamp timestamptz interval text[] int4[] int8[]"
	l.aggregate("count(any?) int8", func(*Call) Accumulator { return new(counter) })
	folding("min($) $"+ordered, extreme(-1), nil)
	folding("max($) $"+ordered, extreme(1), nil)
	folding("bool_and every(bool) bool", extreme(-1), nil)
	folding("bool_or(bool) bool", extreme(1), nil)
	folding("sum($) int8; int2 int4", plus, nil)
	folding("sum(int8) numeric", plus, nil)
	folding("sum($) $; numeric interval", plus, nil)
	rounding("sum(float8) float8", plus, nil)
	rounding("sum(float4) float4", func(c *Call, state, next any) any { return c.Env.Cast(pg.Float8, pg.Float4)(plus(c, state, next)) }, nil)
	folding("avg($) numeric; int2 int4 int8 numeric", plus, mean)
	rounding("avg(float8) float8", plus, mean)
	folding("avg(interval) interval", plus, mean)

	collecting := func(signature string, finish func(c *Call, values []any) any) {
		l.aggregate(signature, func(c *Call) Accumulator {
			return &collection{finish: func(values []any) any { return finish(c, values) }}
		})
	}
	collecting("? array_agg(T) T[]", func(_ *Call, values []any) any { return values })
	collecting("? string_agg(text, text) text", func(_ *Call, values []any) any {
		var parts []string
		for pair := range slices.Chunk(values, 2) {
			separator, _ := pair[1].(string)
			if pair[0] != nil {
				parts = append(parts, separator, pair[0].(string))
			}
		}
		if parts == nil {
			return nil
		}
		return strings.Join(parts[1:], "")
	})
	collecting("? json_agg(any) json", func(c *Call, values []any) any {
		require(!c.Args[0].IsArray(), "json_agg of arrays is not supported")
		var texts []string
		for _, v := range values {
			texts = append(texts, toJSON(c.Env, v, c.Args[0]))
		}
		return "[" + strings.Join(texts, ", ") + "]"
	})

	// The expression of WITHIN GROUP is the last argument of these functions, and the rows are in its order.
	collecting("percentile_cont(float8, float8) float8", func(_ *Call, values []any) any {
		at := fraction(values[0]) * float64(len(values)/2-1)
		low, high := values[2*int(at)+1].(float64), values[2*int(math.Ceil(at))+1].(float64)
		if at == math.Floor(at) {
			return low
		}
		return low + float64((at-math.Floor(at))*(high-low))
	})
	collecting("percentile_disc(float8, T) T", func(_ *Call, values []any) any {
		return values[2*max(1, int(math.Ceil(fraction(values[0])*float64(len(values)/2))))-1]
	})
	collecting("mode(T) T", func(_ *Call, values []any) any {
		best, longest, start := 0, 0, 0
		for i, v := range values {
			if pg.Compare(v, values[start]) != 0 {
				start = i
			}
			if i-start >= longest {
				best, longest = start, i-start+1
			}
		}
		return values[best]
	})
}

// NeedsWithinGroup reports whether an aggregate takes its rows from WITHIN GROUP.
func NeedsWithinGroup(name string) bool {
	return name == "percentile_cont" || name == "percentile_disc" || name == "mode"
}

func fraction(v any) float64 {
	f := v.(float64)
	require(f >= 0 && f <= 1, "the percentile must be between 0 and 1")
	return f
}
