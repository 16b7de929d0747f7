package function

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// units selects what positions and lengths count.
type units bool

const (
	codeUnits units = false // the UTF-16 code units of a STRING
	octets    units = true  // the bytes of BYTES
)

// withUnits binds a function that has overloads for STRING and for BYTES.
func withUnits(f func(units, []row.Value) (row.Value, error)) func(*Call) Eval {
	return func(c *Call) Eval {
		u := units(len(c.Args) > 0 && c.Args[0].Kind == types.KindBytes)
		return func(a []row.Value) (row.Value, error) { return f(u, a) }
	}
}

func (u units) value(s string) row.Value {
	if u == octets {
		return row.Bytes(row.String(s).Bytes())
	}
	return row.String(s)
}

// isASCII tests eight bytes at a time.
func isASCII(s string) bool {
	const highs = 0x8080808080808080
	b := row.String(s).Bytes()
	for len(b) >= 8 && binary.LittleEndian.Uint64(b)&highs == 0 {
		b = b[8:]
	}
	return !slices.ContainsFunc(b, func(c byte) bool { return c >= utf8.RuneSelf })
}

func (u units) length(s string) (n int) {
	if u == octets || isASCII(s) {
		return len(s)
	}
	for _, r := range s {
		n += utf16.RuneLen(r)
	}
	return n
}

// slice returns the units from start up to end, which must be in range. Half of a surrogate pair
// becomes a question mark, as it does when Java encodes it.
func (u units) slice(s string, start, end int) string {
	if u == octets || isASCII(s) {
		return s[start:end]
	}
	var b strings.Builder
	position := 0
	for _, r := range s {
		next := position + utf16.RuneLen(r)
		if position >= start && next <= end {
			b.WriteRune(r)
		} else if max(position, start) < min(next, end) {
			b.WriteByte('?')
		}
		position = next
	}
	return b.String()
}

func (u units) list(parts []string) row.Value {
	elems := make([]row.Value, len(parts))
	for i, part := range parts {
		elems[i] = u.value(part)
	}
	return row.List(elems)
}

// Trim removes spaces and control characters from both ends of s.
func Trim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }
