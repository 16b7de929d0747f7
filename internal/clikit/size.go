package clikit

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"unicode"
)

// ParseScaled parses a positive decimal number followed by one of the suffixes, in any case.
func ParseScaled(s string, scales map[string]float64) (n int64, ok bool) {
	s = strings.ToLower(strings.TrimSpace(s))
	number := strings.TrimRightFunc(s, unicode.IsLetter)
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	value = math.Round(value * scales[s[len(number):]])
	if err != nil || !(value >= 1 && value < math.MaxInt64) {
		return 0, false
	}
	return int64(value), true
}

// sizePrefixes are the first letters of the size units, in increasing order.
const sizePrefixes = "kmgtp"

// ParseSize parses a positive size in bytes, with an optional decimal or binary unit.
func ParseSize(s string) (int64, error) {
	scales := map[string]float64{"": 1, "b": 1}
	for i, letter := range strings.Split(sizePrefixes, "") {
		decimal, binary := math.Pow(1000, float64(i+1)), math.Pow(1024, float64(i+1))
		scales[letter], scales[letter+"b"], scales[letter+"i"], scales[letter+"ib"] = decimal, decimal, binary, binary
	}
	if n, ok := ParseScaled(s, scales); ok {
		return n, nil
	}
	return 0, errors.New("must be a positive size, such as 500MB, 100GB or 1TiB")
}

// FormatSize formats a size in decimal units, with three significant digits.
func FormatSize(n int64) string {
	value, suffix := float64(n), "B"
	for i := 0; value >= 999.5 && i < len(sizePrefixes); i++ {
		value, suffix = value/1000, strings.ToUpper(sizePrefixes[i:i+1])+"B"
	}
	return strconv.FormatFloat(value, 'g', 3, 64) + suffix
}
