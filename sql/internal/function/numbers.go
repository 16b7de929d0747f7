package function

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/function/precise"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

func defineNumbers(l *library) {
	l.category = categoryMath
	unary := func(name, description string, f func(float64) float64) *definition {
		return l.define(name, description).total("x DOUBLE -> DOUBLE", func(a []row.Value) row.Value { return row.Double(f(a[0].Double())) })
	}
	growing := func(name, description string, f func(float64) float64) {
		l.define(name, description).bind("x DOUBLE -> DOUBLE", bounded(func(a []row.Value) row.Value { return row.Double(f(a[0].Double())) }))
	}
	unary("ACOS", "Returns the arc cosine in radians.", precise.Acos)
	unary("ASIN", "Returns the arc sine in radians.", precise.Asin)
	unary("ATAN", "Returns the arc tangent in radians.", precise.Atan)
	unary("CBRT", "Returns the cube root.", math.Cbrt)
	unary("COS", "Returns the cosine of an angle in radians.", precise.Cos)
	growing("COSH", "Returns the hyperbolic cosine.", precise.Cosh)
	unary("COT", "Returns the cotangent of an angle in radians.", func(x float64) float64 { return 1 / precise.Tan(x) })
	growing("DEGREES", "Converts radians to degrees.", func(x float64) float64 { return x * (180 / math.Pi) })
	growing("EXP", "Returns e to the power of x.", precise.Exp)
	unary("LN", "Returns the natural logarithm.", precise.Log)
	unary("RADIANS", "Converts degrees to radians.", radians)
	unary("SIN", "Returns the sine of an angle in radians.", precise.Sin)
	growing("SINH", "Returns the hyperbolic sine.", precise.Sinh)
	unary("SQRT", "Returns the square root, or NaN for a negative number.", math.Sqrt)
	unary("TAN", "Returns the tangent of an angle in radians.", precise.Tan)
	unary("TANH", "Returns the hyperbolic tangent.", precise.Tanh)
	unary("LOG", "Returns the logarithm to a base, which is e by default.", precise.Log).total("base DOUBLE, x DOUBLE -> DOUBLE", ofTwoDoubles(logarithm))
	l.define("ATAN2", "Returns the angle of the point (x, y) in radians.").total("y DOUBLE, x DOUBLE -> DOUBLE", ofTwoDoubles(precise.Atan2))
	l.define("POWER", "Returns base to the power of exponent.").bind("base DOUBLE, exponent DOUBLE -> DOUBLE", bounded(ofTwoDoubles(precise.Pow)))
	l.define("PI", "Returns the number π.").total("-> DOUBLE", func([]row.Value) row.Value { return row.Double(math.Pi) })
	l.define("RANDOM", "Returns a random number that is at least 0 and less than 1.").
		total("-> DOUBLE", func([]row.Value) row.Value { return row.Double(rand.Float64()) }).volatile()
	l.define("ABS", "Returns the absolute value.").each("INT", "BIGINT", "DECIMAL", "DOUBLE").bind("x $ -> $", bindAbs).returning(firstType)
	l.define("SIGN", "Returns -1, 0 or 1 for a negative number, zero or a positive number.").each("INT", "BIGINT").
		total("x $ -> INT", func(a []row.Value) row.Value { return row.Int(int64(cmp.Compare(a[0].Int(), 0))) }).
		total("x DOUBLE -> INT", func(a []row.Value) row.Value {
			if x := a[0].Double(); !math.IsNaN(x) {
				return row.Int(int64(cmp.Compare(x, 0)))
			}
			return row.Int(0)
		})
	l.define("GREATEST", "Returns the largest argument that is not NULL.").each(orderedTypes()...).
		bind("value $?, others $?... -> $", bindExtreme(1)).returning(commonType)
	l.define("LEAST", "Returns the smallest argument that is not NULL.").each(orderedTypes()...).
		bind("value $?, others $?... -> $", bindExtreme(-1)).returning(commonType)
	l.define("GEO_DISTANCE", "Returns the great-circle distance between two points in degrees. The unit is 'km' (the default) or 'miles'.").
		on("latitude1 DOUBLE, longitude1 DOUBLE, latitude2 DOUBLE, longitude2 DOUBLE, [unit STRING?] -> DOUBLE", geoDistance)
}

func orderedTypes() []string {
	return []string{"INT", "BIGINT", "DECIMAL", "DOUBLE", "STRING", "BYTES", "DATE", "TIME", "TIMESTAMP"}
}

func firstType(args []*types.Type) *types.Type { return args[0] }

func commonType(args []*types.Type) *types.Type {
	common := args[0]
	for _, t := range args[1:] {
		common, _ = types.Common(common, t)
	}
	return common
}

func ofTwoDoubles(f func(x, y float64) float64) func([]row.Value) row.Value {
	return func(a []row.Value) row.Value { return row.Double(f(a[0].Double(), a[1].Double())) }
}

