package timefmt

import (
	"errors"
	"fmt"
	"time"
)

const millisPerDay = 24 * 60 * 60 * 1000

// maxYear is the last year whose milliseconds certainly fit into 64 bits.
const maxYear = 99_999_999

// ParseTimestamp returns the milliseconds since 1970. Missing fields are those of
// 1970-01-01T00:00:00 in zone.
func (l *Layout) ParseTimestamp(text string, zone *time.Location) (int64, error) {
	var f fields
	local, err := l.parse(text, &f)
	if f.zone != nil {
		zone = f.zone
	}
	return instant(local, zone), err
}

// ParseDate returns the days since 1970 of a text that has a year, a month and a day.
func (l *Layout) ParseDate(text string) (int64, error) {
	var f fields
	if _, err := l.parse(text, &f); err != nil {
		return 0, err
	}
	if !f.hasDate() {
		return 0, fmt.Errorf("the time pattern %q needs a year, a month and a day", l.pattern)
	}
	return f.date().UnixMilli() / millisPerDay, nil
}

// ParseDateLeniently returns the days since 1970, by the rules of Java's SimpleDateFormat: numbers
// have any width and carry over, and text may follow the date. A time must be midnight.
func (l *Layout) ParseDateLeniently(text string) (int64, error) {
	t, err := l.parseLeniently(text)
	if err != nil {
		return 0, err
	}
	millis := t.UnixMilli()
	if millis%millisPerDay != 0 || max(t.Year(), -t.Year()) > 5_000_000 {
		return 0, fmt.Errorf("%.100q has a time of day, or its year is out of range", text)
	}
	return millis / millisPerDay, nil
}

// ParseTime returns the milliseconds since midnight of a text that has an hour and no date.
func (l *Layout) ParseTime(text string) (int64, error) {
	var f fields
	local, err := l.parse(text, &f)
	switch {
	case err != nil:
	case f.parts&Date != 0:
		err = fmt.Errorf("the time pattern %q must not have fields of a date", l.pattern)
	case !f.has('H') && !f.has('k') && !f.has('A') && !f.has('N') && !(f.has('a') && (f.has('h') || f.has('K'))):
		err = fmt.Errorf("the time pattern %q needs HH, or hh and a", l.pattern)
	}
	return local.UnixMilli() % millisPerDay, err
}

// parse returns the local time of a text as a time in UTC.
func (l *Layout) parse(text string, f *fields) (time.Time, error) {
	if err := l.scan(text, f); err != nil {
		return time.Time{}, err
	}
	if err := l.check(text, f); err != nil {
		return time.Time{}, err
	}
	return f.local(), nil
}

// CompileExact is like Compile, but the layout rejects a date that does not exist. Java would choose the last day of
// the month, or carry the excess over.
func CompileExact(pattern string) (*Layout, error) {
	l, err := Compile(pattern)
	if err == nil {
		l.exact = true
	}
	return l, err
}

// check returns an error if a field of a text is out of range.
func (l *Layout) check(text string, f *fields) error {
	err := f.validate()
	if err == nil && l.exact && f.has('d') && f.date().Day() != f.get('d', 1) {
		err = errors.New("the month does not have that day")
	}
	if err != nil {
		return fmt.Errorf("invalid time %.100q: %w", text, err)
	}
	return nil
}

var ranges = [...]struct {
	letter   byte
	name     string
	min, max int64
}{
	{'y', "year", 1, maxYear}, {'u', "year", -maxYear, maxYear}, {'Y', "year", -maxYear, maxYear}, {'M', "month", 1, 12},
	{'d', "day", 1, 31}, {'D', "day", 1, 366}, {'w', "week", 1, 53}, {'E', "weekday", 1, 7},
	{'W', "week", 0, 6}, {'F', "week", 1, 5},
	{'H', "hour", 0, 24}, {'k', "hour", 0, 24}, {'h', "hour", 0, 12}, {'K', "hour", 0, 11}, {'m', "minute", 0, 59}, {'s', "second", 0, 59},
	{'n', "nanosecond", 0, 1e9 - 1}, {'A', "millisecond", 0, millisPerDay - 1}, {'N', "nanosecond", 0, millisPerDay*1e6 - 1},
}

