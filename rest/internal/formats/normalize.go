package formats

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// normalize writes valid JSON as Confluent's proxy does, which parses and writes it with Jackson. The
// bytes of a key select its partition, so they must not depend on the caller's JSON library. The order
// of an object's members stays the same.
func normalize(text []byte) ([]byte, error) {
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		n := 1
		switch c := text[0]; {
		case c == '"':
			n = stringLen(text)
			unquoted, err := jsontext.AppendUnquote(nil, text[:n])
			if err != nil {
				return nil, err
			}
			out = appendString(out, string(unquoted))
		case c == '-' || ('0' <= c && c <= '9'):
			n = len(text) - len(bytes.TrimLeft(text, "+-.0123456789Ee"))
			out = appendNumber(out, string(text[:n]))
		case c > ' ':
			out = append(out, c)
		}
		text = text[n:]
	}
	return out, nil
}

// stringLen returns the length of the string with which valid JSON starts, including its quotes.
func stringLen(text []byte) int {
	i := 1
	for text[i] != '"' {
		if text[i] == '\\' {
			i++
		}
		i++
	}
	return i + 1
}

// appendString escapes only what JSON requires, and the characters above U+FFFF.
func appendString(out []byte, text string) []byte {
	const special, letters = "\"\\\b\f\n\r\t", `"\bfnrt`
	out = append(out, '"')
	for _, c := range text {
		i := strings.IndexRune(special, c)
		switch {
		case i >= 0:
			out = append(out, '\\', letters[i])
		case c < ' ':
			out = fmt.Appendf(out, `\u%04X`, c)
		case c > math.MaxUint16:
			high, low := utf16.EncodeRune(c)
			out = fmt.Appendf(out, `\u%04X\u%04X`, high, low)
		default:
			out = utf8.AppendRune(out, c)
		}
	}
	return append(out, '"')
}

// appendNumber keeps the digits of an integer. It writes other numbers like Double.toString of Java 19
// and later, unless they are outside the range of a double.
func appendNumber(out []byte, text string) []byte {
	if text == "-0" {
		return append(out, '0')
	}
	number, err := strconv.ParseFloat(text, 64)
	if err != nil || !strings.ContainsAny(text, ".Ee") {
		return append(out, text...)
	}
	digits := strconv.FormatFloat(number, 'f', -1, 64)
	var suffix string
	if size := math.Abs(number); size != 0 && (size < 1e-3 || size >= 1e7) {
		mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(number, 'e', -1, 64), "e")
		power, _ := strconv.Atoi(exponent) // removes the plus sign and a leading zero
		digits = mantissa
		suffix = "E" + strconv.Itoa(power)
	}
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	return append(out, digits+suffix...)
}
