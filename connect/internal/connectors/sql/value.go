package sql

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// Names of Debezium's schemas.
const (
	debeziumTimestamp      = "io.debezium.time.Timestamp"
	debeziumMicroTimestamp = "io.debezium.time.MicroTimestamp"
	debeziumNanoTimestamp  = "io.debezium.time.NanoTimestamp"
	debeziumDate           = "io.debezium.time.Date"
	debeziumTime           = "io.debezium.time.Time"
	debeziumMicroTime      = "io.debezium.time.MicroTime"
	debeziumNanoTime       = "io.debezium.time.NanoTime"
	debeziumZoned          = "io.debezium.time.ZonedTimestamp"
	debeziumZonedTime      = "io.debezium.time.ZonedTime"
	debeziumDuration       = "io.debezium.time.MicroDuration"
	debeziumInterval       = "io.debezium.time.Interval"
	debeziumDecimal        = "io.debezium.data.VariableScaleDecimal"
	debeziumBits           = "io.debezium.data.Bits"
	debeziumJSON           = "io.debezium.data.Json"
	debeziumGeometry       = "io.debezium.data.geometry."
	debeziumPoint          = debeziumGeometry + "Point"
)

// typeParameter is the schema parameter in which Debezium records a column's type. It distinguishes
// timestamps with a time zone, which denote the same instant in every session, from those without.
const typeParameter, zonedType = "__debezium.source.column.type", "TIMESTAMPTZ"

// logicalName returns the name of the Kafka Connect logical type that corresponds to a schema.
func logicalName(s *sdk.Schema) string {
	switch s.Name {
	case debeziumTimestamp, debeziumMicroTimestamp, debeziumNanoTimestamp, debeziumZoned:
		return sdk.TimestampName
	case debeziumDate:
		return sdk.DateName
	case debeziumTime, debeziumMicroTime, debeziumNanoTime:
		return sdk.TimeName
	case debeziumDecimal:
		return sdk.DecimalName
	}
	return s.Name
}

const (
	timestampLayout = "2006-01-02 15:04:05.999999999"
	timeLayout      = "15:04:05.999999999"
	daySeconds      = 24 * 60 * 60
)

// moment is a date or a timestamp.
type moment struct {
	at       time.Time
	date     bool
	infinite int // 1 for infinity, -1 for -infinity
}

// infinity returns the time with which the sources represent infinity (1) or -infinity (-1).
func infinity(sign int) time.Time {
	if sign > 0 {
		return time.UnixMicro(math.MaxInt64).UTC()
	}
	return time.UnixMicro(math.MinInt64).UTC()
}

// newMoment recognizes the days on which the representations of infinity fall, because a converter
// may have truncated the time.
func newMoment(at time.Time, date bool) moment {
	m := moment{at: at.UTC(), date: date}
	for _, sign := range [...]int{1, -1} {
		noon := infinity(sign).Truncate(24 * time.Hour).Add(12 * time.Hour)
		if at.Sub(noon).Abs() <= 12*time.Hour || at.Unix()/daySeconds*int64(sign) >= debeziumInfiniteDay {
			m.infinite = sign
		}
	}
	return m
}

// debeziumInfinity is the smallest magnitude with which Debezium represents an infinite timestamp,
// in any unit. debeziumInfiniteDay is the same for dates. No PostgreSQL date is that far away.
const debeziumInfinity, debeziumInfiniteDay = 9223372036825200000, 2145042906

// timeNumber converts a number to a moment or a time of day if its schema has such a meaning.
func timeNumber(name string, n int64) any {
	var at time.Time
	limit := int64(debeziumInfinity)
	switch name {
	case debeziumTime:
		return time.Duration(n) * time.Millisecond
	case debeziumMicroTime, "time-micros":
		return time.Duration(n) * time.Microsecond
	case debeziumNanoTime:
		return time.Duration(n)
	case debeziumTimestamp, "local-timestamp-millis":
		at = time.UnixMilli(n)
	case debeziumMicroTimestamp, "timestamp-micros", "local-timestamp-micros":
		at = time.UnixMicro(n)
	case debeziumNanoTimestamp, "timestamp-nanos", "local-timestamp-nanos":
		at = time.Unix(0, n)
	case debeziumDate:
		at, limit = time.Unix(n*daySeconds, 0), debeziumInfiniteDay
	default:
		return n
	}
	switch {
	case n >= limit:
		return moment{infinite: 1, date: name == debeziumDate}
	case n <= -limit:
		return moment{infinite: -1, date: name == debeziumDate}
	}
	return newMoment(at, name == debeziumDate)
}

