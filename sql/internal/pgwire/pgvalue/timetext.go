package pgvalue

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// abbreviations holds the offsets of the common zone abbreviations in minutes, as in PostgreSQL's set Default.
// It omits those whose offsets have changed over time.
var abbreviations = map[string]int{
	"utc": 0, "ut": 0, "uct": 0, "gmt": 0, "z": 0, "zulu": 0, "wet": 0, "bst": 60, "cet": 60, "cest": 120,
	"met": 60, "mest": 120, "mez": 60, "mesz": 120, "eet": 120, "eest": 180, "ist": 120, "idt": 180, "sast": 120, "wat": 60,
	"eat": 180, "pkt": 300, "ict": 420, "hkt": 480, "pht": 480, "jst": 540, "kst": 540, "awst": 480, "acst": 570, "acdt": 630,
	"aest": 600, "aedt": 660, "nzst": 720, "nzdt": 780, "nst": -210, "ndt": -150, "ast": -240, "adt": -180, "est": -300, "edt": -240,
	"cst": -360, "cdt": -300, "mst": -420, "mdt": -360, "pst": -480, "pdt": -420, "akst": -540, "akdt": -480, "hst": -600, "brt": -180,
	"brst": -120,
}

// NamedZone is like LoadZone, but also accepts an abbreviation, which has a fixed offset.
func NamedZone(name string) *time.Location {
	if minutes, ok := abbreviations[strings.ToLower(name)]; ok {
		return time.FixedZone(strings.ToUpper(name), minutes*60)
	}
	return LoadZone(name)
}

var (
	// clockPattern matches a time of day. It may be compact after a T.
	clockPattern = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?i)(?:(?:^|[ ,]|(\d)t)(\d\d?):(\d\d?)(?::(\d\d?(?:\.\d+)?))?|(\d)t(\d\d)(\d\d)(\d\d(?:\.\d+)?))(?: *([ap])m\b)?`)
	})
	offsetPattern = regexp.MustCompile(`^([-+])(\d\d?)(?::?(\d\d)(?::(\d\d))?)?$`)
	// datePattern matches a word that consists of one, two or three parts of a date.
	datePattern = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?i)^(?:\d{1,8}|[a-z]+|\w{1,9}-\w{1,9}-\d{1,6}|\w{1,9}/\w{1,9}/\d{1,6}|\d{1,4}\.\d\d?\.\d{1,4})$`)
	})
)

// timeText holds the fields of a date, a time or a timestamp.
type timeText struct {
	date     []string // the year, the month and the day in their written order
	relative string   // a word such as today
	clock    *int64
	zone     *time.Location
}

// relativeDays holds the words for days.
var relativeDays = map[string]int64{"yesterday": -1, "today": 0, "tomorrow": 1}

// splitTime returns the fields of a text, and reports whether it has understood all words.
func splitTime(text string) (f timeText, ok bool) {
	startsWithClock := false
	if clock := clockPattern().FindStringSubmatch(text); clock != nil {
		hour, half := number(clock[2]+clock[6]), strings.ToLower(clock[9])
		if half != "" && hour > 12 {
			return f, false
		} else if half != "" {
			hour = hour%12 + map[string]int64{"p": 12}[half]
		}
		f.clock = new(MakeTime(hour, number(clock[3]+clock[7]), secondsInMicros(clock[4]+clock[8])))
		before, after, _ := strings.Cut(text, clock[0])
		if after != "" && '0' <= after[0] && after[0] <= '9' {
			return f, false
		}
		if half != "" && strings.IndexAny(after, "+-") == 0 { // PostgreSQL takes PM-08 for the name of a zone
			return f, false
		}
		startsWithClock = before == ""
		text = before + clock[1] + clock[5] + " " + after
	}
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ' ' || r == ',' }) {
		lower := strings.ToLower(word)
		_, abbreviated := abbreviations[lower]
		_, relative := relativeDays[lower]
		offset := offsetPattern.FindStringSubmatch(word)
		switch {
		case isWeekday(lower) || lower == "at" || lower == "on":
		case relative && f.relative == "":
			f.relative = lower
		case offset != nil && f.zone == nil && number(offset[2]) < 16:
			f.zone = time.FixedZone("", int(number(offset[1]+"1")*MakeTime(number(offset[2]), number(offset[3]), number(offset[4])*Second)/Second))
		case !abbreviated && datePattern().MatchString(word):
			f.date = append(f.date, strings.FieldsFunc(lower, func(r rune) bool { return r == '-' || r == '/' || r == '.' })...)
		case f.zone == nil && (abbreviated || strings.Contains(word, "/") && word[0] > '9'):
			f.zone = NamedZone(word)
		default:
			return f, false
		}
	}
	return f, f.date == nil || !startsWithClock
}

