package pgvalue

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// daysPerMonth is the length of a month where an interval needs one.
const daysPerMonth = 30

// Span is an interval. Its parts are separate because months and days vary in length.
type Span struct{ Months, Days, Micros int64 }

// normal returns the days and the remaining microseconds, by which intervals are compared.
func (s Span) normal() [2]int64 {
	return [2]int64{s.Months*daysPerMonth + s.Days + FloorDiv(s.Micros, Day), TimeOfDay(s.Micros)}
}

func checkSpan(ok bool) {
	if !ok {
		Failf(CodeTimeRange, "interval out of range")
	}
}

// Add returns s + other.
func (s Span) Add(other Span) Span {
	sum := Span{s.Months + other.Months, s.Days + other.Days, s.Micros + other.Micros}
	checkSpan(sum.Months == int64(int32(sum.Months)) && sum.Days == int64(int32(sum.Days)))
	checkSpan((sum.Micros > s.Micros) == (other.Micros > 0) && sum.Micros != math.MinInt64)
	return sum
}

// Neg returns -s.
func (s Span) Neg() Span {
	return Span{}.Add(Span{-s.Months, -s.Days, -s.Micros})
}

// Scale applies a multiplication or a division to each part. Fractions move to the smaller parts.
func (s Span) Scale(apply func(float64) float64) Span {
	const secondsPerDay = float64(Day / Second)
	toMicros := func(f float64) float64 { return math.RoundToEven(f*1e6) / 1e6 }
	months, days := apply(float64(s.Months)), apply(float64(s.Days))
	checkSpan(math.Abs(months) <= math.MaxInt32 && math.Abs(days) <= math.MaxInt32)
	moreDays := toMicros((months - math.Trunc(months)) * daysPerMonth)
	seconds := toMicros((days - math.Trunc(days) + moreDays - math.Trunc(moreDays)) * secondsPerDay)
	carried := math.Trunc(seconds / secondsPerDay)
	micros := math.RoundToEven(apply(float64(s.Micros)) + float64((seconds-carried*secondsPerDay)*1e6))
	checkSpan(math.Abs(micros) < math.MaxInt64)
	return Span{}.Add(Span{int64(months), int64(days) + int64(carried) + int64(moreDays), int64(micros)})
}

// After returns the timestamp that follows another by s. A day that the month lacks becomes its last day.
func (s Span) After(micros int64) int64 {
	if s.Months != 0 {
		t := Civil(micros)
		last := time.Date(t.Year(), t.Month()+time.Month(s.Months)+1, 0, 0, 0, 0, 0, time.UTC)
		micros = MakeDate(int64(last.Year()), int64(last.Month()), int64(min(t.Day(), last.Day())))*Day + TimeOfDay(micros)
	}
	days := CheckDate(FloorDiv(micros, Day) + s.Days + s.Micros/Day)
	return CheckTimestamp(days*Day + TimeOfDay(micros) + s.Micros%Day)
}

func (s Span) String() string {
	var parts []string
	plus := "" // a positive part that follows a negative one has a sign
	for i, n := range [...]int64{s.Months / 12, s.Months % 12, s.Days} {
		if n == 0 {
			continue
		}
		part := strconv.FormatInt(n, 10) + [...]string{" year", " mon", " day"}[i]
		if n != 1 {
			part += "s"
		}
		if n < 0 {
			parts, plus = append(parts, part), "+"
		} else {
			parts, plus = append(parts, plus+part), ""
		}
	}
	if s.Micros < 0 {
		parts = append(parts, "-"+formatClock(-s.Micros))
	} else if s.Micros > 0 || parts == nil {
		parts = append(parts, plus+formatClock(s.Micros))
	}
	return strings.Join(parts, " ")
}

func formatClock(micros int64) string {
	return fmt.Sprintf("%02d:%s", micros/Hour, Civil(micros%Hour).Format("04:05.999999"))
}

// Unit returns the standard name of a unit of time, which may be abbreviated or plural.
func Unit(word string) string {
	word = strings.ToLower(word)
	switch word {
	case "us", "usec", "usecs":
		return "microsecond"
	case "ms", "msec", "msecs":
		return "millisecond"
	case "s", "sec", "secs":
		return "second"
	case "m", "min", "mins":
		return "minute"
	case "h", "hr", "hrs":
		return "hour"
	case "d":
		return "day"
	case "w":
		return "week"
	case "mon", "mons":
		return "month"
	case "y", "yr", "yrs":
		return "year"
	case "centuries":
		return "century"
	case "millennia":
		return "millennium"
	}
	return strings.TrimSuffix(word, "s")
}

// SpanOf returns the interval of one unit, or the zero interval if there is no such unit.
func SpanOf(unit string) Span {
	switch unit {
	case "microsecond":
		return Span{Micros: 1}
	case "millisecond":
		return Span{Micros: 1000}
	case "second":
		return Span{Micros: Second}
	case "minute":
		return Span{Micros: Minute}
	case "hour":
		return Span{Micros: Hour}
	case "day":
		return Span{Days: 1}
	case "week":
		return Span{Days: 7}
	}
	return Span{Months: map[string]int64{"month": 1, "year": 12, "decade": 120, "century": 1200, "millennium": 12000}[unit]}
}

var spanPart = regexp.MustCompile(`^(?:([-+]?)(\d{1,9}):([0-5]?\d)(?::([0-5]?\d(?:\.\d+)?))?|([-+]?(?:\d+\.?\d*|\.\d+)) *([a-z]*))[ ,]*`)

var isoSpan = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(`^P(?:#Y)?(?:#M)?(?:#W)?(?:#D)?(?:T(?:#H)?(?:#M)?(?:#S)?)?$`, "#", `(-?\d+(?:\.\d+)?)`))
})

// withUnits rewrites an interval in the form of ISO 8601, such as P1DT2H, and leaves any other text.
func withUnits(text string) string {
	counts := isoSpan().FindStringSubmatch(text)
	if counts == nil {
		return text
	}
	var parts []string
	for i, unit := range [...]string{"year", "month", "week", "day", "hour", "minute", "second"} {
		if counts[1+i] != "" {
			parts = append(parts, counts[1+i], unit)
		}
	}
	return strings.Join(parts, " ")
}

// parseSpan parses an interval, such as 1 day 02:00:00.
func parseSpan(text string) (total Span) {
	rest, ago := strings.CutSuffix(strings.TrimLeft(strings.ToLower(withUnits(text)), "@ "), " ago")
	for first := true; first || rest != ""; first = false {
		part := spanPart.FindStringSubmatch(rest)
		if part != nil && part[6] == "" && len(part[0]) == len(rest) {
			part[6] = "second"
		}
		if part == nil || part[2] == "" && SpanOf(Unit(part[6])) == (Span{}) {
			Failf(CodeTimeFormat, "invalid input syntax for type interval: %.50q; write it as in 2 days 3 hours", text)
		}
		rest = rest[len(part[0]):]
		if part[2] != "" {
			micros := number(part[2])*Hour + number(part[3])*Minute + secondsInMicros(part[4])
			total = total.Add(Span{Micros: number(part[1]+"1") * micros})
			continue
		}
		unit, count := SpanOf(Unit(part[6])), parseFloat(part[5], Float8)
		if unit.Months > 1 { // a fraction of a year becomes whole months
			unit, count = Span{Months: 1}, math.RoundToEven(count*float64(unit.Months))
		}
		total = total.Add(unit.Scale(func(f float64) float64 { return f * count }))
	}
	if ago {
		return total.Neg()
	}
	return total
}
