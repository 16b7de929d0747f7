package sdk

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/logical"
)

// valueDepthMax is the maximum nesting depth of a value.
const valueDepthMax = 200

var errNotUTF8 = errors.New("JSON cannot hold a string that is not valid UTF-8: " +
	"set the encoding of the input, or use a converter or a format that keeps bytes")

// JSON encodes values like Kafka Connect's JsonConverter with schemas disabled. By default, dates
// and times are encoded as numbers.
type JSON struct {
	// DecimalsAsBytes encodes decimals as base64 instead of as numbers, which is Kafka Connect's
	// default. A decimal without a schema is always encoded as a number.
	DecimalsAsBytes bool
	// DefaultForNull encodes the default value of a field instead of null.
	DefaultForNull bool
	// TimesAsText encodes dates and times as ISO 8601 strings.
	TimesAsText bool
}

// Append appends the JSON encoding of d and returns the extended buffer.
func (j JSON) Append(to []byte, d Data) ([]byte, error) { return j.append(to, d.Schema, d.Value, 0) }

func (j JSON) append(to []byte, s *Schema, value any, depth int) ([]byte, error) {
	if depth > valueDepthMax {
		return to, fmt.Errorf("a value is nested more than %d levels deep", valueDepthMax)
	}
	if value == nil && j.DefaultForNull && s != nil {
		value = s.Default
	}
	switch v := value.(type) {
	case nil:
		return append(to, "null"...), nil
	case bool:
		return strconv.AppendBool(to, v), nil
	case int:
		return strconv.AppendInt(to, int64(v), 10), nil
	case int8:
		return strconv.AppendInt(to, int64(v), 10), nil
	case int16:
		return strconv.AppendInt(to, int64(v), 10), nil
	case int32:
		return strconv.AppendInt(to, int64(v), 10), nil
	case int64:
		return strconv.AppendInt(to, v, 10), nil
	case float32:
		return appendFloat(to, float64(v), 32), nil
	case float64:
		return appendFloat(to, v, 64), nil
	case string:
		if !utf8.ValidString(v) {
			return to, errNotUTF8
		}
		return AppendQuoted(to, v), nil
	case []byte:
		return appendBase64(to, v), nil
	case Decimal:
		if j.DecimalsAsBytes && s != nil { // without a schema, a reader could not distinguish the bytes from a string
			return appendBase64(to, TwosComplement(v.Unscaled)), nil
		}
		return append(to, v.String()...), nil
	case time.Time:
		if j.TimesAsText {
			return append(append(append(to, '"'), timeText(s, v)...), '"'), nil
		}
		return strconv.AppendInt(to, TimeNumber(s, v), 10), nil
	case []any:
		var elem *Schema
		if s != nil {
			elem = s.Elem
		}
		to = append(to, '[')
		var err error
		for i, e := range v {
			if i > 0 {
				to = append(to, ',')
			}
			if to, err = j.append(to, elem, e, depth+1); err != nil {
				return to, err
			}
		}
		return append(to, ']'), nil
	case map[string]any:
		var elem *Schema
		if s != nil {
			elem = s.Elem
		}
		return j.appendMap(to, elem, v, depth)
	case *Struct:
		if v == nil {
			return append(to, "null"...), nil
		}
		to = append(to, '{')
		var err error
		for i, f := range v.Schema.Fields {
			if i > 0 {
				to = append(to, ',')
			}
			if to, err = j.append(append(AppendQuoted(to, f.Name), ':'), f.Schema, v.Values[i], depth+1); err != nil {
				return to, err
			}
		}
		return append(to, '}'), nil
	}
	return to, fmt.Errorf("the Go type %T is not a Connect data type", value)
}

// appendMap appends the entries of a map in the order of their names.
func (j JSON) appendMap(to []byte, elem *Schema, m map[string]any, depth int) (_ []byte, err error) {
	names := make([]string, 0, 32) // on the stack
	for name := range m {          //det:ok sorted below
		names = append(names, name)
	}
	slices.Sort(names)
	to = append(to, '{')
	for i, name := range names {
		if i > 0 {
			to = append(to, ',')
		}
		to, err = j.append(append(AppendQuoted(to, name), ':'), elem, m[name], depth+1)
		if err != nil {
			return to, err
		}
	}
	return append(to, '}'), nil
}

