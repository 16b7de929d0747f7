package pgfunc

import (
	"slices"
	"strings"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

func arrayOf(texts []string) []any {
	all := make([]any, len(texts))
	for i, text := range texts {
		all[i] = text
	}
	return all
}

// element returns the element at a position that starts at 1, or NULL.
func element(array []any, position int64) any {
	if position < 1 || position > int64(len(array)) {
		return nil
	}
	return array[position-1]
}

// Elements turns a function that returns an array into one that returns a set.
func Elements(eval Eval) func(*Call, []any, func(any) bool) {
	return func(c *Call, a []any, yield func(any) bool) {
		array, _ := eval(c, a).([]any)
		slices.Values(array)(yield)
	}
}

func equalTo(v any) func(any) bool {
	return func(other any) bool { return pg.Compare(v, other) == 0 }
}

func joinArrays(a, b any) any {
	x, _ := a.([]any)
	y, _ := b.([]any)
	if a == nil && b == nil {
		return nil
	}
	checkSize(int64(pg.Size(x...) + pg.Size(y...)))
	return slices.Concat(x, y)
}

func defineArrays(l Library) {
	bound := func(of func([]any) int) Eval {
		return of2(func(array []any, dimension int64) any {
			if len(array) == 0 || dimension != 1 {
				return nil
			}
			return int64(of(array))
		})
	}
	l.Define("[](T[], int8) T", of2(element))
	l.Define("[](T[], int8, int8) T[]", of3(func(array []any, from, to int64) []any {
		to = min(max(to, 0), int64(len(array)))
		return array[min(max(from, 1)-1, to):to]
	}))
	l.Define("array_length array_upper(T[], int4) int4", bound(func(array []any) int { return len(array) }))
	l.Define("array_lower(T[], int4) int4", bound(func([]any) int { return 1 }))
	l.Define("cardinality(T[]) int4", of1(func(array []any) int64 { return int64(len(array)) }))
	l.Define("? || array_cat(T[], T[]) T[]", func(_ *Call, a []any) any { return joinArrays(a[0], a[1]) })
	l.Define("? || array_append(T[], T) T[]", func(_ *Call, a []any) any { return joinArrays(a[0], a[1:]) })
	l.Define("? || array_prepend(T, T[]) T[]", func(_ *Call, a []any) any { return joinArrays(a[:1], a[1]) })
	l.Define("? array_remove(T[], T) T[]", func(_ *Call, a []any) any {
		if a[0] == nil {
			return nil
		}
		return slices.DeleteFunc(slices.Clone(a[0].([]any)), equalTo(a[1]))
	})
	l.Define("? array_position(T[], T) int4", func(_ *Call, a []any) any {
		array, _ := a[0].([]any)
		if i := slices.IndexFunc(array, equalTo(a[1])); i >= 0 {
			return int64(i + 1)
		}
		return nil
	})
	l.Define("&&(T[], T[]) bool", of2(func(x, y []any) bool {
		keys := map[string]bool{}
		for _, v := range x {
			keys[string(pg.AppendKey(nil, v))] = v != nil
		}
		return slices.ContainsFunc(y, func(v any) bool { return keys[string(pg.AppendKey(nil, v))] })
	}))
	l.Define("array_to_string(T[], text) text", func(c *Call, a []any) any {
		return joined(c.Env, a[0].([]any), func(int) pg.Type { return c.Args[0].Elem() }, a[1].(string))
	})
	l.Define("? string_to_array(text, text) text[]", func(_ *Call, a []any) any {
		switch {
		case a[0] == nil:
			return nil
		case a[0] == "" || a[1] == nil:
			return arrayOf(strings.Split(a[0].(string), ""))
		}
		return split(a[0].(string), a[1].(string))
	})
	l.DefineSet("unnest(T[]) T", Elements(first))
	l.DefineSet("generate_subscripts(T[], int4) int4", func(_ *Call, a []any, yield func(any) bool) {
		for i := range a[0].([]any) {
			if a[1] != int64(1) || !yield(int64(i+1)) {
				return
			}
		}
	})
	l.DefineSet("generate_series($, $, $?) $; int4 int8", func(_ *Call, a []any, yield func(any) bool) {
		step := optional(a, 2, int64(1))
		series(a, pg.Compare(step, int64(0)), func(v any) any { return v.(int64) + step }, yield)
	})
	l.DefineSet("generate_series(numeric, numeric, numeric?) numeric", func(_ *Call, a []any, yield func(any) bool) {
		step := optional(a, 2, pg.DecimalOf(1))
		series(a, step.Sign(), func(v any) any { return v.(pg.Decimal).Add(step) }, yield)
	})
	l.DefineSet("generate_series($, $, interval) $; timestamp timestamptz", func(c *Call, a []any, yield func(any) bool) {
		step := a[2].(pg.Span)
		series(a, pg.Compare(step, pg.Span{}), func(v any) any { return c.after(v.(int64), step) }, yield)
	})
}

// series yields the values from the first argument to the second. It also ends at an overflow.
func series(a []any, direction int, next func(any) any, yield func(any) bool) {
	require(direction != 0, "step size cannot equal zero")
	for v, last := a[0], a[1]; pg.Compare(v, last) != direction && yield(v); {
		following := next(v)
		if pg.Compare(following, v) != direction {
			return
		}
		v = following
	}
}
