package logical

import (
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"
)

const day = 24 * time.Hour

// Unit returns the unit of a date, time or timestamp type, or 0 for any other type.
func (t Type) Unit() time.Duration {
	switch {
	case t.Name == "date":
		return day
	case strings.HasSuffix(t.Name, "-millis"):
		return time.Millisecond
	case strings.HasSuffix(t.Name, "-micros"):
		return time.Microsecond
	case strings.HasSuffix(t.Name, "-nanos"):
		return time.Nanosecond
	}
	return 0
}

// IsTimeOfDay reports whether the type is time-millis or time-micros.
func (t Type) IsTimeOfDay() bool { return strings.HasPrefix(t.Name, "time-") }

// layout returns the layout for the type, with the given fraction after the seconds.
func (t Type) layout(fraction string) string {
	switch {
	case t.Name == "date":
		return time.DateOnly
	case t.IsTimeOfDay():
		return time.TimeOnly + fraction
	case strings.HasPrefix(t.Name, "local-"):
		return "2006-01-02T15:04:05" + fraction
	}
	return "2006-01-02T15:04:05" + fraction + "Z07:00"
}

// CheckLong returns an error if a time of day is out of range.
func (t Type) CheckLong(n int64) error {
	if t.IsTimeOfDay() && (n < 0 || n >= int64(day/t.Unit())) {
		return fmt.Errorf("a time of day must be from 0 to %d", int64(day/t.Unit())-1)
	}
	return nil
}

// Time returns a date, time or timestamp in UTC. A time of day is on 1970-01-01.
func (t Type) Time(n int64) time.Time {
	if t.Name == "date" {
		return time.Unix(n*int64(day/time.Second), 0).UTC()
	}
	perSecond := int64(time.Second / t.Unit())
	return time.Unix(n/perSecond, n%perSecond*int64(t.Unit())).UTC()
}

// Long is the inverse of Time. For a time of day, it ignores the date.
func (t Type) Long(at time.Time) (int64, error) {
	nanos := new(big.Int).Mul(big.NewInt(at.Unix()), big.NewInt(int64(time.Second)))
	nanos.Add(nanos, big.NewInt(int64(at.Nanosecond())))
	if t.IsTimeOfDay() {
		nanos.Mod(nanos, big.NewInt(int64(day)))
	}
	n, rest := new(big.Int).QuoRem(nanos, big.NewInt(int64(t.Unit())), new(big.Int))
	switch {
	case rest.Sign() != 0 && t.Name == "date":
		return 0, errors.New("it has a time of day")
	case rest.Sign() != 0:
		return 0, t.tooPrecise()
	case !n.IsInt64() || t.Name == "date" && n.Int64() != int64(int32(n.Int64())):
		return 0, errors.New("it is out of range")
	}
	return n.Int64(), nil
}

// fractionDigits returns the number of digits that the type has after the seconds.
func (t Type) fractionDigits() (n int) {
	for unit := t.Unit(); unit < time.Second; unit *= 10 {
		n++
	}
	return n
}

func (t Type) tooPrecise() error {
	return fmt.Errorf("its seconds have more than %d digits after the decimal point", t.fractionDigits())
}

// FormatLong returns the RFC 3339 text for a value whose base type is int or long. The fraction has
// a fixed length, so that texts sort by time. ok is false if the value has no text.
func (t Type) FormatLong(n int64) (text string, ok bool) {
	if t.Unit() == 0 || t.CheckLong(n) != nil || t.Name == "date" && n != int64(int32(n)) {
		return "", false
	}
	at := t.Time(n)
	return at.Format(t.layout(".000000000"[:1+t.fractionDigits()])), at.Year() >= 0 && at.Year() <= 9999
}

// ParseLong is the inverse of FormatLong. It accepts any offset from UTC, a fraction of any length,
// and a space instead of the T.
func (t Type) ParseLong(text string) (int64, error) {
	at, err := time.Parse(t.layout(""), strings.Replace(strings.ToUpper(text), " ", "T", 1))
	if err != nil {
		example := time.Date(2026, time.December, 24, 18, 30, 0, 0, time.UTC)
		return 0, fmt.Errorf("use an existing date or time in the form %s", example.Format(t.layout("")))
	}
	if i := strings.IndexAny(text, ".,"); i >= 0 { // time.Parse drops the digits after the ninth
		fraction := text[i+1:]
		fraction = fraction[:len(fraction)-len(strings.TrimLeft(fraction, "0123456789"))]
		if len(strings.TrimRight(fraction, "0")) > t.fractionDigits() {
			return 0, t.tooPrecise()
		}
	}
	return t.Long(at)
}
