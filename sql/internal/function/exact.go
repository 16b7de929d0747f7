package function

import (
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// A sum of doubles rounds after each step, so subtracting a value does not restore the earlier sum. The
// aggregates in this file keep exact sums instead, and round only their results.

// dyadic is the number mantissa * 2^exponent. It is immutable.
type dyadic struct {
	mantissa *big.Int
	exponent int
}

func dyadicOf(v row.Value, t *types.Type) dyadic {
	if t.Kind != types.KindDouble {
		return whole(v.Int())
	}
	const mantissaBits = 53
	fraction, exponent := math.Frexp(v.Double())
	return dyadic{big.NewInt(int64(math.Ldexp(fraction, mantissaBits))), exponent - mantissaBits}
}

func whole(n int64) dyadic { return dyadic{big.NewInt(n), 0} }

// plus returns a + b with an odd mantissa, so that the state shrinks when a value leaves it.
func (a dyadic) plus(b dyadic) dyadic {
	if a.exponent < b.exponent {
		a, b = b, a
	}
	sum := new(big.Int).Lsh(a.mantissa, uint(a.exponent-b.exponent))
	if sum.Add(sum, b.mantissa).Sign() == 0 {
		return whole(0)
	}
	zeros := sum.TrailingZeroBits()
	return dyadic{sum.Rsh(sum, zeros), b.exponent + int(zeros)}
}

func (a dyadic) times(b dyadic) dyadic {
	return dyadic{new(big.Int).Mul(a.mantissa, b.mantissa), a.exponent + b.exponent}
}

func (a dyadic) float() *big.Float {
	f := new(big.Float).SetInt(a.mantissa)
	return f.SetMantExp(f, a.exponent)
}

// guardedBits is the precision of the steps that cannot be exact.
const guardedBits = 128

func quotient(a, b *big.Float) float64 {
	f, _ := new(big.Float).SetPrec(guardedBits).Quo(a, b).Float64()
	return f
}

// The sums that an aggregate keeps: the first 1, 2 or 5 of x, x², y, y² and xy.
const (
	sumOnly      = 1
	withSquares  = 2
	withProducts = 5
)

// The counters of totals.
const (
	allRows = iota
	nanRows
	positiveInfinities
	negativeInfinities
	counters
)

// totals is the state of an exact aggregate. The sums omit the rows with a value that is not finite. As a
// value, it is a list of the counters, and then of the mantissa and the exponent of each sum.
type totals struct {
	counts [counters]int64
	sums   []dyadic
}

func totalsOf(state row.Value) (t totals) {
	elems := state.Elems()
	for i := range t.counts {
		t.counts[i] = elems[i].Int()
	}
	for pair := range slices.Chunk(elems[counters:], 2) {
		t.sums = append(t.sums, dyadic{pair[0].Big(), int(pair[1].Int())})
	}
	return t
}

func (t totals) value() row.Value {
	elems := make([]row.Value, 0, counters+2*len(t.sums))
	for _, n := range t.counts {
		elems = append(elems, row.Int(n))
	}
	for _, sum := range t.sums {
		elems = append(elems, row.Big(sum.mantissa), row.Int(int64(sum.exponent)))
	}
	return row.List(elems)
}

// add adds a row if sign is 1, and removes it if sign is -1. All values have the type of.
func (t *totals) add(values []row.Value, of *types.Type, sign int64) {
	t.counts[allRows] += sign
	for _, v := range values {
		switch f := toDouble(v, of); {
		case math.IsNaN(f):
			t.counts[nanRows] += sign
		case math.IsInf(f, 1):
			t.counts[positiveInfinities] += sign
		case math.IsInf(f, -1):
			t.counts[negativeInfinities] += sign
		default:
			continue
		}
		return
	}
	x, y := dyadicOf(values[0], of), dyadicOf(values[len(values)-1], of)
	factors := [withProducts][]dyadic{{x}, {x, x}, {y}, {y, y}, {x, y}}
	for i := range t.sums {
		term := whole(sign)
		for _, factor := range factors[i] {
			term = term.times(factor)
		}
		t.sums[i] = t.sums[i].plus(term)
	}
}

// special returns the sum of the values that are not finite, or 0 if there are none.
func (t totals) special() (sum float64) {
	for i, f := range [...]float64{nanRows: math.NaN(), positiveInfinities: math.Inf(1), negativeInfinities: math.Inf(-1)} {
		if t.counts[i] > 0 {
			sum += f
		}
	}
	return sum
}

func (t totals) sum() float64 {
	if t.special() != 0 {
		return t.special()
	}
	f, _ := t.sums[0].float().Float64()
	return f
}

func (t totals) mean() float64 {
	if t.special() != 0 || t.counts[allRows] == 0 {
		return t.special()
	}
	return quotient(t.sums[0].float(), whole(t.counts[allRows]).float())
}

// spread returns n * Σab - Σa * Σb, given the positions of these sums.
func (t totals) spread(a, b, products int) dyadic {
	return whole(t.counts[allRows]).times(t.sums[products]).plus(whole(-1).times(t.sums[a]).times(t.sums[b]))
}

func (t totals) variance() float64 {
	n := t.counts[allRows]
	switch {
	case n < 2:
		return 0
	case t.special() != 0:
		return math.NaN()
	}
	return quotient(t.spread(0, 0, 1).float(), whole(n).times(whole(n-1)).float())
}

func (t totals) correlation() float64 {
	divisor := t.spread(0, 0, 1).times(t.spread(2, 2, 3)).float()
	if t.special() != 0 || divisor.Sign() <= 0 {
		return math.NaN()
	}
	return quotient(t.spread(0, 2, 4).float(), new(big.Float).SetPrec(guardedBits).Sqrt(divisor))
}

// large reports whether a result could exceed the range of a DOUBLE.
func (t totals) large() bool {
	const exponentMax = 1000
	return slices.ContainsFunc(t.sums, func(sum dyadic) bool { return sum.mantissa.BitLen()+sum.exponent > exponentMax })
}

// exactly returns an aggregate that keeps the given number of sums.
func (c *Call) exactly(sums int, result func(totals) float64) *Aggregate {
	finish := func(t totals) (row.Value, error) {
		if t.large() && t.special() == 0 && math.IsInf(result(t), 0) && c.checksDoubles() {
			return t.value(), fmt.Errorf("%w: the result does not fit into %s", ErrOverflow, types.Double)
		}
		return t.value(), nil
	}
	empty := totals{sums: slices.Repeat([]dyadic{whole(0)}, sums)}
	a := invertible(empty.value(), func(state row.Value, args []row.Value, sign int64) (row.Value, error) {
		t, of := totalsOf(state), c.Args[0]
		if of.Kind != types.KindArray {
			t.add(args, of, sign)
			return finish(t)
		}
		for elem := range slices.Chunk(args[0].Elems(), 1) {
			t.add(elem, of.Elem, sign)
		}
		return finish(t)
	})
	a.Merge = func(x, y row.Value) (row.Value, error) {
		t, other := totalsOf(x), totalsOf(y)
		for i, n := range other.counts {
			t.counts[i] += n
		}
		for i, sum := range other.sums {
			t.sums[i] = t.sums[i].plus(sum)
		}
		return finish(t)
	}
	a.StateKind, a.Result = types.KindStruct, func(state row.Value) row.Value { return row.Double(result(totalsOf(state))) }
	return a
}
