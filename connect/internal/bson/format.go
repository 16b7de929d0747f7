package bson

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"math"
	"strconv"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/java/lang"
)

// Mode is a variant of Extended JSON.
type Mode int

// The modes of the Java driver and of MongoDB's connector.
const (
	Strict     Mode = iota // version 1 of Extended JSON
	Relaxed                // version 2, with plain numbers and ISO dates
	Canonical              // version 2, with a wrapper for each number
	Simplified             // like Relaxed, with plain strings for IDs, dates, decimals and binary data
)

// JSON formats values as Extended JSON.
type JSON struct {
	Mode Mode
	// Compact omits the space after each comma, as Debezium does.
	Compact bool
}

// Text returns the JSON form of a value.
func (j JSON) Text(v Value) string { return string(j.Append(nil, v)) }

// Append appends the JSON form of a value.
func (j JSON) Append(to []byte, v Value) []byte {
	switch v.Type {
	case Document, Array:
		return j.appendFields(to, v)
	case String:
		return appendString(to, stringBytes(v.Data))
	case Int32, Int64, Double:
		return j.appendNumber(to, v)
	case Boolean:
		return strconv.AppendBool(to, v.True())
	case Date:
		return j.appendDate(to, v.Int())
	case ObjectID:
		if j.Mode == Simplified {
			return append(hex.AppendEncode(append(to, '"'), v.Data), '"')
		}
		return append(hex.AppendEncode(append(to, `{"$oid": "`...), v.Data), `"}`...)
	case Timestamp:
		to = strconv.AppendUint(append(to, `{"$timestamp": {"t": `...), uint64(v.Int())>>32, 10)
		return append(strconv.AppendUint(append(j.comma(to), `"i": `...), uint64(uint32(v.Int())), 10), "}}"...)
	case Null, Missing:
		return append(to, "null"...)
	case MinKey:
		return append(to, `{"$minKey": 1}`...)
	case MaxKey:
		return append(to, `{"$maxKey": 1}`...)
	}
	return j.Append(to, j.wrap(v))
}

// wrap returns the document or the string that represents a value of a less common type.
func (j JSON) wrap(v Value) Value {
	text := Value{String, v.Data}
	switch v.Type {
	case Decimal:
		return j.tagged("$numberDecimal", Of(decimalText(v.Data)))
	case Symbol:
		return j.tagged("$symbol", text)
	case Binary:
		const digits = "0123456789ABCDEF"
		data, subtype := base64.StdEncoding.EncodeToString(v.Bytes()), string([]byte{digits[v.Data[4]>>4], digits[v.Data[4]&15]})
		switch j.Mode {
		case Strict:
			return D("$binary", data, "$type", subtype).Value()
		case Simplified:
			return Of(data)
		}
		return D("$binary", D("base64", data, "subType", subtype)).Value()
	case Regex:
		pattern, options, _ := bytes.Cut(v.Data[:len(v.Data)-1], []byte{0})
		if j.Mode == Strict {
			return D("$regex", string(pattern), "$options", string(options)).Value()
		}
		return D("$regularExpression", D("pattern", string(pattern), "options", string(options))).Value()
	case Pointer:
		end := len(v.Data) - 12
		reference := D("$ref", Value{String, v.Data[:end]}, "$id", Value{ObjectID, v.Data[end:]})
		if j.Mode != Canonical {
			return reference.Value()
		}
		return D("$dbPointer", reference).Value()
	case Code:
		return D("$code", text).Value()
	case ScopedCode:
		end := 4 + size(String, v.Data[4:])
		return D("$code", Value{String, v.Data[4:end]}, "$scope", Doc(v.Data[end:])).Value()
	}
	return D("$undefined", true).Value()
}

func (j JSON) tagged(name string, v Value) Value {
	if j.Mode == Simplified {
		return v
	}
	return D(name, v).Value()
}

func (j JSON) comma(to []byte) []byte {
	if j.Compact {
		return append(to, ',')
	}
	return append(to, ',', ' ')
}

func (j JSON) appendFields(to []byte, v Value) []byte {
	open, end := byte('{'), byte('}')
	if v.Type == Array {
		open, end = '[', ']'
	}
	to = append(to, open)
	start := len(to)
	for name, inner := range Doc(v.Data).All() {
		if len(to) > start {
			to = j.comma(to)
		}
		if v.Type == Document {
			to = append(appendString(to, name), ':', ' ')
		}
		to = j.Append(to, inner)
	}
	return append(to, end)
}

func (j JSON) appendNumber(to []byte, v Value) []byte {
	wrapper, f := "", v.Float()
	switch {
	case v.Type == Int32 && j.Mode == Canonical:
		wrapper = `{"$numberInt": "`
	case v.Type == Int64 && (j.Mode == Canonical || j.Mode == Strict):
		wrapper = `{"$numberLong": "`
	case v.Type == Double && (j.Mode == Canonical || j.Mode != Strict && (math.IsNaN(f) || math.IsInf(f, 0))):
		wrapper = `{"$numberDouble": "`
	}
	if to = append(to, wrapper...); v.Type == Double {
		to = lang.AppendShortest(to, f, 64)
	} else {
		to = strconv.AppendInt(to, v.Int(), 10)
	}
	if wrapper != "" {
		to = append(to, `"}`...)
	}
	return to
}

// isoDateMax is the last millisecond of the year 9999.
const isoDateMax = 253402300799999

func (j JSON) appendDate(to []byte, ms int64) []byte {
	switch {
	case j.Mode == Strict:
		return append(strconv.AppendInt(append(to, `{"$date": `...), ms, 10), '}')
	case j.Mode == Simplified:
		if to = append(to, '"'); ms > isoDateMax {
			to = append(to, '+')
		}
		return append(time.UnixMilli(ms).UTC().AppendFormat(to, time.RFC3339Nano), '"')
	case j.Mode == Relaxed && ms >= 0 && ms <= isoDateMax:
		return append(time.UnixMilli(ms).UTC().AppendFormat(append(to, `{"$date": "`...), time.RFC3339Nano), `"}`...)
	}
	return append(strconv.AppendInt(append(to, `{"$date": {"$numberLong": "`...), ms, 10), `"}}`...)
}

// The characters that have a short escape sequence, and the letters of these sequences.
const (
	shortEscaped = "\"\\\b\f\n\r\t"
	shortEscapes = `"\bfnrt`
)

// appendString quotes a string. Like the Java driver, it escapes marks, modifier letters, control
// characters and everything outside the Basic Multilingual Plane. Invalid UTF-8 becomes U+FFFD.
func appendString(to, text []byte) []byte {
	to = append(to, '"')
	for len(text) > 0 {
		n := 0
		for n < len(text) && text[n]-' ' < 0x7f-' ' && text[n] != '"' && text[n] != '\\' {
			n++
		}
		if to, text = append(to, text[:n]...), text[n:]; len(text) == 0 {
			break
		}
		r, width := utf8.DecodeRune(text)
		short := bytes.IndexByte([]byte(shortEscaped), text[0])
		switch text = text[width:]; {
		case short >= 0:
			to = append(to, '\\', shortEscapes[short])
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			to = appendEscape(appendEscape(to, high), low)
		case unicode.In(r, unicode.Ll, unicode.Lo, unicode.Lu, unicode.Lt, unicode.N, unicode.P, unicode.S, unicode.Zs):
			to = utf8.AppendRune(to, r)
		default:
			to = appendEscape(to, r)
		}
	}
	return append(to, '"')
}

func appendEscape(to []byte, r rune) []byte {
	return hex.AppendEncode(append(to, '\\', 'u'), []byte{byte(r >> 8), byte(r)})
}
