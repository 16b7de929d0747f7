package pgvalue

import (
	"math/big"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/codec/logical"
)

const (
	// ScaleMax is the maximum number of digits after the point that an operation chooses.
	ScaleMax = 1000
	// decimalBitsMax limits the size of a number to about 5,000 digits.
	decimalBitsMax = 16 << 10
	// SignificantDigits is the minimum precision of a result that cannot be exact.
	SignificantDigits = 16
)

// Decimal is the number Unscaled / 10^Scale. Scale is not negative.
type Decimal struct {
	Unscaled *big.Int
	Scale    int
}

// NewDecimal returns a decimal, or fails if it is too large.
func NewDecimal(unscaled *big.Int, scale int) Decimal {
	if scale < 0 {
		unscaled, scale = shifted(unscaled, -scale), 0
	}
	if unscaled.BitLen() > decimalBitsMax || scale > decimalBitsMax/4 {
		Failf(CodeRange, "value overflows numeric format")
	}
	return Decimal{unscaled, scale}
}

// DecimalOf returns an integer as a decimal.
func DecimalOf(n int64) Decimal {
	return Decimal{big.NewInt(n), 0}
}

func shifted(n *big.Int, digits int) *big.Int {
	if digits == 0 {
		return n
	}
	return new(big.Int).Mul(n, logical.PowerOfTen(digits))
}

// ParseDecimal parses a number with an optional sign, point and exponent.
func ParseDecimal(text string) Decimal {
	mantissa, power, hasPower := strings.Cut(strings.ToLower(text), "e")
	exponent, err := strconv.Atoi(power)
	whole, fraction, _ := strings.Cut(mantissa, ".")
	if len(text) > decimalBitsMax/4 || exponent > 2*ScaleMax || exponent < -2*ScaleMax {
		Failf(CodeRange, "value overflows numeric format")
	}
	n, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok || hasPower && err != nil || strings.ContainsAny(fraction, "+-") {
		Failf(CodeText, "invalid input syntax for type numeric: %.50q", text)
	}
	return NewDecimal(n, len(fraction)-exponent)
}

func (d Decimal) String() string {
	return string(logical.AppendPlain(nil, d.Unscaled.Append(nil, 10), d.Scale))
}

// Sign returns -1, 0 or 1.
func (d Decimal) Sign() int {
	return d.Unscaled.Sign()
}

func (d Decimal) aligned(e Decimal) (a, b *big.Int, scale int) {
	scale = max(d.Scale, e.Scale)
	return shifted(d.Unscaled, scale-d.Scale), shifted(e.Unscaled, scale-e.Scale), scale
}

// Cmp compares two numbers, whatever their scales.
func (d Decimal) Cmp(e Decimal) int {
	a, b, _ := d.aligned(e)
	return a.Cmp(b)
}

// Neg returns -d.
func (d Decimal) Neg() Decimal {
	return Decimal{new(big.Int).Neg(d.Unscaled), d.Scale}
}

// Add returns d + e.
func (d Decimal) Add(e Decimal) Decimal {
	a, b, scale := d.aligned(e)
	return NewDecimal(new(big.Int).Add(a, b), scale)
}

// Sub returns d - e.
func (d Decimal) Sub(e Decimal) Decimal {
	return d.Add(e.Neg())
}

// Mul returns d * e.
func (d Decimal) Mul(e Decimal) Decimal {
	return NewDecimal(new(big.Int).Mul(d.Unscaled, e.Unscaled), d.Scale+e.Scale)
}

// Mod returns the remainder, which has the sign of d.
func (d Decimal) Mod(e Decimal) Decimal {
	CheckDivisor(e.Sign() != 0)
	a, b, scale := d.aligned(e)
	return Decimal{new(big.Int).Rem(a, b), scale}
}

// CheckDivisor fails with a division by zero unless ok is true.
func CheckDivisor(ok bool) {
	if !ok {
		Failf(CodeDivision, "division by zero")
	}
}

