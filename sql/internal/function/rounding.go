package function

import (
	"math"
	"math/big"
	"strconv"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// rounder converts an unscaled decimal to a smaller scale.
type rounder func(v row.Value, from, to int) row.Value

func defineRounding(l *library) {
	l.category = categoryMath
	toWhole := func(name, description string, double func(float64) float64, decimal rounder) {
		l.define(name, description).each("INT", "BIGINT").total("x $ -> $", first).
			bind("x DECIMAL -> DECIMAL", decimal.bindDecimal).returning(firstType).
			total("x DOUBLE -> DOUBLE", func(a []row.Value) row.Value { return row.Double(double(a[0].Double())) })
	}
	toWhole("CEIL", "Returns the smallest whole number that is not less than x.", math.Ceil, roundBy(row.Ceiling))
	toWhole("FLOOR", "Returns the largest whole number that is not greater than x.", math.Floor, roundBy(row.Floor))

	toPlaces := func(name, description string, double func(float64) float64, decimal rounder) {
		l.define(name, description).each("INT", "BIGINT").total("x $ -> BIGINT", first).
			bind("x DECIMAL -> DECIMAL", decimal.bindDecimal).returning(wholePart).
			bind("x DOUBLE -> BIGINT", toBigint(double)).
			bind("x DECIMAL, places INT -> DECIMAL", decimal.bindDecimal).returning(firstType).
			on("x DOUBLE, places INT -> DOUBLE", decimal.double)
	}
	toPlaces("ROUND", "Rounds to a number of decimal places, which is 0 by default and may be negative. A tie is rounded toward positive infinity.", roundDouble, roundHalfToPositive)
	toPlaces("TRUNC", "Rounds toward zero to a number of decimal places, which is 0 by default and may be negative.", math.Trunc, roundBy(row.Down))
}

func toBigint(round func(float64) float64) func(*Call) Eval {
	return func(c *Call) Eval {
		return func(a []row.Value) (row.Value, error) {
			f := round(a[0].Double())
			if fits := f >= math.MinInt64 && f < math.MaxInt64; !fits && !c.wraps {
				return row.Null, outOfRange(c.Type)
			}
			return row.Int(Saturate(f, math.MaxInt64)), nil
		}
	}
}

func wholePart(args []*types.Type) *types.Type {
	return types.Decimal(max(args[0].Precision-args[0].Scale, 1), 0)
}

// Saturate converts a double to an integer between -limit-1 and limit, as Java does. NaN becomes 0.
func Saturate(f float64, limit int64) int64 {
	switch {
	case math.IsNaN(f):
		return 0
	case f >= float64(limit):
		return limit
	case f <= float64(-limit-1):
		return -limit - 1
	}
	return int64(f)
}

func roundDouble(f float64) float64 {
	floor := math.Floor(f)
	if f-floor >= 0.5 {
		return floor + 1
	}
	return floor
}

func roundBy(mode row.Rounding) rounder {
	return func(v row.Value, from, to int) row.Value {
		v, _ = row.Rescale(v, from, to, mode)
		return v
	}
}

func roundHalfToPositive(v row.Value, from, to int) row.Value {
	// Adding 1 to a negative value changes the result of a tie only.
	if from > to && isNegative(v) {
		v = row.Big(new(big.Int).Add(v.Big(), big.NewInt(1)))
	}
	return roundBy(row.HalfUp)(v, from, to)
}

// places rounds a decimal with the given scale, and returns it with the scale result.
func (round rounder) places(v row.Value, scale int, places int64, result int) row.Value {
	kept := int(max(min(places, int64(scale)), -types.MaxPrecision-1))
	v, _ = row.Rescale(round(v, scale, kept), kept, result, row.Exact)
	return v
}

func (round rounder) bindDecimal(c *Call) Eval {
	return func(a []row.Value) (row.Value, error) {
		return round.places(a[0], c.Args[0].Scale, optional(a, 1, row.Int(0)).Int(), c.Type.Scale), nil
	}
}

// double rounds the shortest decimal that identifies a double.
func (round rounder) double(a []row.Value) (row.Value, error) {
	v, scale, err := row.ParseDecimal(strconv.FormatFloat(a[0].Double(), 'e', -1, 64))
	if err != nil {
		return row.Null, err
	}
	return row.Double(row.DecimalToDouble(round.places(v, scale, a[1].Int(), scale), scale)), nil
}
