package clikit

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/base/units"
)

// Printable replaces control characters, which would break a table or a terminal.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '·'
		}
		return r
	}, s)
}

// Count returns a number with its noun, as in "1 replica" or "3 replicas".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

// Itoa formats an integer of any size.
func Itoa[T int | int16 | int32 | int64](n T) string { return strconv.FormatInt(int64(n), 10) }

// SortedKeys returns the keys of m in ascending order.
func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// ShellQuote quotes s if it contains characters that are special to a shell.
func ShellQuote(s string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("/._-+:,@%", r)
	}
	if strings.TrimFunc(s, plain) == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Escape returns the character that a backslash followed by c represents. The
// supported sequences are \n, \t, \r and \\.
func Escape(c byte) (byte, bool) {
	at := strings.IndexByte(`ntr\`, c)
	if at < 0 {
		return 0, false
	}
	return "\n\t\r\\"[at], true
}

// Unescape replaces the sequences that Escape supports, and keeps other backslashes.
func Unescape(s string) string {
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+1 < len(s) {
			if c, ok := Escape(s[i+1]); ok {
				out = append(out, c)
				i++
				continue
			}
		}
		out = append(out, s[i])
	}
	return string(out)
}

// ParseTime parses Unix milliseconds, a date, or a duration before now, and
// returns Unix milliseconds.
func ParseTime(s string, now time.Time) (int64, error) {
	if ms, err := strconv.ParseInt(s, 10, 64); err == nil && ms >= 0 {
		return ms, nil
	}
	if d, err := units.Duration(s); err == nil {
		if d > 0 {
			d = -d
		}
		return now.Add(d).UnixMilli(), nil
	}
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02"} {
		if t, err := time.ParseInLocation(layout, s, now.Location()); err == nil {
			return t.UnixMilli(), nil
		}
	}
	return 0, fmt.Errorf("invalid time %q: must be Unix milliseconds, a date such as 2006-01-02T15:04:05, or a duration such as -1h", s)
}