// Div returns d / e with the scale that PostgreSQL chooses.
func (d Decimal) Div(e Decimal) Decimal {
	weightD, firstD := d.leading()
	weightE, firstE := e.leading()
	weight := weightD - weightE
	if firstD <= firstE {
		weight--
	}
	return d.DivTo(e, min(max(SignificantDigits-4*weight, d.Scale, e.Scale), ScaleMax))
}

// leading returns the position and the value of the first digit in base 10,000, in which PostgreSQL
// estimates the size of a result.
func (d Decimal) leading() (weight, digit int) {
	if d.Sign() == 0 {
		return 0, 0
	}
	digits := strings.TrimPrefix(d.Unscaled.String(), "-")
	exponent := len(digits) - d.Scale - 1
	digit, _ = strconv.Atoi((digits + "000")[:exponent&3+1])
	return exponent >> 2, digit
}

// DivTo returns d / e, rounded to a scale.
func (d Decimal) DivTo(e Decimal, scale int) Decimal {
	CheckDivisor(e.Sign() != 0)
	return NewDecimal(roundedQuotient(shifted(d.Unscaled, scale+e.Scale), shifted(e.Unscaled, d.Scale)), scale)
}

// roundedQuotient rounds a tie away from zero.
func roundedQuotient(a, b *big.Int) *big.Int {
	quotient, rest := new(big.Int).QuoRem(a, b, new(big.Int))
	if rest.Lsh(rest, 1).CmpAbs(b) >= 0 {
		quotient.Add(quotient, big.NewInt(int64(a.Sign()*b.Sign())))
	}
	return quotient
}

// Round rounds to a number of digits after the point, which may be negative.
func (d Decimal) Round(scale int) Decimal {
	return d.rescaled(scale, roundedQuotient)
}

// Truncate is like Round, but rounds toward zero.
func (d Decimal) Truncate(scale int) Decimal {
	return d.rescaled(scale, new(big.Int).Quo)
}

func (d Decimal) rescaled(scale int, divide func(a, b *big.Int) *big.Int) Decimal {
	if scale > 2*ScaleMax || scale < -2*ScaleMax {
		Failf(CodeRange, "the scale must be between %d and %d", -2*ScaleMax, 2*ScaleMax)
	}
	if scale >= d.Scale {
		return NewDecimal(shifted(d.Unscaled, scale-d.Scale), scale)
	}
	return NewDecimal(divide(d.Unscaled, logical.PowerOfTen(d.Scale-scale)), scale)
}

// Floor returns the largest integer that does not exceed d.
func (d Decimal) Floor() Decimal {
	return d.rescaled(0, new(big.Int).Div)
}

// Fit rounds to the type numeric(precision, scale).
func (d Decimal) Fit(precision, scale int) Decimal {
	d = d.Round(scale)
	if d.Unscaled.CmpAbs(logical.PowerOfTen(precision-min(scale, 0))) >= 0 {
		Failf(CodeRange, "numeric field overflow: the value does not fit into numeric(%d,%d)", precision, scale)
	}
	return d
}

// Sqrt returns the square root with the scale that PostgreSQL chooses.
func (d Decimal) Sqrt() Decimal {
	weight, _ := d.leading()
	return d.SqrtTo(min(max(SignificantDigits-(2*weight+1), d.Scale), ScaleMax))
}

// SqrtTo returns the square root, rounded to a scale.
func (d Decimal) SqrtTo(scale int) Decimal {
	if d.Sign() < 0 {
		Failf("2201F", "cannot take square root of a negative number")
	}
	exact := max(scale+1, d.Scale)
	return Decimal{new(big.Int).Sqrt(shifted(d.Unscaled, 2*exact-d.Scale)), exact}.Round(scale)
}

// Float returns the nearest double.
func (d Decimal) Float() float64 {
	return parseFloat(d.String(), Float8)
}
