package pgfunc

import (
	"cmp"
	"math"
	"math/big"

	"github.com/moldau/moldau/sql/internal/function/precise"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

const integers = "; int4 int8 int2"

// integral adapts an operation on integers that reports whether its result is exact.
func integral(f func(x, y int64) (int64, bool)) Eval {
	return func(c *Call, a []any) any {
		n, exact := f(a[0].(int64), optional(a, 1, int64(0)))
		return pg.CheckInteger(n, exact, c.Result)
	}
}

// floating adapts an operation on floats. mayVanish reports whether the exact result can be zero.
func floating(f func(x, y float64) (result float64, mayVanish bool)) Eval {
	return func(c *Call, a []any) any {
		x, y := a[0].(float64), a[1].(float64)
		result, mayVanish := f(x, y)
		if c.Result == pg.Float4 {
			result = float64(float32(result))
		}
		return pg.CheckFloat(result, math.IsInf(x, 0) || math.IsInf(y, 0), mayVanish)
	}
}

func defineArithmetic(l Library) {
	l.Define("+($, $) $"+integers, integral(func(x, y int64) (int64, bool) { return x + y, (x+y > x) == (y > 0) }))
	l.Define("-($, $) $"+integers, integral(func(x, y int64) (int64, bool) { return x - y, (x-y < x) == (y > 0) }))
	l.Define("*($, $) $"+integers, integral(func(x, y int64) (int64, bool) {
		return x * y, x == 0 || x*y/x == y && (x != -1 || y != math.MinInt64)
	}))
	l.Define("/($, $) $"+integers, integral(func(x, y int64) (int64, bool) {
		pg.CheckDivisor(y != 0)
		return x / y, x != math.MinInt64 || y != -1
	}))
	l.Define("% mod($, $) $"+integers, integral(func(x, y int64) (int64, bool) {
		pg.CheckDivisor(y != 0)
		return x % y, true
	}))
	l.Define("-($) $"+integers, integral(func(x, _ int64) (int64, bool) { return -x, x != math.MinInt64 }))
	l.Define("abs($) $"+integers, integral(func(x, _ int64) (int64, bool) { return max(x, -x), x != math.MinInt64 }))
	l.Define("gcd($, $) $; int4 int8", integral(func(x, y int64) (int64, bool) {
		n := new(big.Int).GCD(nil, nil, big.NewInt(x), big.NewInt(y))
		return n.Int64(), n.IsInt64()
	}))
	l.Define("&($, $) $"+integers, of2(func(x, y int64) int64 { return x & y }))
	l.Define("|($, $) $"+integers, of2(func(x, y int64) int64 { return x | y }))
	l.Define("#($, $) $"+integers, of2(func(x, y int64) int64 { return x ^ y }))
	l.Define("~($) $"+integers, of1(func(x int64) int64 { return ^x }))
	l.Define("<<(int4, int4) int4", of2(func(x, y int64) int64 { return int64(int32(x) << (y & 31)) }))
	l.Define("<<(int8, int4) int8", of2(func(x, y int64) int64 { return x << (y & 63) }))
	l.Define(">>(int4, int4) int4", of2(func(x, y int64) int64 { return x >> (y & 31) }))
	l.Define(">>(int8, int4) int8", of2(func(x, y int64) int64 { return x >> (y & 63) }))

	l.Define("+(numeric, numeric) numeric", of2(pg.Decimal.Add))
	l.Define("-(numeric, numeric) numeric", of2(pg.Decimal.Sub))
	l.Define("*(numeric, numeric) numeric", of2(pg.Decimal.Mul))
	l.Define("/(numeric, numeric) numeric", of2(pg.Decimal.Div))
	l.Define("% mod(numeric, numeric) numeric", of2(pg.Decimal.Mod))
	l.Define("div(numeric, numeric) numeric", of2(func(x, y pg.Decimal) pg.Decimal { return x.Sub(x.Mod(y)).DivTo(y, 0) }))
	l.Define("-(numeric) numeric", of1(pg.Decimal.Neg))
	l.Define("abs(numeric) numeric", of1(absolute))
	l.Define("factorial(int8) numeric", of1(func(n int64) pg.Decimal {
		require(n >= 0 && n <= 1000, "the argument of factorial must be between 0 and 1000")
		return pg.NewDecimal(new(big.Int).MulRange(1, n), 0)
	}))

	add := floating(func(x, y float64) (float64, bool) { return x + y, true })
	subtract := floating(func(x, y float64) (float64, bool) { return x - y, true })
	multiply := floating(func(x, y float64) (float64, bool) { return x * y, x == 0 || y == 0 })
	divide := floating(func(x, y float64) (float64, bool) {
		pg.CheckDivisor(y != 0 || math.IsNaN(x))
		return x / y, x == 0 || math.IsInf(y, 0)
	})
	for _, types := range []string{"(float8, float8) float8", "(float4, float8) float8", "(float8, float4) float8", "(float4, float4) float4"} {
		l.Define("+"+types, add)
		l.Define("-"+types, subtract)
		l.Define("*"+types, multiply)
		l.Define("/"+types, divide)
	}
	l.Define("-($) $; float8 float4", of1(func(x float64) float64 { return -x }))
	l.Define("abs($) $; float8 float4", of1(math.Abs))
	l.Define("+($) $"+integers+" numeric float8 float4", first)
	l.Define("not(bool) bool", of1(func(b bool) bool { return !b }))
	l.Define("? is·null(any) bool", func(_ *Call, a []any) any { return a[0] == nil })
	l.Define("? is·true(bool) bool", func(_ *Call, a []any) any { return a[0] == true })
	l.Define("? is·false(bool) bool", func(_ *Call, a []any) any { return a[0] == false })
	l.Define("? pg_typeof(any) text", func(c *Call, _ []any) any { return c.Args[0].String() })
}

func absolute(d pg.Decimal) pg.Decimal {
	if d.Sign() < 0 {
		return d.Neg()
	}
	return d
}

func defineRounding(l Library) {
	l.Define("round(float8) float8", of1(math.RoundToEven))
	l.Define("trunc(float8) float8", of1(math.Trunc))
	l.Define("floor(float8) float8", of1(math.Floor))
	l.Define("ceil ceiling(float8) float8", of1(math.Ceil))
	l.Define("sign(float8) float8", of1(func(x float64) float64 {
		if math.IsNaN(x) {
			return 0
		}
		return float64(cmp.Compare(x, 0))
	}))
	l.Define("round(numeric, int4?) numeric", func(_ *Call, a []any) any { return a[0].(pg.Decimal).Round(int(optional(a, 1, int64(0)))) })
	l.Define("trunc(numeric, int4?) numeric", func(_ *Call, a []any) any { return a[0].(pg.Decimal).Truncate(int(optional(a, 1, int64(0)))) })
	l.Define("floor(numeric) numeric", of1(pg.Decimal.Floor))
	l.Define("ceil ceiling(numeric) numeric", of1(func(d pg.Decimal) pg.Decimal { return d.Neg().Floor().Neg() }))
	l.Define("sign(numeric) numeric", of1(func(d pg.Decimal) pg.Decimal { return pg.DecimalOf(int64(d.Sign())) }))
	l.Define("scale(numeric) int4", of1(func(d pg.Decimal) int64 { return int64(d.Scale) }))
	l.Define("width_bucket(numeric, numeric, numeric, int4) int4", func(_ *Call, a []any) any {
		low, count := a[1].(pg.Decimal), a[3].(int64)
		offset, width := a[0].(pg.Decimal).Sub(low), a[2].(pg.Decimal).Sub(low)
		require(count > 0 && width.Sign() != 0, "width_bucket needs different bounds and a positive count")
		if offset.Sign()*width.Sign() < 0 {
			return int64(0)
		}
		if absolute(offset).Cmp(absolute(width)) >= 0 {
			return pg.CheckInteger(count+1, true, pg.Int4)
		}
		scaled := offset.Mul(pg.DecimalOf(count))
		return scaled.Sub(scaled.Mod(width)).DivTo(width, 0).Unscaled.Int64() + 1
	})
}

func defineFloats(l Library) {
	// define adds a function for which NaN means that the argument is outside its domain.
	define := func(name string, f func(float64) float64) {
		l.Define(name+"(float8) float8", of1(func(x float64) float64 {
			y := f(x)
			if math.IsNaN(y) && !math.IsNaN(x) {
				pg.Failf(pg.CodeRange, "the argument of %s is out of range", name)
			}
			return pg.CheckFloat(y, math.IsInf(x, 0) || name == "cot", true)
		}))
	}
	logarithm := func(f func(float64) float64) Eval {
		return of1(func(x float64) float64 {
			checkLogarithm(x > 0 || math.IsNaN(x))
			return f(x)
		})
	}
	define("sqrt", math.Sqrt)
	define("cbrt", math.Cbrt)
	define("sin", math.Sin)
	define("cos", math.Cos)
	define("tan", math.Tan)
	define("cot", func(x float64) float64 { return 1 / math.Tan(x) })
	define("asin", math.Asin)
	define("acos", math.Acos)
	define("atan", math.Atan)
	define("sinh", math.Sinh)
	define("cosh", math.Cosh)
	define("tanh", math.Tanh)
	define("degrees", func(x float64) float64 { return x / (math.Pi / 180) })
	define("radians", func(x float64) float64 { return x * (math.Pi / 180) })
	l.Define("atan2(float8, float8) float8", of2(math.Atan2))
	l.Define("ln(float8) float8", logarithm(precise.Log))
	l.Define("log log10(float8) float8", logarithm(log10))
	l.Define("exp(float8) float8", of1(func(x float64) float64 { return pg.CheckFloat(precise.Exp(x), math.IsInf(x, 0), math.IsInf(x, 0)) }))
	l.Define("^ power pow(float8, float8) float8", floating(func(x, y float64) (float64, bool) {
		checkPower(x == 0 && y < 0 || x < 0 && math.Floor(y) != y && !math.IsNaN(y))
		if x == 1 || x == -1 && math.IsInf(y, 0) {
			return 1, false
		}
		return precise.Pow(x, y), x == 0 || math.IsInf(x, 0) || math.IsInf(y, 0)
	}))
	l.Define("pi() float8", func(*Call, []any) any { return math.Pi })
	l.Define("! random() float8", func(c *Call, _ []any) any { return c.Env.Random() })
}

func checkLogarithm(positive bool) {
	if !positive {
		pg.Failf("2201E", "cannot take logarithm of zero or of a negative number")
	}
}

func checkPower(undefined bool) {
	if undefined {
		pg.Failf("2201F", "zero cannot have a negative exponent, and a negative number cannot have a fractional one")
	}
}

// log10 is exact for the powers of ten.
func log10(x float64) float64 {
	y := precise.Log(x) / math.Ln10
	if math.Pow10(int(math.Round(y))) == x {
		return math.Round(y)
	}
	return y
}
