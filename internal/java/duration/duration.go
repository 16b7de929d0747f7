// Package duration parses ISO 8601 durations as java.time.Duration does.
package duration

import (
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// The errors of Parse.
var (
	ErrSyntax = errors.New("must have the form PnDTnHnMnS, such as PT30M")
	ErrRange  = errors.New("must be shorter than 292 years")
)

// fractionDigits is the number of digits after the point in a number of nanoseconds.
const fractionDigits = 9

// Parse parses days, hours, minutes and seconds, such as P1DT2H. With ErrRange, it returns the longest
// duration that has the same sign.
func Parse(text string) (time.Duration, error) {
	text, negative := strings.CutPrefix(text, "-")
	if !negative {
		text = strings.TrimPrefix(text, "+")
	}
	if strings.HasSuffix(text, "T") { // Java accepts only a lowercase t without a time
		return 0, ErrSyntax
	}
	text, ok := strings.CutPrefix(strings.Map(upperASCII, text), "P")
	days, clock, _ := strings.Cut(text, "T")
	if !ok || days == "" && clock == "" {
		return 0, ErrSyntax
	}
	total := new(big.Int)
	for _, unit := range []struct {
		rest   *string
		suffix string
		length time.Duration
	}{{&days, "D", 24 * time.Hour}, {&clock, "H", time.Hour}, {&clock, "M", time.Minute}, {&clock, "S", time.Second}} {
		number, rest, found := strings.Cut(*unit.rest, unit.suffix)
		if !found {
			continue
		}
		n, ok := nanoseconds(number, unit.length)
		if !ok {
			return 0, ErrSyntax
		}
		total.Add(total, n)
		*unit.rest = rest
	}
	if negative {
		total.Neg(total)
	}
	switch {
	case days != "" || clock != "":
		return 0, ErrSyntax
	case !total.IsInt64():
		return time.Duration(total.Sign()) * math.MaxInt64, ErrRange
	}
	return time.Duration(total.Int64()), nil
}

// nanoseconds converts a number of units. Only seconds may have a fraction.
func nanoseconds(number string, unit time.Duration) (_ *big.Int, ok bool) {
	whole, fraction, hasFraction := strings.Cut(strings.Replace(number, ",", ".", 1), ".")
	units, err := strconv.ParseInt(whole, 10, 64)
	if err != nil || hasFraction && unit != time.Second || len(fraction) > fractionDigits {
		return nil, false
	}
	digits, err := strconv.ParseUint(fraction+strings.Repeat("0", fractionDigits-len(fraction)), 10, 32)
	n, rest := big.NewInt(units), big.NewInt(int64(digits))
	if whole[0] == '-' {
		rest.Neg(rest)
	}
	return n.Mul(n, big.NewInt(int64(unit))).Add(n, rest), err == nil
}

func upperASCII(r rune) rune {
	if 'a' <= r && r <= 'z' {
		return r - 'a' + 'A'
	}
	return r
}