// secondsInMicros converts seconds, which may be "". As in PostgreSQL, the fraction is rounded as a double.
func secondsInMicros(text string) int64 {
	whole, digits, _ := strings.Cut(text, ".")
	fraction, _ := strconv.ParseFloat("0."+digits, 64) // the caller has checked the digits
	return number(whole)*Second + int64(math.RoundToEven(fraction*float64(Second)))
}

func isWeekday(word string) bool {
	for day := time.Sunday; day <= time.Saturday; day++ {
		if name := strings.ToLower(day.String()); word == name || word == name[:3] {
			return true
		}
	}
	return slices.Contains([]string{"tues", "weds", "thur", "thurs"}, word)
}

// monthNamed returns the number of a month, or 0.
func monthNamed(word string) int64 {
	for month := time.January; month <= time.December; month++ {
		if name := strings.ToLower(month.String()); word == name || word == name[:3] || word == "sept" && month == time.September {
			return int64(month)
		}
	}
	return 0
}

// FullYear returns the year between 1970 and 2069 that ends with two digits.
func FullYear(digits int64) int64 {
	return 1970 + (digits+30)%100
}

// days returns the date, and reports whether its parts form one. As with PostgreSQL's default DateStyle, the
// month precedes the day unless it is a name, and a year comes first only if it has more than two digits.
func (f timeText) days() (days int64, ok bool) {
	parts := f.date
	if len(parts) == 1 && len(parts[0]) == len("20240526") {
		parts = []string{parts[0][:4], parts[0][4:6], parts[0][6:]}
	}
	if len(parts) != 3 {
		return 0, false
	}
	year, month, day := parts[2], parts[0], parts[1]
	switch {
	case monthNamed(parts[0]) > 0:
	case len(parts[0]) > 2:
		year, month, day = parts[0], parts[1], parts[2]
	case monthNamed(parts[1]) > 0:
		month, day = parts[1], parts[0]
	}
	isNumber := func(text string, digitsMax int) bool {
		return len(text) <= digitsMax && strings.Trim(text, "0123456789") == ""
	}
	if !isNumber(year, 6) || !isNumber(day, 2) || !isNumber(month, 2) && monthNamed(month) == 0 {
		return 0, false
	}
	y := number(year)
	if len(year) <= 2 {
		y = FullYear(y)
	}
	return MakeDate(y, cmp.Or(monthNamed(month), number(month)), number(day)), true
}

// now returns Now. The casts of a streaming query have no current time.
func (e *Env) now() int64 {
	if e.Now == 0 {
		Failf(CodeTimeFormat, "words such as now and today are not valid in this cast: use now() or current_date")
	}
	return e.Now
}

// parseTime parses a date, time or timestamp. Only a timestamptz uses the zone.
func (e *Env) parseTime(text string, t Type) int64 {
	if strings.EqualFold(text, "now") {
		return e.Cast(Timestamptz, t)(e.now()).(int64)
	}
	if strings.EqualFold(text, "epoch") && t != Time {
		return 0
	}
	f, ok := splitTime(text)
	var days int64
	switch {
	case !ok:
	case f.relative != "":
		days, ok = FloorDiv(ToLocal(e.now(), e.Location()), Day)+relativeDays[f.relative], f.date == nil && t != Time
	case t != Time || f.date != nil:
		days, ok = f.days()
	}
	if !ok || t == Time && f.clock == nil {
		Failf(CodeTimeFormat, "invalid input syntax for type %s: %.50q; write it as in 2024-05-26 13:45:20", t, text)
	}
	clock := *cmp.Or(f.clock, new(int64))
	switch local := CheckTimestamp(days*Day + clock); {
	case t == Date:
		return days
	case t == Time:
		return clock
	case t == Timestamp:
		return local
	case f.zone != nil:
		return FromLocal(local, f.zone)
	default:
		return FromLocal(local, e.Location())
	}
}
