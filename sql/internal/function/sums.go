package function

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

func defineSums(l *library) {
	l.category = categoryAggregate
	l.define("COUNT", "Returns the number of rows, or of the values that are not NULL. COUNT(*) is COUNT().").aggregate("[value T] -> BIGINT", newCount)
	l.define("SUM", "Returns the sum, which has the type of the values. A sum that does not fit into the type is an error.").
		each("INT", "BIGINT", "DECIMAL", "DOUBLE").aggregate("value $ -> $", newSum).returning(firstType)
	l.define("SUM_LIST", "Returns the sum of the elements of all arrays.").each("INT", "BIGINT", "DOUBLE").aggregate("values ARRAY<$> -> $", newSum)
	statistic := func(name, description, signature string, create func(*Call) (*Aggregate, error)) {
		l.define(name, description).each("INT", "BIGINT", "DOUBLE").aggregate(signature, create)
	}
	statistic("AVG", "Returns the mean, or 0 if all values are NULL.", "value $ -> DOUBLE", newAverage)
	statistic("STDDEV_SAMP", "Returns the sample variance, not the standard deviation. Use STDDEV_SAMPLE for that.", "value $ -> DOUBLE",
		newSpread(func(variance float64) float64 { return variance }))
	statistic("STDDEV_SAMPLE", "Returns the sample standard deviation, or 0 for fewer than two values.", "value $ -> DOUBLE", newSpread(math.Sqrt))
	statistic("CORRELATION", "Returns Pearson's correlation coefficient of the rows in which neither value is NULL, or NaN if it is undefined.", "x $, y $ -> DOUBLE", newCorrelation)
}

// invertible returns an aggregate whose update adds a row if sign is 1, and removes it if sign is
// -1. The aggregate ignores rows with a NULL argument.
func invertible(init row.Value, update func(state row.Value, args []row.Value, sign int64) (row.Value, error)) *Aggregate {
	with := func(sign int64) func(row.Value, []row.Value) (row.Value, error) {
		return func(state row.Value, args []row.Value) (row.Value, error) {
			if slices.ContainsFunc(args, row.Value.IsNull) {
				return state, nil
			}
			return update(state, args, sign)
		}
	}
	return &Aggregate{Init: init, Add: with(1), Undo: with(-1)}
}

func newCount(*Call) (*Aggregate, error) {
	a := invertible(row.Int(0), func(state row.Value, _ []row.Value, sign int64) (row.Value, error) {
		return row.Int(state.Int() + sign), nil
	})
	a.Merge = func(a, b row.Value) (row.Value, error) { return row.Int(a.Int() + b.Int()), nil }
	a.Associative = true
	return a, nil
}

func zero(t *types.Type) row.Value {
	if t.Kind == types.KindDouble {
		return row.Double(0)
	}
	return row.Int(0)
}

// ErrOverflow reports that the result of an aggregate does not fit into its type. The state that comes
// with this error is valid, and its result is NULL for as long as it does not fit. A DOUBLE stays infinite.
var ErrOverflow = errors.New("numeric overflow")

// accumulate returns sum + sign*v for numbers of type t. Unless the call wraps around, a sum of integers
// may exceed the type.
func (c *Call) accumulate(sum, v row.Value, sign int64, t *types.Type) row.Value {
	switch wraps := c.wraps && t.Kind != types.KindDecimal; {
	case t.Kind == types.KindDouble:
		return row.Double(sum.Double() + float64(sign)*v.Double())
	case wraps && t.Kind == types.KindInt:
		return row.Int(int64(int32(sum.Int() + sign*v.Int())))
	case !wraps && !(row.Fits(sum, 18) && row.Fits(v, 18)):
		term := new(big.Int).Mul(v.Big(), big.NewInt(sign))
		return row.Big(term.Add(term, sum.Big()))
	}
	return row.Int(sum.Int() + sign*v.Int())
}

