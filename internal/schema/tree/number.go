package tree

import (
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/java/lang"
)

// IsInteger reports whether a number has no decimal point and no exponent. Java's parsers call such
// a number integral.
func IsInteger(number string) bool { return !strings.ContainsAny(number, ".eE") }

// Decimal formats a number as Java's BigDecimal.toString does. It keeps the original digits, and
// uses an exponent only where necessary.
func Decimal(number string) string {
	if IsInteger(number) {
		if number == "-0" {
			return "0"
		}
		return number
	}
	mantissa, exponentText, _ := strings.Cut(strings.ToLower(number), "e")
	exponent, err := strconv.Atoi(exponentText)
	if exponentText != "" && err != nil {
		return number
	}
	sign := ""
	if mantissa[0] == '-' {
		sign, mantissa = "-", mantissa[1:]
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	if digits == "" {
		digits, sign = "0", ""
	}
	return sign + scaled(digits, len(fraction)-exponent)
}

// scaled formats digits × 10^-scale as the documentation of BigDecimal specifies.
func scaled(digits string, scale int) string {
	adjusted := len(digits) - 1 - scale
	switch {
	case scale == 0:
		return digits
	case scale > 0 && adjusted >= -6:
		if missing := scale - len(digits) + 1; missing > 0 {
			digits = strings.Repeat("0", missing) + digits
		}
		return digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
	}
	if len(digits) > 1 {
		digits = digits[:1] + "." + digits[1:]
	}
	if adjusted == 0 {
		return digits
	}
	plus := ""
	if adjusted > 0 {
		plus = "+"
	}
	return digits + "E" + plus + strconv.Itoa(adjusted)
}

// Double formats a number as Java does after parsing it as a double. It formats an integer like
// Decimal.
func Double(number string) string {
	if IsInteger(number) {
		return Decimal(number)
	}
	f, _ := strconv.ParseFloat(number, 64) // overflow yields infinity
	return FormatDouble(f, 64)
}

// FormatDouble formats a float as Java's Double.toString does, or as Float.toString does for 32
// bits.
func FormatDouble(f float64, bits int) string {
	text := string(lang.AppendShortest(make([]byte, 0, 32), f, bits))
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return `"` + text + `"`
	}
	return text
}

// Fits reports whether an integer fits into the given number of bits.
func Fits(number string, bits int) bool {
	n, ok := new(big.Int).SetString(number, 10)
	return ok && n.IsInt64() && (bits == 64 || n.Int64() == int64(int32(n.Int64())))
}
