package pgfunc

import (
	"math"
	"math/big"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

const (
	// guardDigits is the additional precision of intermediate results.
	guardDigits = 20
	// estimateDigits is the precision with which PostgreSQL estimates a power to choose its scale.
	estimateDigits = 8
	// powerDigitsMax limits the digits of a power before and after the point, and with them its cost.
	powerDigitsMax = 400
)

func definePowers(l Library) {
	l.Define("sqrt(numeric) numeric", of1(pg.Decimal.Sqrt))
	l.Define("ln(numeric) numeric", of1(func(x pg.Decimal) pg.Decimal {
		scale := scaleFor(logarithmWeight(x), x.Scale)
		return logarithm(x, scale+guardDigits).Round(scale)
	}))
	l.Define("log(numeric, numeric) numeric", of2(logarithmTo))
	l.Define("log log10(numeric) numeric", of1(func(x pg.Decimal) pg.Decimal { return logarithmTo(pg.DecimalOf(10), x) }))
	l.Define("exp(numeric) numeric", of1(func(x pg.Decimal) pg.Decimal {
		return exponential(x, scaleFor(weightOf(x.Float()*math.Log10E), x.Scale))
	}))
	l.Define("^ power pow(numeric, numeric) numeric", of2(power))
}

// scaleFor returns the scale of an inexact result whose first digit is at about 10^weight.
func scaleFor(weight, atLeast int) int {
	return min(max(pg.SignificantDigits-weight, atLeast), pg.ScaleMax)
}

// weightOf returns the weight of a number, given its logarithm to the base 10.
func weightOf(log10 float64) int {
	if math.Abs(log10) > powerDigitsMax {
		pg.Failf(pg.CodeRange, "value overflows numeric format: a power can have at most %d digits", powerDigitsMax)
	}
	return int(log10)
}

// logarithmWeight estimates the weight of the natural logarithm of x.
func logarithmWeight(x pg.Decimal) int {
	checkLogarithm(x.Sign() > 0)
	excess := absolute(x.Sub(pg.DecimalOf(1)))
	switch {
	case excess.Sign() == 0:
		return 0
	case excess.Cmp(pg.ParseDecimal("0.1")) <= 0:
		return len(excess.Unscaled.String()) - excess.Scale - 1
	}
	return int(math.Log10(math.Abs(logarithm(x, guardDigits).Float())))
}

// logarithm returns the natural logarithm of a positive number. Square roots bring the number near 1,
// where the series of 2 artanh((x-1)/(x+1)) converges quickly.
func logarithm(x pg.Decimal, scale int) pg.Decimal {
	one, factor := pg.DecimalOf(1), int64(2)
	for near := pg.ParseDecimal("0.1"); absolute(x.Sub(one)).Cmp(near) > 0; factor *= 2 {
		zeros := max(0, x.Scale-len(x.Unscaled.String())) // after the point; the root has half as many
		x = x.SqrtTo(scale + zeros/2 + guardDigits)
	}
	scale += guardDigits
	term := x.Sub(one).DivTo(x.Add(one), scale)
	sum, square := term, term.Mul(term).Round(scale)
	for n := int64(3); term.Sign() != 0; n += 2 {
		term = term.Mul(square).Round(scale)
		sum = sum.Add(term.DivTo(pg.DecimalOf(n), scale))
	}
	return sum.Mul(pg.DecimalOf(factor))
}

func logarithmTo(base, x pg.Decimal) pg.Decimal {
	weight := logarithmWeight(base)
	scale := scaleFor(logarithmWeight(x)-weight, max(base.Scale, x.Scale))
	exact := scale + guardDigits - 2*min(weight, 0)
	return logarithm(x, exact).DivTo(logarithm(base, exact), scale)
}

// exponential returns e^x. It sums the series for a small fraction of x, and squares the sum.
func exponential(x pg.Decimal, scale int) pg.Decimal {
	const halvings = 12
	exact := scale + 2*guardDigits + max(0, weightOf(x.Float()*math.Log10E))
	x = x.DivTo(pg.DecimalOf(1<<halvings), exact)
	sum, term := pg.DecimalOf(1), pg.DecimalOf(1)
	for n := int64(1); term.Sign() != 0; n++ {
		term = term.Mul(x).DivTo(pg.DecimalOf(n), exact)
		sum = sum.Add(term)
	}
	for range halvings {
		sum = sum.Mul(sum).Round(exact)
	}
	return sum.Round(scale)
}

// power returns x^y. As in PostgreSQL 15, the scale does not depend on the result if y is an integer.
func power(x, y pg.Decimal) pg.Decimal {
	const exactBitsMax = 4000
	whole := y.Truncate(0)
	isWhole := whole.Cmp(y) == 0
	checkPower(x.Sign() == 0 && y.Sign() < 0 || x.Sign() < 0 && !isWhole)
	scale := scaleFor(0, x.Scale)
	count := new(big.Int).Abs(whole.Unscaled)
	if isWhole && count.BitLen() < 16 && int(count.Int64())*max(x.Unscaled.BitLen(), 4*x.Scale) < exactBitsMax {
		exact := pg.NewDecimal(new(big.Int).Exp(x.Unscaled, count, nil), x.Scale*int(count.Int64()))
		if y.Sign() < 0 {
			return pg.DecimalOf(1).DivTo(exact, scale)
		}
		return exact.Round(scale)
	}
	if x.Sign() == 0 {
		return pg.DecimalOf(0).Round(pg.SignificantDigits)
	}
	extra := guardDigits + len(whole.String())
	rough := max(0, estimateDigits-logarithmWeight(absolute(x)))
	weight := weightOf(logarithm(absolute(x), rough+guardDigits).Round(rough).Mul(y).Round(rough).Float() * math.Log10E)
	if !isWhole || count.BitLen() > 31 {
		scale = scaleFor(weight, max(x.Scale, y.Scale))
	}
	result := exponential(logarithm(absolute(x), scale+max(weight, 0)+extra).Mul(y), scale)
	if x.Sign() < 0 && count.Bit(0) == 1 {
		return result.Neg()
	}
	return result
}