// checkSum returns an error if adding v has made a sum of doubles infinite.
func (c *Call) checkSum(sum, before, v row.Value, t *types.Type) error {
	if t.Kind == types.KindDouble && Overflowed(sum.Double(), before, v) && c.checksDoubles() {
		return fmt.Errorf("%w: the sum does not fit into %s", ErrOverflow, t)
	}
	return nil
}

func fits(v row.Value, t *types.Type) bool {
	if t.Kind == types.KindDecimal {
		return row.Fits(v, t.Precision)
	}
	return !v.IsBig() && (t.Kind != types.KindInt || v.Int() == int64(int32(v.Int())))
}

func newSum(c *Call) (*Aggregate, error) {
	t := c.Type
	if t.Kind == types.KindDouble && c.registry.reversible {
		return c.exactly(sumOnly, totals.sum), nil
	}
	add := func(sum row.Value, values []row.Value, sign int64) (row.Value, error) {
		var overflow error
		for _, v := range values {
			before := sum
			sum = c.accumulate(sum, v, sign, t)
			if overflow == nil {
				overflow = c.checkSum(sum, before, v, t)
			}
		}
		if !fits(sum, t) {
			return sum, fmt.Errorf("%w: the sum %s does not fit into %s; cast the values to a larger type", ErrOverflow, row.AppendDecimal(nil, sum, t.Scale), t)
		}
		return sum, overflow
	}
	a := invertible(zero(t), func(sum row.Value, args []row.Value, sign int64) (row.Value, error) {
		if c.Args[0].Kind == types.KindArray {
			args = args[0].Elems()
		}
		return add(sum, args, sign)
	})
	a.Merge = func(a, b row.Value) (row.Value, error) { return add(a, []row.Value{b}, 1) }
	a.Associative = t.Kind != types.KindDouble
	a.Result = func(sum row.Value) row.Value {
		if !fits(sum, t) {
			return row.Null
		}
		return sum
	}
	return a, nil
}

func toDouble(v row.Value, t *types.Type) float64 {
	if t.Kind == types.KindDouble {
		return v.Double()
	}
	return row.DecimalToDouble(v, 0)
}

// newAverage keeps the count and the sum.
func newAverage(c *Call) (*Aggregate, error) {
	t, _ := types.Common(c.Args[0], types.BigInt)
	if t.Kind == types.KindDouble && c.registry.reversible {
		return c.exactly(sumOnly, totals.mean), nil
	}
	combine := func(state row.Value, count int64, sum row.Value, sign int64) (row.Value, error) {
		s := state.Elems()
		total := c.accumulate(s[1], sum, sign, t)
		return list(row.Int(s[0].Int()+count), total), c.checkSum(total, s[1], sum, t)
	}
	a := invertible(list(row.Int(0), zero(t)), func(state row.Value, args []row.Value, sign int64) (row.Value, error) {
		return combine(state, sign, args[0], sign)
	})
	a.StateKind = types.KindStruct
	a.Merge = func(a, b row.Value) (row.Value, error) { return combine(a, b.Elems()[0].Int(), b.Elems()[1], 1) }
	a.Associative = t.Kind != types.KindDouble
	a.Result = func(state row.Value) row.Value {
		if s := state.Elems(); s[0].Int() != 0 {
			return row.Double(toDouble(s[1], t) / float64(s[0].Int()))
		}
		return row.Double(0)
	}
	return a, nil
}

// moments holds the count, the sum, and the sum of squared deviations from the mean.
type moments struct{ count, sum, squares float64 }

func momentsOf(state row.Value) moments {
	s := state.Elems()
	return moments{float64(s[0].Int()), s[1].Double(), s[2].Double()}
}