func timeText(s *Schema, v time.Time) string {
	switch {
	case s != nil && s.Name == DateName:
		return v.UTC().Format(time.DateOnly)
	case s != nil && s.Name == TimeName:
		return v.UTC().Format("15:04:05.999999999")
	}
	return v.UTC().Format(time.RFC3339Nano)
}

const dayMillis = 24 * 60 * 60 * 1000

// TimeNumber converts a date, time or timestamp to its numeric representation.
func TimeNumber(s *Schema, v time.Time) int64 {
	ms := v.UnixMilli()
	if s == nil || s.Name != DateName && s.Name != TimeName {
		return ms
	}
	day := ms / dayMillis
	if ms%dayMillis < 0 {
		day--
	}
	if s.Name == DateName {
		return day
	}
	return ms - day*dayMillis
}

// TimeOf converts the numeric representation of a date, time or timestamp to a time.Time.
func TimeOf(s *Schema, n int64) time.Time {
	if s.Name == DateName {
		n *= dayMillis
	}
	return time.UnixMilli(n).UTC()
}

// appendFloat appends a number in a form that is parsed back as floating point.
func appendFloat(to []byte, f float64, bits int) []byte {
	switch {
	case math.IsNaN(f):
		return append(to, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(to, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(to, `"-Infinity"`...)
	}
	format := byte('f')
	if a := math.Abs(f); a != 0 && (a < 1e-6 || a >= 1e21) {
		format = 'e'
	}
	start := len(to)
	to = strconv.AppendFloat(to, f, format, -1, bits)
	for _, c := range to[start:] {
		if c == '.' || c == 'e' {
			return to
		}
	}
	return append(to, '.', '0')
}

func appendBase64(to, b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(to, '"'), b), '"')
}

// plainBytes marks the bytes that need no escaping in a JSON string.
var plainBytes = func() (plain [256]bool) {
	for c := ' '; c < utf8.RuneSelf; c++ {
		plain[c] = c != '"' && c != '\\'
	}
	return plain
}()

// appendPlain appends the longest prefix of text that needs no escaping, and returns the rest. It copies
// while it scans, eight bytes at a time, so it may overwrite up to len(text) bytes after the end of to.
func appendPlain(to []byte, text string) ([]byte, string) {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	to = slices.Grow(to, len(text))
	out, n := to[len(to):][:len(text)], 0
	for ; n+8 <= len(text); n += 8 {
		s := text[n : n+8]
		w := uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 | uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
		binary.LittleEndian.PutUint64(out[n:], w)
		// The subtractions set the high bit of a control character, a quote and a backslash. A borrow
		// affects only later bytes, so the lowest bit marks the first byte that is not plain.
		if special := (w | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & highBits; special != 0 {
			n += bits.TrailingZeros64(special) / 8
			return to[:len(to)+n], text[n:]
		}
	}
	for ; n < len(text) && plainBytes[text[n]]; n++ {
		out[n] = text[n]
	}
	return to[:len(to)+n], text[n:]
}

// AppendQuoted appends text as a JSON string. Invalid UTF-8 bytes are replaced with U+FFFD.
func AppendQuoted(to []byte, text string) []byte {
	const hex = "0123456789abcdef"
	to = append(to, '"')
	for text != "" {
		c := text[0]
		if plainBytes[c] {
			to, text = appendPlain(to, text)
			continue
		}
		if c >= utf8.RuneSelf {
			r, size := utf8.DecodeRuneInString(text) // U+FFFD for an invalid byte
			to, text = utf8.AppendRune(to, r), text[size:]
			continue
		}
		switch c {
		case '"', '\\':
			to = append(to, '\\', c)
		case '\n':
			to = append(to, '\\', 'n')
		case '\r':
			to = append(to, '\\', 'r')
		case '\t':
			to = append(to, '\\', 't')
		default:
			to = append(to, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
		text = text[1:]
	}
	return append(to, '"')
}

// TwosComplement returns the shortest two's complement encoding of n, like BigInteger.toByteArray
// in Java.
func TwosComplement(n *big.Int) []byte { return logical.TwosComplement(n) }

// FromTwosComplement decodes the result of TwosComplement.
func FromTwosComplement(b []byte) *big.Int { return logical.FromTwosComplement(b) }
