package row

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/codec/logical"
	"github.com/moldau/moldau/sql/internal/types"
)

// Rounding selects what Rescale does with the digits that it removes.
type Rounding uint8

// The rounding modes.
const (
	Exact   Rounding = iota // removing a digit other than 0 is an error
	HalfUp                  // to the nearest value, and away from zero in a tie
	Down                    // toward zero
	Floor                   // toward negative infinity
	Ceiling                 // toward positive infinity
)

var powersOfTen = [...]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18}

// Rescale converts an unscaled decimal from one scale to another. It reports false if the mode is
// Exact and the value needs rounding.
func Rescale(v Value, from, to int, mode Rounding) (Value, bool) {
	shift := to - from
	if shift == 0 {
		return v, true
	}
	if i := v.Int(); !v.IsBig() && max(shift, -shift) < len(powersOfTen) {
		p := powersOfTen[max(shift, -shift)]
		if shift < 0 {
			rest := i % p
			if rest != 0 && roundsAway(mode, i < 0, 2*max(rest, -rest) >= p) {
				return Int(i/p + (i>>63 | 1)), true
			}
			return Int(i / p), rest == 0 || mode != Exact
		}
		if i <= math.MaxInt64/p && i >= math.MinInt64/p {
			return Int(i * p), true
		}
	}
	n := v.Big()
	d, dropped := logical.Decimal{Unscaled: n, Scale: int32(from)}.Truncate(int32(to))
	if dropped != logical.Nothing && roundsAway(mode, n.Sign() < 0, dropped == logical.AtLeastHalf) {
		d.Unscaled.Add(d.Unscaled, big.NewInt(int64(n.Sign())))
	}
	return Big(d.Unscaled), dropped == logical.Nothing || mode != Exact
}

func roundsAway(mode Rounding, negative, atLeastHalf bool) bool {
	return mode == HalfUp && atLeastHalf || mode == Floor && negative || mode == Ceiling && !negative
}

// Fits reports whether an unscaled decimal has at most the given number of digits.
func Fits(v Value, precision int) bool {
	if v.IsBig() {
		return v.Big().CmpAbs(logical.PowerOfTen(precision)) < 0
	}
	return precision >= len(powersOfTen) || -powersOfTen[precision] < v.Int() && v.Int() < powersOfTen[precision]
}

// Fit converts an unscaled decimal with the given scale to the DECIMAL type t.
func Fit(v Value, scale int, t *types.Type, mode Rounding) (Value, error) {
	result, ok := Rescale(v, scale, t.Scale, mode)
	if !ok {
		return Null, fmt.Errorf("%.50s does not fit into %s without rounding", AppendDecimal(nil, v, scale), t)
	}
	if !Fits(result, t.Precision) {
		return Null, fmt.Errorf("numeric overflow: %.50s does not fit into %s", AppendDecimal(nil, v, scale), t)
	}
	return result, nil
}

// ParseDecimal parses a number with an optional sign, point and exponent. It returns the unscaled
// value and its scale, which is not negative.
func ParseDecimal(text string) (v Value, scale int, err error) {
	digits, exponent := text, 0
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		digits = text[:i]
		exponent, err = strconv.Atoi(text[i+1:])
	}
	if err != nil || len(digits) > 2*types.MaxPrecision || exponent > types.MaxPrecision || exponent < -types.MaxPrecision {
		return Null, 0, fmt.Errorf("%.50q is not a decimal number of at most %d digits", text, types.MaxPrecision)
	}
	if unscaled, scale, ok := logical.ParseSmallDecimal(digits); ok && int(scale) >= exponent {
		return Int(unscaled), int(scale) - exponent, nil
	}
	d, err := logical.ParseDecimal(text)
	if err != nil {
		return Null, 0, fmt.Errorf("%.50q is not a decimal number", text)
	}
	d, _ = d.Truncate(max(d.Scale, 0))
	return Big(d.Unscaled), int(d.Scale), nil
}

// ParseDecimalAs parses a number and converts it to the DECIMAL type t.
func ParseDecimalAs(text string, t *types.Type, mode Rounding) (Value, error) {
	v, scale, err := ParseDecimal(text)
	if err != nil {
		return Null, err
	}
	return Fit(v, scale, t, mode)
}

// AppendDecimal appends a decimal without an exponent, with scale digits after the point.
func AppendDecimal(dst []byte, v Value, scale int) []byte {
	var buffer [24]byte
	digits := strconv.AppendInt(buffer[:0], v.Int(), 10)
	if v.IsBig() {
		digits = v.Big().Append(nil, 10)
	}
	return logical.AppendPlain(dst, digits, max(scale, 0))
}

// DecimalToDouble returns the double that is nearest to a decimal.
func DecimalToDouble(v Value, scale int) float64 {
	// The quotient of two exact doubles is rounded correctly.
	if i := v.Int(); !v.IsBig() && -1<<53 < i && i < 1<<53 && scale < len(powersOfTen) {
		return float64(i) / float64(powersOfTen[scale])
	}
	f, _ := strconv.ParseFloat(string(AppendDecimal(nil, v, scale)), 64) // an overflow gives infinity
	return f
}

// AppendTwosComplement appends an unscaled decimal in the shortest big-endian two's complement form,
// as Avro and Kafka Connect store it.
func AppendTwosComplement(dst []byte, v Value) []byte {
	return append(dst, logical.TwosComplement(v.Big())...)
}

// FromTwosComplement is the inverse of AppendTwosComplement.
func FromTwosComplement(data []byte) Value {
	if len(data) == 0 {
		return Int(0)
	}
	if len(data) <= 8 {
		i := int64(int8(data[0]))
		for _, b := range data[1:] {
			i = i<<8 | int64(b)
		}
		return Int(i)
	}
	return Big(logical.FromTwosComplement(data))
}
