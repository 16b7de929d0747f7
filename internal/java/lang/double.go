package lang

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Double formats a number as Double.toString does since Java 19: 1024.0, 1.0E7, NaN or Infinity.
func Double(f float64) string { return string(appendFloat(nil, f, 64, true)) }

// Float formats a number as Float.toString does since Java 19.
func Float(f float32) string {
	if math.Abs(float64(f)) == 0x1p-12 { // strconv rounds this tie up, and Java rounds it to even
		return Double(math.Copysign(2.4414062e-4, float64(f)))
	}
	return string(appendFloat(nil, float64(f), 32, true))
}

// AppendShortest appends strconv's shortest digits in Java's layout. The digits differ from Java's for a
// few numbers, such as 5.0E-324 for 4.9E-324. Registered schemas and record keys contain this form, so
// it must not change.
func AppendShortest(dst []byte, f float64, bits int) []byte { return appendFloat(dst, f, bits, false) }

// AppendDouble17 appends the text of Double, except between 2^53 and 2^63 in magnitude. There it
// follows Java 17, which prints all digits except for one above 2^58 and two above 2^61. The keys of
// SQL tables contain this form, so it must not change.
func AppendDouble17(dst []byte, f float64) []byte {
	size := math.Abs(f)
	if !(size >= 1<<53 && size < 1<<63) {
		return appendFloat(dst, f, 64, true)
	}
	if f < 0 {
		dst = append(dst, '-')
	}
	unit := uint64(1)
	if size >= 1<<61 {
		unit = 100
	} else if size >= 1<<58 {
		unit = 10
	}
	digits := strconv.FormatUint((uint64(size)+unit/2)/unit*unit, 10)
	return fmt.Appendf(dst, "%s.%s%sE%d", digits[:1], digits[1:2], strings.TrimRight(digits[2:], "0"), len(digits)-1)
}

// appendFloat appends the shortest digits that identify f. If that is one digit, twoDigits selects the
// nearest number with two digits.
func appendFloat(dst []byte, f float64, bits int, twoDigits bool) []byte {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return append(dst, "NaN"...)
	case math.IsInf(f, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(f, -1):
		return append(dst, "-Infinity"...)
	case size == 0 || size >= 1e-3 && size < 1e7:
		start := len(dst)
		return withPoint(strconv.AppendFloat(dst, f, 'f', -1, bits), start)
	}
	var buffer [32]byte
	text := strconv.AppendFloat(buffer[:0], f, 'E', -1, bits)
	if twoDigits && bytes.IndexByte(text, '.') < 0 {
		text = strconv.AppendFloat(buffer[:0], f, 'E', 1, bits)
	}
	mantissa, exponent, _ := bytes.Cut(text, []byte("E"))
	dst = append(withPoint(append(dst, mantissa...), len(dst)), 'E')
	power, _ := strconv.Atoi(string(exponent)) // formatted above
	return strconv.AppendInt(dst, int64(power), 10)
}

// withPoint appends ".0" if the number in text[start:] has no decimal point.
func withPoint(text []byte, start int) []byte {
	if bytes.IndexByte(text[start:], '.') < 0 {
		return append(text, ".0"...)
	}
	return text
}

// ParseDouble parses a double as Java does. It allows surrounding spaces and a suffix d or f.
func ParseDouble(text string) (float64, error) {
	s := strings.TrimFunc(text, func(r rune) bool { return r <= ' ' })
	switch s {
	case "NaN", "+NaN", "-NaN":
		return math.NaN(), nil
	case "Infinity", "+Infinity":
		return math.Inf(1), nil
	case "-Infinity":
		return math.Inf(-1), nil
	}
	if n := len(s) - 1; n > 0 && (s[n]|0x20 == 'd' || s[n]|0x20 == 'f') {
		s = s[:n]
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) || strings.ContainsAny(s, "_nN") {
		return 0, fmt.Errorf("%.50q is not a number", text)
	}
	return f, nil
}