func radians(degrees float64) float64 { return degrees * (math.Pi / 180) }

func logarithm(base, x float64) float64 {
	if base <= 0 || base == 1 {
		return math.NaN()
	}
	return precise.Log(x) / precise.Log(base)
}

// Negate returns the negative of a number of type t.
func Negate(v row.Value, t *types.Type) row.Value {
	switch {
	case t.Kind == types.KindDouble:
		return row.Double(-v.Double())
	case t.Kind == types.KindInt:
		return row.Int(int64(-int32(v.Int())))
	case t.Kind == types.KindDecimal && (v.IsBig() || v.Int() == math.MinInt64):
		return row.Big(new(big.Int).Neg(v.Big()))
	}
	return row.Int(-v.Int())
}

// IsSmallest reports whether a value is the smallest of an integer type, which has no negation.
func IsSmallest(v row.Value, t *types.Type) bool {
	return t.Kind == types.KindInt && v.Int() == math.MinInt32 || t.Kind == types.KindBigInt && v.Int() == math.MinInt64
}

// Overflowed reports whether a result is infinite although none of its operands is.
func Overflowed(result float64, operands ...row.Value) bool {
	return math.IsInf(result, 0) && !slices.ContainsFunc(operands, func(v row.Value) bool { return math.IsInf(v.Double(), 0) })
}

// checksDoubles reports whether the overflow of a DOUBLE is a failure. The queries of earlier releases lack
// the setting.
func (c *Call) checksDoubles() bool {
	return !c.wraps && strings.EqualFold(c.registry.settings["moldau.sql.exact.integers"], "true")
}

// bounded makes a function of doubles fail if it overflows. A power of 0 is infinite without an overflow.
func bounded(f func([]row.Value) row.Value) func(*Call) Eval {
	return func(c *Call) Eval {
		checks := c.checksDoubles()
		return func(a []row.Value) (row.Value, error) {
			v := f(a)
			if checks && Overflowed(v.Double(), a...) && a[0].Double() != 0 {
				return row.Null, outOfRange(types.Double)
			}
			return v, nil
		}
	}
}

func outOfRange(t *types.Type) error {
	return fmt.Errorf("the result is out of range for %s", t)
}

func isNegative(v row.Value) bool { return row.Compare(v, row.Int(0)) < 0 }

func bindAbs(c *Call) Eval {
	return func(a []row.Value) (row.Value, error) {
		switch {
		case c.Type.Kind == types.KindDouble:
			return row.Double(math.Abs(a[0].Double())), nil
		case !c.wraps && IsSmallest(a[0], c.Type):
			return row.Null, outOfRange(c.Type)
		case isNegative(a[0]):
			return Negate(a[0], c.Type), nil
		}
		return a[0], nil
	}
}

// extreme returns the larger value if sign is 1, and the smaller one if sign is -1. It ignores NULL.
func extreme(a, b row.Value, sign int) row.Value {
	if a.IsNull() || !b.IsNull() && row.Compare(b, a) == sign {
		return b
	}
	return a
}

func bindExtreme(sign int) func(*Call) Eval {
	return func(c *Call) Eval {
		return func(a []row.Value) (best row.Value, _ error) {
			for i, v := range a {
				if !v.IsNull() {
					v, _ = row.Rescale(v, c.Args[i].Scale, c.Type.Scale, row.Exact) // the common scale is not smaller
					best = extreme(best, v, sign)
				}
			}
			return best, nil
		}
	}
}

func geoDistance(a []row.Value) (row.Value, error) {
	latitude1, longitude1, latitude2, longitude2 := a[0].Double(), a[1].Double(), a[2].Double(), a[3].Double()
	if math.Abs(latitude1) > 90 || math.Abs(latitude2) > 90 || math.Abs(longitude1) > 180 || math.Abs(longitude2) > 180 {
		return row.Null, errors.New("a latitude must be between -90 and 90, and a longitude between -180 and 180")
	}
	var radius float64
	switch unit := strings.ToLower(Trim(optional(a, 4, row.Null).Str())); unit {
	case "", "km", "kilometer", "kilometers", "kilometre", "kilometres":
		radius = 6371
	case "mi", "mile", "miles":
		radius = 3959
	default:
		return row.Null, fmt.Errorf("unknown unit %.50q: use km or miles", unit)
	}
	north, east := precise.Sin(radians(latitude2-latitude1)/2), precise.Sin(radians(longitude2-longitude1)/2)
	haversine := north*north + east*east*precise.Cos(radians(latitude1))*precise.Cos(radians(latitude2))
	return row.Double(2 * precise.Asin(math.Sqrt(haversine)) * radius), nil
}

// Random returns a number that is at least 0 and less than 1.
func Random() float64 {
	return rand.Float64()
}
