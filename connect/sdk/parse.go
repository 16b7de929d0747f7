package sdk

import (
	"math"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/codec/jsonscan"
	"github.com/moldau/moldau/internal/codec/logical"
)

// ParseJSON parses a schemaless JSON value. Integers become int64, or Decimal if they overflow
// int64. Other numbers become float64, or Decimal if a float64 would change their digits.
func ParseJSON(b []byte) (any, error) {
	s := jsonscan.Scanner{Data: b, DepthMax: jsonscan.StandardDepth}
	value := s.Value(jsonscan.Form{Number: numberOf})
	err := s.Finish()
	if err != nil {
		return nil, err
	}
	return value, nil
}

func numberOf(text []byte, n int64, small bool) (any, error) {
	if small {
		return n, nil
	}
	if len(text) <= exactDigits+1 {
		f, err := strconv.ParseFloat(string(text), 64)
		if err == nil {
			return f, nil
		}
	}
	return parseNumber(string(text)), nil
}

const (
	// A float64 keeps any exactDigits significant digits, and floatDigits identify it.
	exactDigits, floatDigits = 15, 17
	// amountScaleMax is the most digits after the point with which a number is an amount, and never a printed float.
	amountScaleMax = 6
	// amountMax is the number from which a float is printed with an exponent, and so without digits after the point.
	amountMax = 1e17
	// exponentMax limits the digits to which an exponent expands. It covers the range of a float64.
	exponentMax = 400
)

// parseNumber converts a JSON number. A number that no type can hold remains text.
func parseNumber(text string) any {
	if !strings.ContainsAny(text, ".eE") {
		n, err := strconv.ParseInt(text, 10, 64)
		if err == nil {
			return n
		}
		d, err := ParseDecimal(text)
		if err == nil {
			return d
		}
	}
	f, err := strconv.ParseFloat(text, 64)
	if len(text) > exactDigits+1 {
		d, invalid := logical.ParseDecimal(text)
		isBounded := invalid == nil && d.Scale >= -exponentMax && int(d.Scale) <= len(text)+exponentMax
		if isBounded && !Decimal(d).isWrittenAs(f, -1) {
			return Decimal(d).Rescale(max(d.Scale, 0))
		}
	}
	if err == nil {
		return f
	}
	return text
}

// isWrittenAs reports whether a float64 with a precision of strconv.FormatFloat has the digits of a decimal.
func (d Decimal) isWrittenAs(f float64, precision int) bool {
	mantissa, _, _ := strings.Cut(strconv.FormatFloat(f, 'e', precision, 64), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0") == strings.Trim(d.Unscaled.String(), "-0")
}

// PrintedFloat reports whether a value from ParseJSON is a Decimal that may be a float64 which a program has printed
// with all its digits, such as 0.10000000000000001. A floating-point column holds such a number.
func PrintedFloat(value any) (f float64, ok bool) {
	d, isDecimal := value.(Decimal)
	if !isDecimal {
		return 0, false
	}
	f, err := strconv.ParseFloat(d.String(), 64)
	isAmount := d.Scale <= amountScaleMax && math.Abs(f) < amountMax
	return f, err == nil && !isAmount && !d.isWrittenAs(f, -1) && d.isWrittenAs(f, floatDigits-1)
}
