// Package units parses and formats durations and sizes, and the properties that hold them.
package units

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// unit is a multiple of a millisecond or of a byte.
type unit struct {
	name    string   // for display
	symbols []string // the other accepted spellings, in lower case
	size    int64
}

// durationUnits and sizeUnits are in decreasing order.
var (
	durationUnits = [...]unit{
		{"day", []string{"d", "days"}, 86_400_000},
		{"hour", []string{"h", "hr", "hours"}, 3_600_000},
		{"minute", []string{"m", "min", "minutes"}, 60_000},
		{"second", []string{"s", "sec", "seconds"}, 1000},
		{"millisecond", []string{"ms", "milliseconds"}, 1},
	}
	sizeUnits = [...]unit{
		{"PiB", []string{"pi"}, 1 << 50}, {"PB", []string{"p"}, 1e15},
		{"TiB", []string{"ti"}, 1 << 40}, {"TB", []string{"t"}, 1e12},
		{"GiB", []string{"gi"}, 1 << 30}, {"GB", []string{"g"}, 1e9},
		{"MiB", []string{"mi"}, 1 << 20}, {"MB", []string{"m"}, 1e6},
		{"KiB", []string{"ki"}, 1 << 10}, {"KB", []string{"k"}, 1e3},
		{"byte", []string{"", "b", "bytes"}, 1},
	}
)

// parse converts a number that is not negative, followed by one of the units in any case.
func parse(s string, units []unit) (n int64, ok bool) {
	s = strings.ToLower(strings.TrimSpace(s))
	number := strings.TrimRightFunc(s, unicode.IsLetter)
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil {
		return 0, false
	}
	for _, u := range units {
		if !u.isSpelled(s[len(number):]) {
			continue
		}
		scaled := math.Round(value * float64(u.size))
		if value == 0 || scaled >= 1 && scaled < math.MaxInt64 {
			return int64(scaled), true
		}
	}
	return 0, false
}

func (u unit) isSpelled(text string) bool {
	return strings.EqualFold(text, u.name) || slices.Contains(u.symbols, text)
}

// ParseSize parses a positive size in bytes, with an optional decimal or binary unit.
func ParseSize(s string) (int64, error) {
	n, _ := parse(s, sizeUnits[:])
	if n == 0 {
		return 0, errors.New("must be a positive size, such as 500MB, 100GB or 1TiB")
	}
	return n, nil
}

// ParseRate is like ParseSize for bytes per second, and accepts the suffix /s.
func ParseRate(s string) (int64, error) {
	return ParseSize(strings.TrimSuffix(strings.TrimSpace(s), "/s"))
}

// ParseQuota parses the limit for one of Kafka's quota keys. A byte rate can have a unit, as in 10 MB/s.
func ParseQuota(key, text string) (float64, error) {
	value, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	example := "a positive number, such as 2.5"
	if strings.HasSuffix(key, "byte_rate") {
		example = "a rate such as 10 MB/s, or a number of bytes per second"
		if size, sizeErr := ParseRate(text); err != nil {
			value, err = float64(size), sizeErr
		}
	}
	if err != nil || !(value > 0) || math.IsInf(value, 0) {
		return 0, errors.New("must be " + example)
	}
	return value, nil
}

// FormatDuration formats milliseconds exactly and briefly, as in "7d".
func FormatDuration(ms int64) string {
	i := 0
	for ms%durationUnits[i].size != 0 {
		i++
	}
	return strconv.FormatInt(ms/durationUnits[i].size, 10) + durationUnits[i].symbols[0]
}
