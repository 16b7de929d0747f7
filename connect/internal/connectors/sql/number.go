package sql

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/logical"
)

// decimalOf converts a number or its text to a decimal. A float becomes the shortest decimal that
// identifies it. ok is false for any other value, including NaN and the infinities.
func decimalOf(value any) (d sdk.Decimal, ok bool) {
	switch v := value.(type) {
	case sdk.Decimal:
		return v, true
	case int64:
		return sdk.Decimal{Unscaled: big.NewInt(v)}, true
	case uint64:
		return sdk.Decimal{Unscaled: new(big.Int).SetUint64(v)}, true
	case float32:
		return decimalOf(strconv.FormatFloat(float64(v), 'f', -1, 32))
	case float64:
		return decimalOf(strconv.FormatFloat(v, 'f', -1, 64))
	case string:
		v = strings.TrimSpace(v)
		if d, err := sdk.ParseDecimal(v); err == nil {
			return d, true
		}
		scientific, err := logical.ParseDecimal(v)
		return sdk.Decimal(scientific), err == nil
	}
	return d, false
}

// equal reports whether two decimals are the same number.
func equal(a, b sdk.Decimal) bool {
	scale := max(a.Scale, b.Scale)
	return a.Rescale(scale).Unscaled.Cmp(b.Rescale(scale).Unscaled) == 0
}

// round rounds half away from zero, as the servers do.
func round(d sdk.Decimal, scale int32) sdk.Decimal {
	if d.Scale <= scale {
		return d
	}
	n := new(big.Int).Add(d.Rescale(scale+1).Unscaled, big.NewInt(5*int64(d.Unscaled.Sign())))
	return sdk.Decimal{Unscaled: n, Scale: scale + 1}.Rescale(scale)
}

// floatOf returns a float32 or float64 as a float64, and its size. bits is 0 for any other value.
func floatOf(value any) (f float64, bits int) {
	switch v := value.(type) {
	case float32:
		return float64(v), 32
	case float64:
		return v, 64
	}
	return 0, 0
}

// number converts an int64, a float or a decimal.
func (e encoder) number(f *field, value any) (any, error) {
	n, whole := value.(int64)
	float, bits := floatOf(value)
	switch {
	case math.IsNaN(float) || math.IsInf(float, 0):
		return e.nonFinite(f, float)
	case f.kind >= dateKind && f.kind <= timestampKind && e.name != "sqlite": // a server reads 270104 as 2027-01-04
		return nil, fmt.Errorf("a number needs a unit for the type %s: use the transform TimestampConverter", f)
	case f.kind == float32Kind || f.kind == float64Kind:
		return e.float(f, value)
	case whole && (f.kind == integerKind || f.kind == affinityKind || f.kind == otherKind || f.kind == bitsKind):
		return n, nil
	case bits > 0 && e.name == "sqlite" && f.kind != textKind:
		return float, nil
	case bits > 0 && (f.kind == textKind || f.kind == otherKind || f.kind == jsonKind):
		return strconv.FormatFloat(float, 'g', -1, bits), nil
	}
	d, _ := decimalOf(value)
	switch f.kind {
	case affinityKind:
		if n := d.Rescale(0); n.Unscaled.IsInt64() && equal(n, d) {
			return n.Unscaled.Int64(), nil
		}
		return e.float(f, d)
	case moneyKind:
		text, err := e.fixed(f, d)
		return amount(text), err
	case integerKind, decimalKind:
		return e.fixed(f, d)
	}
	return d.String(), nil
}

// storesFloats reports whether a column stores a number with a fraction in floating point.
func (e encoder) storesFloats(f *field) bool {
	return f.kind == float32Kind || f.kind == float64Kind || (e.name == "sqlite" && f.kind != textKind)
}

// fixed returns the text of a decimal for a column with a fixed scale.
func (e encoder) fixed(f *field, d sdk.Decimal) (string, error) {
	if !f.scaled || d.Scale <= f.scale {
		return d.String(), nil
	}
	rounded := round(d, f.scale)
	if !equal(rounded, d) {
		return rounded.String(), e.inexact(f, d)
	}
	return rounded.String(), nil
}

// float converts a finite number for a floating-point column. The column holds a number exactly if
// the number is read back with the same digits.
func (e encoder) float(f *field, value any) (out any, err error) {
	size := 64
	if f.kind == float32Kind {
		size = 32
	}
	float, bits := floatOf(value)
	if bits == 0 || bits > size && float64(float32(float)) != float || f.scaled {
		d, _ := decimalOf(value)
		if _, err := e.fixed(f, d); err != nil {
			return nil, err
		}
		if float, err = strconv.ParseFloat(d.String(), size); err != nil {
			return nil, fmt.Errorf("%.60s is out of range for the type %s", d, f)
		}
		if stored, _ := decimalOf(strconv.FormatFloat(float, 'f', -1, size)); !equal(stored, d) {
			err = e.inexact(f, d)
		}
	}
	if e.numbered || (e.name == "mysql" && float == 0) { // MySQL reads the literal -0 as an integer
		return strconv.FormatFloat(float, 'g', -1, size), err
	}
	return float, err
}

// nonFinite converts NaN or an infinity. SQLite stores NaN as text, because it would become NULL.
func (e encoder) nonFinite(f *field, float float64) (any, error) {
	text := strings.NewReplacer("+Inf", "Infinity", "-Inf", "-Infinity").Replace(fmt.Sprint(float))
	switch {
	case e.name == "mysql" && f.kind != textKind:
		return nil, fmt.Errorf("the type %s cannot hold %s: change the column to a text type", f, text)
	case e.name == "sqlite" && f.kind != textKind && !math.IsNaN(float):
		return float, nil
	}
	return text, nil
}

// jsonNumbers checks the numbers in a document for MySQL's JSON type, which stores each number as a
// 64-bit integer or a double.
func (e encoder) jsonNumbers(f *field, text string) error {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	for {
		token, err := decoder.Token()
		if err != nil { // the end, or a syntax error that the server reports
			return nil
		}
		n, _ := token.(json.Number)
		d, ok := decimalOf(string(n))
		if !ok || d.Scale == 0 && (d.Unscaled.IsInt64() || d.Unscaled.IsUint64()) {
			continue
		}
		_, isFloat := sdk.PrintedFloat(d)
		if isFloat {
			continue
		}
		if _, err := e.float(&field{typeName: f.typeName, kind: float64Kind}, d); err != nil {
			return err
		}
	}
}
