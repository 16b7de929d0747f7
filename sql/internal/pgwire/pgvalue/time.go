package pgvalue

import (
	"strconv"
	"strings"
	"time"
)

// Durations in microseconds.
const (
	Second int64 = 1_000_000
	Minute       = 60 * Second
	Hour         = 60 * Minute
	Day          = 24 * Hour
)

// The range of dates, in days since 1970: the years 1 to 199,999.
const (
	dateMin = -719_162
	dateMax = 72_328_971
)

// Env holds the facts about a session on which values depend.
type Env struct {
	// Zone returns the session's time zone. If it is nil, the zone is UTC.
	Zone func() *time.Location
	// Now is the start of the statement, in microseconds.
	Now int64
	// Random returns a number that is at least 0 and less than 1.
	Random func() float64
	// Find returns the object with a name, given as a string, or with an OID.
	Find func(class Type, key any) Object
	// HyphenIsSign makes to_timestamp take each hyphen before TZH as a sign, as version 0.5.0 did. Stored queries
	// keep the results of their functions.
	HyphenIsSign bool
}

// Location returns the session's time zone.
func (e *Env) Location() *time.Location {
	if e.Zone == nil {
		return time.UTC
	}
	return e.Zone()
}

// LoadZone returns the time zone with a name of the IANA database.
func LoadZone(name string) *time.Location {
	if upper := strings.ToUpper(name); upper == "UTC" || upper == "GMT" || upper == "Z" {
		return time.UTC
	}
	zone, err := time.LoadLocation(name)
	if err != nil || !strings.Contains(name, "/") { // PostgreSQL reads an abbreviation as a fixed offset
		Failf(CodeArgument, "time zone %.50q not recognized: write UTC or a name such as Europe/Prague", name)
	}
	return zone
}

func offsetAt(instant int64, zone *time.Location) int64 {
	_, seconds := time.UnixMicro(instant).In(zone).Zone()
	return int64(seconds) * Second
}

// ToLocal returns what the clocks of a zone show at an instant.
func ToLocal(instant int64, zone *time.Location) int64 {
	return CheckTimestamp(instant + offsetAt(instant, zone))
}

// FromLocal is the inverse of ToLocal. A time that a change of the offset skips has the earlier offset,
// and a time that it repeats has the later one.
func FromLocal(local int64, zone *time.Location) int64 {
	offset := offsetAt(local+Day, zone)
	if offsetAt(local-offset, zone) != offset {
		offset = offsetAt(local-Day, zone)
	}
	return CheckTimestamp(local - offset)
}

// FloorDiv divides by a positive number, and rounds down.
func FloorDiv(a, b int64) int64 {
	if a%b < 0 {
		return a/b - 1
	}
	return a / b
}

// TimeOfDay returns the microseconds since midnight.
func TimeOfDay(micros int64) int64 {
	return micros - FloorDiv(micros, Day)*Day
}

// CheckDate returns a date, or fails if it is out of range.
func CheckDate(days int64) int64 {
	if days < dateMin || days > dateMax {
		Failf(CodeTimeRange, "date or timestamp out of range: the year must be between 1 and 199999")
	}
	return days
}

// CheckTimestamp returns a timestamp, or fails if it is out of range.
func CheckTimestamp(micros int64) int64 {
	CheckDate(FloorDiv(micros, Day))
	return micros
}

// Civil returns the fields of a timestamp.
func Civil(micros int64) time.Time {
	return time.UnixMicro(micros).UTC()
}

// MakeDate returns a date, or fails if there is no such day.
func MakeDate(year, month, day int64) int64 {
	t := time.Date(int(year), time.Month(month), int(day), 0, 0, 0, 0, time.UTC)
	if int64(t.Year()) != year || int64(t.Month()) != month || int64(t.Day()) != day {
		Failf(CodeTimeRange, "date field value out of range: %d-%02d-%02d", year, month, day)
	}
	return CheckDate(t.Unix() / (Day / Second))
}

// MakeTime returns a time of day, or fails if there is no such time.
func MakeTime(hour, minute, micros int64) int64 {
	total := hour*Hour + minute*Minute + micros
	if min(hour, minute, micros) < 0 || hour > 24 || minute > 59 || micros > Minute || total > Day {
		Failf(CodeTimeRange, "time field value out of range")
	}
	return total
}

func number(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64) // a missing field is 0
	return n
}

func (e *Env) formatInstant(instant int64) string {
	t := Civil(instant).In(e.Location())
	zone := t.Format("-07:00:00")
	return t.Format(timestampLayout) + strings.TrimSuffix(strings.TrimSuffix(zone, ":00"), ":00")
}

const timestampLayout = "2006-01-02 15:04:05.999999"