// plus returns the state of the union of two groups. A negative count in b removes values.
func (a moments) plus(b moments) row.Value {
	union := moments{a.count + b.count, a.sum + b.sum, a.squares + b.squares}
	if union.count == 0 {
		union = moments{}
	} else if a.count != 0 && b.count != 0 {
		difference := float64(b.sum*union.count) - float64(union.sum*b.count)
		union.squares += difference * difference / (a.count * b.count * union.count)
	}
	return list(row.Int(int64(union.count)), row.Double(union.sum), row.Double(union.squares))
}

func finite(values ...float64) bool {
	return !slices.ContainsFunc(values, func(f float64) bool { return math.IsInf(f, 0) || math.IsNaN(f) })
}

// squaresOverflow returns the error for a statistic whose state has overflowed, or nil if that is no failure.
func (c *Call) squaresOverflow() error {
	if !c.checksDoubles() {
		return nil
	}
	return fmt.Errorf("%w: the sum of squares does not fit into %s", ErrOverflow, types.Double)
}

func newSpread(ofVariance func(float64) float64) func(*Call) (*Aggregate, error) {
	return func(c *Call) (*Aggregate, error) {
		if c.registry.reversible {
			return c.exactly(withSquares, func(t totals) float64 { return ofVariance(t.variance()) }), nil
		}
		combine := func(a, b moments) (row.Value, error) {
			union := a.plus(b)
			if m := momentsOf(union); !finite(m.sum, m.squares) && finite(a.sum, a.squares, b.sum, b.squares) {
				return union, c.squaresOverflow()
			}
			return union, nil
		}
		a := invertible(moments{}.plus(moments{}), func(state row.Value, args []row.Value, sign int64) (row.Value, error) {
			return combine(momentsOf(state), moments{count: float64(sign), sum: float64(sign) * toDouble(args[0], c.Args[0])})
		})
		a.StateKind = types.KindStruct
		a.Merge = func(a, b row.Value) (row.Value, error) { return combine(momentsOf(a), momentsOf(b)) }
		a.Result = func(state row.Value) row.Value {
			if m := momentsOf(state); m.count > 1 {
				return row.Double(ofVariance(max(m.squares, 0) / (m.count - 1)))
			}
			return row.Double(0)
		}
		return a, nil
	}
}

// newCorrelation keeps the sums of 1, x, y, x², y² and xy.
func newCorrelation(c *Call) (*Aggregate, error) {
	if c.registry.reversible {
		return c.exactly(withProducts, totals.correlation), nil
	}
	type sums [6]float64
	read := func(state row.Value) (s sums) {
		for i, v := range state.Elems() {
			s[i] = v.Double()
		}
		return s
	}
	inRange := func(s sums) bool { return finite(s[0]*s[3], s[0]*s[4]) } // these bound the other terms of the result
	add := func(state row.Value, terms sums, sign float64) (row.Value, error) {
		next, before := make([]row.Value, len(terms)), read(state)
		for i, sum := range before {
			next[i] = row.Double(sum + sign*terms[i])
		}
		if !inRange(read(row.List(next))) && inRange(before) && finite(terms[1], terms[2]) {
			return row.List(next), c.squaresOverflow()
		}
		return row.List(next), nil
	}
	a := invertible(list(), func(state row.Value, args []row.Value, sign int64) (row.Value, error) {
		x, y := toDouble(args[0], c.Args[0]), toDouble(args[1], c.Args[1])
		return add(state, sums{1, x, y, x * x, y * y, x * y}, float64(sign))
	})
	a.StateKind = types.KindStruct
	a.Merge = func(a, b row.Value) (row.Value, error) { return add(a, read(b), 1) }
	a.Result = func(state row.Value) row.Value {
		s := read(state)
		n, x, y := s[0], s[1], s[2]
		spreadX, spreadY := n*s[3]-x*x, n*s[4]-y*y
		divisor := math.Sqrt(spreadX * spreadY)
		if math.IsInf(divisor, 0) && c.checksDoubles() {
			divisor = math.Sqrt(spreadX) * math.Sqrt(spreadY)
		}
		return row.Double((n*s[5] - x*y) / divisor)
	}
	return a, nil
}
