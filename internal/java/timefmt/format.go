package timefmt

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Format formats t, of which only the given parts are known. A field of another part is an error,
// unless it is in an optional section.
func (l *Layout) Format(t time.Time, known Parts) ([]byte, error) {
	text, ok := appendItems(make([]byte, 0, len(l.pattern)+8), l.items, t, known)
	if !ok {
		return nil, fmt.Errorf("the time pattern %q has a field that the value does not have", l.pattern)
	}
	return text, nil
}

// Formatter formats a series of times. It reuses its last result for a time in the same second,
// because consecutive records usually have similar times.
type Formatter struct {
	Known Parts // see Layout.Format

	layout *Layout // nil if text cannot be reused
	last   time.Time
	text   []byte
}

// Format is like Layout.Format. The caller must not modify the result.
func (f *Formatter) Format(l *Layout, t time.Time) (text []byte, err error) {
	if l == f.layout && t.Unix() == f.last.Unix() && t.Location() == f.last.Location() {
		return f.text, nil
	}
	if text, err = l.Format(t, f.Known); err == nil && !hasFraction(l.items) {
		f.layout, f.last, f.text = l, t, slices.Clip(text)
	}
	return text, err
}

// hasFraction reports whether a field depends on the fraction of a second.
func hasFraction(items []item) bool {
	return slices.ContainsFunc(items, func(it item) bool { return strings.IndexByte("SAnNf", it.letter) >= 0 || hasFraction(it.section) })
}

func appendItems(dst []byte, items []item, t time.Time, known Parts) ([]byte, bool) {
	for _, it := range items {
		start := len(dst)
		switch {
		case it.letter == 0:
			dst = append(dst, it.text...)
		case it.letter == '[':
			if longer, ok := appendItems(dst, it.section, t, known); ok {
				dst = longer
			}
		case it.part()&known == 0:
			return nil, false
		case it.part() == zonePart:
			dst = it.appendZone(dst, t)
		case it.isNumber():
			dst = it.appendNumber(dst, field(it.letter, t))
		default:
			names, first := it.names()
			dst = append(dst, it.abbreviate(names[int(field(it.letter, t))-first], it.count)...)
		}
		for len(dst)-start < it.pad {
			dst = slices.Insert(dst, start, ' ')
		}
	}
	return dst, true
}

// field returns the value of the field with a pattern letter.
func field(letter byte, t time.Time) int64 {
	switch letter {
	case 'a':
		return int64(t.Hour() / 12)
	case 'h':
		return int64((t.Hour()+11)%12 + 1)
	case 'K':
		return int64(t.Hour() % 12)
	case 'k':
		return int64((t.Hour()+23)%24 + 1)
	case 'H':
		return int64(t.Hour())
	case 'm':
		return int64(t.Minute())
	case 's':
		return int64(t.Second())
	case 'S', 'n':
		return int64(t.Nanosecond())
	case millisecond:
		return int64(t.Nanosecond() / 1e6)
	case 'A':
		return field('N', t) / 1e6
	case 'N':
		return int64((t.Hour()*60+t.Minute())*60+t.Second())*1e9 + int64(t.Nanosecond())
	}
	return int64(dateField(letter, t))
}

func dateField(letter byte, t time.Time) int {
	switch letter {
	case 'G':
		return min(max(t.Year(), 0), 1)
	case 'u':
		return t.Year()
	case 'y':
		return max(t.Year(), 1-t.Year())
	case 'D':
		return t.YearDay()
	case 'M', 'L':
		return int(t.Month())
	case 'd':
		return t.Day()
	case 'Q', 'q':
		return int(t.Month()+2) / 3
	case 'Y':
		return endOfWeek(t).Year()
	case 'w':
		return (endOfWeek(t).YearDay() + 6) / 7
	case 'W':
		return (t.Day() + 12 - int(t.Weekday())) / 7
	case isoWeekday:
		return int(t.Weekday()+6)%7 + 1
	case 'F':
		return (t.Day() + 6) / 7
	}
	return int(t.Weekday()) + 1
}

func endOfWeek(t time.Time) time.Time { return t.AddDate(0, 0, int(time.Saturday-t.Weekday())) }

func (it item) appendNumber(dst []byte, n int64) []byte {
	switch {
	case it.letter == 'S':
		return appendPadded(dst, n, 9)[:len(dst)+it.count]
	case it.isYear() && it.count == 2:
		n = max(n, -n) % 100
	case n < 0:
		dst, n = append(dst, '-'), -n
	case it.isYear() && !it.simple && it.count >= 4 && n > 9999 && len(strconv.FormatInt(n, 10)) > it.count:
		dst = append(dst, '+')
	}
	return appendPadded(dst, n, it.count)
}

func appendPadded(dst []byte, n int64, width int) []byte {
	var buffer [20]byte
	digits := strconv.AppendInt(buffer[:0], n, 10)
	for range width - len(digits) {
		dst = append(dst, '0')
	}
	return append(dst, digits...)
}
