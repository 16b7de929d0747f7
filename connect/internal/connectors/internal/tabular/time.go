package tabular

import (
	"errors"
	"math"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	day = 24 * time.Hour
	// TimestampLayout formats a timestamp as all warehouses parse it.
	TimestampLayout = "2006-01-02 15:04:05.999999999"
	timeLayout      = "15:04:05.999999999"
)

var errUnit = errors.New("a number needs a schema that gives its unit: use the TimestampConverter transform")

// FormatTime formats the value of a Time column.
func FormatTime(t time.Duration) string { return time.Unix(0, int64(t)).UTC().Format(timeLayout) }

// instant returns a date or a timestamp. A string without an offset is in UTC.
func instant(s *sdk.Schema, value any) (time.Time, error) {
	if n, ok := integer(value); ok {
		switch logicalName(s) {
		case debeziumDate:
			return time.Unix(n*int64(day/time.Second), 0), nil
		case DebeziumTimestamp:
			return time.UnixMilli(n), nil
		case debeziumMicroTimestamp:
			return time.UnixMicro(n), nil
		case debeziumNanoTimestamp:
			return time.Unix(0, n), nil
		}
		return time.Time{}, errUnit
	}
	switch v := value.(type) {
	case time.Time:
		return v, nil
	case string:
		for _, layout := range [...]string{time.RFC3339Nano, "2006-01-02T15:04:05", TimestampLayout + "Z07:00", TimestampLayout, time.DateOnly} {
			if t, err := time.Parse(layout, v); err == nil {
				return t, nil
			}
		}
		return time.Time{}, errors.New("the string is not an ISO 8601 date or timestamp of the years 1 to 9999")
	}
	return time.Time{}, typeError(value)
}

// rounds reports whether the column cannot hold a fraction of a second.
func (c *Column) rounds(nanos int64) bool { return nanos%int64(math.Pow10(max(9-c.Scale, 0))) != 0 }

func (c *Column) toTimestamp(s *sdk.Schema, value any) (any, error) {
	t, err := instant(s, value)
	switch t = t.UTC(); {
	case err != nil:
		return nil, err
	case t.Year() < 1 || t.Year() > 9999:
		return nil, errRange
	case c.rounds(int64(t.Nanosecond())), c.Kind == Date && !t.Truncate(day).Equal(t):
		return nil, ErrInexact
	}
	return t, nil
}

func (c *Column) toTime(s *sdk.Schema, value any) (any, error) {
	n, ok := integer(value)
	unit := time.Nanosecond
	switch name := logicalName(s); {
	case ok && name == debeziumTime:
		unit = time.Millisecond
	case ok && name == debeziumMicroTime:
		unit = time.Microsecond
	case ok && name != debeziumNanoTime:
		return nil, errUnit
	case !ok:
		t, isTime := value.(time.Time)
		if isTime = isTime && name == sdk.TimeName; !isTime {
			text, _ := value.(string)
			var err error
			if t, err = time.Parse(timeLayout, text); err != nil {
				return nil, typeError(value)
			}
		}
		n = int64(t.Sub(t.Truncate(day)))
	}
	if n < 0 || n >= int64(day/unit) { // a MySQL TIME may be negative or longer than a day
		return nil, errRange
	}
	if c.rounds(n * int64(unit)) {
		return nil, ErrInexact
	}
	return time.Duration(n) * unit, nil
}