var zonedPattern = regexp.MustCompile(`^([-+]?\d{4,9})(-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:\.\d+)?)(Z|[-+]\d\d(?::\d\d)?)$`)

// parseZoned parses an ISO 8601 timestamp with an offset, whose year may have any size.
func parseZoned(text string) (m moment, ok bool) {
	switch text {
	case "infinity":
		return moment{infinite: 1}, true
	case "-infinity":
		return moment{infinite: -1}, true
	}
	parts := zonedPattern.FindStringSubmatch(text)
	if parts == nil {
		return m, false
	}
	if len(parts[4]) == len("+00") {
		parts[4] += ":00"
	}
	year, _ := strconv.Atoi(parts[1]) // the pattern allows only digits
	near := 2400 + year%400           // the calendar repeats every 400 years
	at, err := time.Parse(time.RFC3339Nano, strconv.Itoa(near)+parts[2]+"T"+parts[3]+parts[4])
	return newMoment(at.UTC().AddDate(year-near, 0, 0), false), err == nil
}

// variableDecimal converts a VariableScaleDecimal.
func variableDecimal(v *sdk.Struct) (sdk.Decimal, error) {
	scale, ok := v.Get("scale").(int32)
	unscaled, hasValue := v.Get("value").([]byte)
	if !ok || !hasValue {
		return sdk.Decimal{}, errors.New("a VariableScaleDecimal needs the fields scale and value")
	}
	_, err := sdk.DecimalSchema(scale).Scale()
	return sdk.Decimal{Unscaled: sdk.FromTwosComplement(unscaled), Scale: scale}, err
}

// meaning converts a value to the Go type that expresses its logical type. Integers become int64.
// A time becomes a moment or a time.Duration, unless the column holds its number.
func meaning(f *field, s *sdk.Schema, value any) (any, error) {
	numeric := f.kind == integerKind || f.kind == decimalKind
	switch v := value.(type) {
	case int8, int16, int32, int64:
		n, err := sdk.Cast(v, sdk.Int64)
		switch {
		case err != nil || numeric:
			return n, err
		case s.Name == "" && f.kind >= dateKind && f.kind <= timestampKind:
			return timeNumber(s.Parameters["avro.logicalType"], n.(int64)), nil
		case s.Name == debeziumDuration && f.kind == timeKind:
			return timeNumber(debeziumMicroTime, n.(int64)), nil
		}
		return timeNumber(s.Name, n.(int64)), nil
	case time.Time:
		switch {
		case numeric:
			return sdk.TimeNumber(s, v), nil
		case s.Name == sdk.TimeName:
			return v.Sub(v.Truncate(24 * time.Hour)), nil
		}
		return newMoment(v, s.Name == sdk.DateName), nil
	case string:
		if s.Name == debeziumZoned || f.kind == timestampKind {
			if m, ok := parseZoned(v); ok {
				return m, nil
			}
		}
	case *sdk.Struct:
		if s.Name == debeziumDecimal {
			return variableDecimal(v)
		}
	}
	return value, nil
}

// longTime formats a time of day. In MariaDB and MySQL, it may be negative or longer than a day.
func longTime(t time.Duration) string {
	sign := ""
	if t < 0 {
		sign, t = "-", -t
	}
	return fmt.Sprintf("%s%02d%s", sign, int(t/time.Hour), time.Unix(0, int64(t)).UTC().Format(":04:05.999999999"))
}

// local returns a timestamp in the zone of db.timezone.
func (d *dialect) local(t time.Time) time.Time {
	if d.zone == nil {
		return t.UTC()
	}
	return t.In(d.zone)
}

// timeText formats a date or a timestamp.
func (d *dialect) timeText(m moment) string {
	switch m.infinite {
	case 1:
		return "infinity"
	case -1:
		return "-infinity"
	}
	t, layout := m.at.UTC(), time.DateOnly
	if !m.date {
		t, layout = d.local(t), timestampLayout
	}
	if !d.numbered {
		return t.Format(layout)
	}
	if _, offset := t.Zone(); !m.date { // PostgreSQL: columns without a time zone ignore the offset
		if layout += "-07:00"; offset%60 != 0 {
			layout += ":00"
		}
	}
	if t.Year() < 1 {
		return fmt.Sprintf("%04d%s BC", 1-t.Year(), t.Format(strings.TrimPrefix(layout, "2006")))
	}
	return t.Format(layout)
}

// unknownType returns the error for a driver value of an unexpected type.
func unknownType(column string, value any) error {
	return fmt.Errorf("column %s: a value of type %T is not supported", column, value)
}