func (f *fields) validate() error {
	for _, r := range ranges {
		if v := f.values[r.letter-'A']; f.has(r.letter) && (v < r.min || v > r.max) {
			return fmt.Errorf("the %s must be between %d and %d", r.name, r.min, r.max)
		}
	}
	date := f.date()
	if f.clock(date).Sub(date) > 24*time.Hour {
		return errors.New("the time is after 24:00")
	}
	if f.has('a') && f.has('H') && f.get('H', 0)/12 != f.get('a', 0) {
		return errors.New("the hour contradicts AM or PM")
	}
	if f.has('D') && dateField('D', date) != f.get('D', 0) || f.has('E') && f.hasDate() && dateField('E', date) != f.get('E', 0) {
		return errors.New("the day does not fit the date")
	}
	if f.has('Q') && f.hasDate() && dateField('Q', date) != f.get('Q', 0) {
		return errors.New("the quarter does not fit the date")
	}
	return nil
}

func (f *fields) hasDate() bool {
	return (f.has('y') || f.has('u')) && (f.has('D') || f.has('M') && f.has('d')) || f.has('Y') && f.has('w') && f.has('E')
}

func (f *fields) year() int {
	if f.get('G', 1) == 0 {
		return 1 - f.get('y', 1970)
	}
	return f.get('u', f.get('y', f.get('Y', 1970)))
}

// date returns midnight of the date. Unless the fields are lenient, a day after the end of its
// month becomes the last day of the month.
func (f *fields) date() time.Time {
	day := func(month, day int) time.Time {
		return time.Date(f.year(), time.Month(month), day, 0, 0, 0, 0, time.UTC)
	}
	switch {
	case f.has('d'):
	case f.has('D'):
		return day(1, f.get('D', 1))
	case f.has('w'):
		return day(1, 7*(f.get('w', 1)-1)+f.get('E', 1)-int(day(1, 1).Weekday()))
	case f.has('W') && (f.lenient || f.has('E')):
		first := day(f.get('M', 1), 1)
		return first.AddDate(0, 0, 7*(f.get('W', 1)-1)+f.get('E', 1)-1-int(first.Weekday()))
	case f.has('F') && f.has('E'), f.lenient && (f.has('F') || f.has('E')):
		first := day(f.get('M', 1), 1)
		return first.AddDate(0, 0, 7*(f.get('F', 1)-1)+(f.get('E', 1)+6-int(first.Weekday()))%7)
	}
	month, d := f.get('M', 1), f.get('d', 1)
	if d > 28 && !f.lenient {
		d = min(d, day(month+1, 0).Day())
	}
	return day(month, d)
}

// local returns the date and the time of day as a time in UTC.
func (f *fields) local() time.Time { return f.clock(f.date()) }

// clock adds the time of day to midnight.
func (f *fields) clock(midnight time.Time) time.Time {
	if f.has('A') || f.has('N') {
		return midnight.Add(max(time.Duration(f.get('A', 0))*time.Millisecond, time.Duration(f.get('N', 0))))
	}
	hour := f.get('K', f.clockHour('h', 12)) + 12*f.get('a', 0)
	if f.has('k') {
		hour = f.clockHour('k', 24)
	}
	seconds := (int64(f.get('H', hour))*60+int64(f.get('m', 0)))*60 + int64(f.get('s', 0))
	return time.Unix(midnight.Unix()+seconds, int64(f.get('n', 0))).UTC()
}

// clockHour returns the value of a field that shows the hour 0 as last.
func (f *fields) clockHour(letter byte, last int) int {
	if hour := f.get(letter, 0); hour != last {
		return hour
	}
	return 0
}
