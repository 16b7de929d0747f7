package logical

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/codec/avrobin"
)

const (
	// digitsMax is the maximum number of digits in a decimal. It exceeds PostgreSQL's limit.
	digitsMax = 150_000
	// plainScaleMax is the largest scale that is formatted without an exponent.
	plainScaleMax = 100
)

var errLong = fmt.Errorf("it has more than %d digits", digitsMax)

// Decimal is the number Unscaled × 10^-Scale.
type Decimal struct {
	Unscaled *big.Int
	Scale    int32
}

// String returns a JSON number that ParseDecimal converts to the same digits and scale.
func (d Decimal) String() string {
	text, scale := d.Unscaled.String(), int(d.Scale)
	switch {
	case scale == 0:
		return text
	case scale < 0 || scale > plainScaleMax:
		return fmt.Sprintf("%sE%+d", text, -int64(d.Scale))
	}
	digits := strings.TrimPrefix(text, "-")
	sign := text[:len(text)-len(digits)]
	digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
	return sign + digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
}

// Precision returns the number of digits in the unscaled value.
func (d Decimal) Precision() int { return len(strings.TrimPrefix(d.Unscaled.String(), "-")) }

// ParseDecimal parses a decimal number with an optional exponent. It keeps trailing zeros.
func ParseDecimal(text string) (Decimal, error) {
	if len(text) > digitsMax {
		return Decimal{}, errLong
	}
	mantissa, exponentText, hasExponent := strings.Cut(strings.ToLower(text), "e")
	if !hasExponent {
		exponentText = "0"
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exponent, err := strconv.ParseInt(exponentText, 10, 33)
	unscaled, ok := new(big.Int).SetString(whole+fraction, 10)
	scale := int64(len(fraction)) - exponent
	if err != nil || !ok || strings.ContainsAny(fraction, "+-") || scale != int64(int32(scale)) {
		return Decimal{}, errors.New("use a number such as 12.34")
	}
	return Decimal{unscaled, int32(scale)}, nil
}

// Rescale returns the same number with another scale. It fails if that would drop a digit other
// than zero.
func (d Decimal) Rescale(scale int32) (Decimal, error) {
	shift := int64(scale) - int64(d.Scale)
	if shift == 0 || d.Unscaled.Sign() == 0 {
		return Decimal{d.Unscaled, scale}, nil
	}
	if shift > digitsMax {
		return Decimal{}, errLong
	}
	if -shift <= digitsMax {
		n := new(big.Int).Exp(big.NewInt(10), big.NewInt(max(shift, -shift)), nil)
		if shift > 0 {
			return Decimal{n.Mul(n, d.Unscaled), scale}, nil
		}
		if n, rest := new(big.Int).QuoRem(d.Unscaled, n, new(big.Int)); rest.Sign() == 0 {
			return Decimal{n, scale}, nil
		}
	}
	return Decimal{}, fmt.Errorf("it has more than %d digits after the decimal point", scale)
}

// Fit returns d with the scale of a decimal type. It fails if d exceeds the scale or the precision.
func (t Type) Fit(d Decimal) (Decimal, error) {
	d, err := d.Rescale(int32(t.Scale))
	if err == nil && d.Precision() > t.Precision {
		err = fmt.Errorf("it has more than %d digits before the decimal point", t.Precision-t.Scale)
	}
	return d, err
}

// EncodeDecimal returns the bytes of a decimal or a big-decimal.
func (t Type) EncodeDecimal(d Decimal) ([]byte, error) {
	if t.Name == "big-decimal" {
		return avrobin.AppendLong(avrobin.AppendBytes(nil, TwosComplement(d.Unscaled)), int64(d.Scale)), nil
	}
	d, err := t.Fit(d)
	if err != nil {
		return nil, err
	}
	b := TwosComplement(d.Unscaled)
	if t.Size > digitsMax {
		return nil, errLong
	}
	if t.Size <= len(b) { // a valid precision always fits a fixed type
		return b, nil
	}
	sign := byte(int8(b[0]) >> 7)
	return append(bytes.Repeat([]byte{sign}, t.Size-len(b)), b...), nil
}

// DecodeDecimal is the inverse of EncodeDecimal. Like Java's Avro, it does not check the precision.
func (t Type) DecodeDecimal(b []byte) (Decimal, error) {
	if t.Name != "big-decimal" {
		return DecimalOf(b, int32(t.Scale))
	}
	r := avrobin.NewReader(b)
	unscaled, scale := r.Bytes(), r.Long()
	if r.End() != nil || scale != int64(int32(scale)) {
		return Decimal{}, errors.New("its bytes are not an unscaled value followed by a scale")
	}
	return DecimalOf(unscaled, int32(scale))
}

// DecimalOf returns the decimal whose unscaled value has the given two's complement encoding.
func DecimalOf(unscaled []byte, scale int32) (Decimal, error) {
	if len(unscaled) > digitsMax*2/5 { // a byte holds fewer than 2.5 digits
		return Decimal{}, errLong
	}
	return Decimal{FromTwosComplement(unscaled), scale}, nil
}

// TwosComplement returns the shortest big-endian two's complement encoding of n.
func TwosComplement(n *big.Int) []byte {
	if n.Sign() >= 0 {
		return n.FillBytes(make([]byte, n.BitLen()/8+1))
	}
	size := uint(new(big.Int).Not(n).BitLen()/8 + 1)
	return new(big.Int).Add(n, new(big.Int).Lsh(big.NewInt(1), size*8)).Bytes()
}

// FromTwosComplement decodes the result of TwosComplement.
func FromTwosComplement(b []byte) *big.Int {
	n := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0]&0x80 != 0 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(len(b))*8))
	}
	return n
}
