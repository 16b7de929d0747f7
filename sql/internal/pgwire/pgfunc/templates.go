package pgfunc

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// templatePart matches a field of a template for times, a quoted text or one other character. It knows
// more fields than the functions support, so that none is taken for text. PostgreSQL ignores the suffix SP.
var templatePart = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)^(?:(FM|fm)?(Month|Mon|Day|Dy|` + timeFields + `|` + strings.ToLower(timeFields) + `)(?:(TH|th)|SP)?|"((?:[^"\\]|\\.)*)"|\\"|.)`)
})

const timeFields = `HH24|HH12|HH|MI|SSSSS|SSSS|SS|MS|US|FF[1-6]|AM|PM|A\.M\.|P\.M\.|Y,YYY|YYYY|YYY|YY|Y|IYYY|IYY|IY|IDDD|ID|IW|I|BC|AD|B\.C\.|A\.D\.|MONTH|MON|MM|` +
	`DAY|DY|DDD|DD|D|WW|W|CC|J|Q|RM|TZH|TZM|TZ|OF|FX|TM|FM`

var escaped = regexp.MustCompile(`(?s)\\(.)`)

// julianEpoch is the Julian day of 1970-01-01.
const julianEpoch = 2_440_588

func defineTemplates(l Library) {
	l.Define("to_char(timestamp, text) text", func(_ *Call, a []any) any { return formatTime(moment{Time: pg.Civil(a[0].(int64))}, a[1].(string)) })
	l.Define("to_char(timestamptz, text) text", func(c *Call, a []any) any {
		return formatTime(moment{pg.Civil(a[0].(int64)).In(c.Env.Location()), true}, a[1].(string))
	})
	l.Define("to_char(interval, text) text", of2(formatSpan))
	l.Define("to_char($, text) text; numeric int4 int8 float4 float8", func(c *Call, a []any) any {
		if f, ok := a[0].(float64); ok {
			return formatFloat(f, c.Args[0], a[1].(string))
		}
		return parseNumberTemplate(a[1].(string)).format(c.Env.Cast(c.Args[0], pg.Numeric)(a[0]).(pg.Decimal))
	})
	l.Define("to_date(text, text) date", func(c *Call, a []any) any { return scanArguments(c, a).days() })
	l.Define("to_timestamp(text, text) timestamptz", func(c *Call, a []any) any {
		return scanArguments(c, a).instant(c.Env)
	})
}

func unsupportedTemplate(part string) {
	pg.Failf(pg.CodeUnsupported, "the template %.40q is not supported", part)
}

// field is a part of a template. A literal text has no name.
type field struct {
	name, written string // name is in upper case
	compact       bool   // FM removes the padding
	ordinal       string // the suffix TH or th
}

// cutField returns the first part of a template, and the rest.
func cutField(template string) (field, string) {
	part := templatePart().FindStringSubmatch(template)
	f := field{strings.ToUpper(part[2]), part[2], part[1] != "", part[3]}
	switch {
	case part[2] != "":
	case part[0] == `"`:
		unsupportedTemplate(part[0])
	case part[0][0] == '"':
		f.written = escaped.ReplaceAllString(part[4], "$1")
	case part[0] == `\"`:
		f.written = `"`
	default:
		f.written = part[0]
	}
	return f, template[len(part[0]):]
}

// fill returns a template with each field replaced by its text.
func fill(template string, format func(field) string) any {
	if template == "" {
		return nil
	}
	checkSize(8 * int64(len(template)))
	var out strings.Builder
	for template != "" {
		var f field
		if f, template = cutField(template); f.name == "" {
			out.WriteString(f.written)
		} else {
			out.WriteString(format(f))
		}
	}
	return out.String()
}

// word returns a text in the case of the field, padded to a width.
func (f field) word(text string, width int) string {
	if !f.compact {
		text = fmt.Sprintf("%-*s", width, text)
	}
	switch f.written {
	case f.name:
		return strings.ToUpper(text)
	case strings.ToLower(f.name):
		return strings.ToLower(text)
	}
	return text
}

// number returns a number with at least the given digits.
func (f field) number(n int64, digits int) string {
	if f.compact {
		digits = 0
	}
	return fmt.Sprintf("%.*d", max(digits, 1), n) + ordinal(n, f.ordinal)
}

// ordinal returns the suffix of an ordinal number in the case of TH or th, or "" for any other text.
func ordinal(n int64, written string) string {
	n, suffix := max(n, -n), "th"
	if last := n % 10; last >= 1 && last <= 3 && n%100/10 != 1 {
		suffix = [...]string{"st", "nd", "rd"}[last-1]
	}
	return map[string]string{"th": suffix, "TH": strings.ToUpper(suffix)}[written]
}

// fractionDigits returns the digits of a field for a fraction of a second, or 0.
func (f field) fractionDigits() int {
	digits, _ := strconv.Atoi(strings.NewReplacer("MS", "3", "US", "6", "FF", "").Replace(f.name))
	return digits
}

// clock formats the fields that times and intervals have in common.
func (f field) clock(micros int64) string {
	hours := micros / pg.Hour
	if digits := f.fractionDigits(); digits > 0 && micros >= 0 {
		text := fmt.Sprintf("%06d", micros%pg.Second)[:digits]
		n, _, _ := cutNumber(text, digits)
		return text + ordinal(n, f.ordinal)
	}
	switch f.name {
	case "AM", "PM":
		return f.word([...]string{"AM", "PM"}[max(0, hours%24/12)], 0)
	case "A.M.", "P.M.":
		return f.word([...]string{"A.M.", "P.M."}[max(0, hours%24/12)], 0)
	case "HH", "HH12":
		if hours%12 == 0 {
			return f.number(12, 2)
		}
		return f.number(hours%12, 2)
	case "HH24":
		return f.number(hours, 2)
	case "MI":
		return f.number(micros%pg.Hour/pg.Minute, 2)
	case "SS":
		return f.number(micros%pg.Minute/pg.Second, 2)
	case "SSSS", "SSSSS":
		return f.number(micros/pg.Second, 1)
	}
	unsupportedTemplate(f.written)
	return ""
}

func formatSpan(s pg.Span, template string) any {
	return fill(template, func(f field) string {
		switch f.name {
		case "YYYY":
			return f.number(s.Months/12, 4)
		case "YY":
			return f.number(s.Months/12%100, 2)
		case "MM":
			return f.number(s.Months%12, 2)
		case "DD":
			require(s.Days >= 0, "DD cannot format negative days")
			return f.number(s.Days, 2)
		}
		return f.clock(s.Micros)
	})
}

// moment is a timestamp, which may have a time zone.
type moment struct {
	time.Time
	zoned bool
}

func formatTime(t moment, template string) any {
	abbreviation, offset := t.Zone()
	local := t.UnixMicro() + int64(offset)*pg.Second
	return fill(template, func(f field) string {
		switch f.name {
		case "MONTH", "MON", "DAY", "DY":
			layout := map[string]string{"MONTH": "January", "MON": "Jan", "DAY": "Monday", "DY": "Mon"}[f.name]
			return f.word(t.Format(layout), map[string]int{"MONTH": 9, "DAY": 9}[f.name])
		case "RM":
			return f.word(strings.Fields("I II III IV V VI VII VIII IX X XI XII")[t.Month()-1], 4)
		case "AD", "BC":
			return f.word("AD", 0)
		case "A.D.", "B.C.":
			return f.word("A.D.", 0)
		case "TZ":
			return f.word(map[bool]string{true: abbreviation}[t.zoned], 0)
		case "TZH":
			return t.Format("-07:00")[:3]
		case "TZM":
			return t.Format("-07:00")[4:]
		case "OF":
			if f.compact {
				unsupportedTemplate("FMOF")
			}
			return strings.TrimSuffix(t.Format("-07:00"), ":00")
		case "Y,YYY":
			return fmt.Sprintf("%d,%03d", t.Year()/1000, t.Year()%1000) + ordinal(int64(t.Year()), f.ordinal)
		}
		if n, digits := t.dateField(f.name, local); digits > 0 {
			return f.number(int64(n), digits)
		}
		return f.clock(pg.TimeOfDay(local))
	})
}

// dateField returns a number and its digits, which are 0 if there is no such field.
func (t moment) dateField(name string, local int64) (n, digits int) {
	isoYear, week := t.ISOWeek()
	weekday := (int(t.Weekday())+6)%7 + 1
	number := map[string][2]int{
		"YYYY": {t.Year(), 4}, "YYY": {t.Year() % 1000, 3}, "YY": {t.Year() % 100, 2}, "Y": {t.Year() % 10, 1}, "CC": {(t.Year() + 99) / 100, 2},
		"IYYY": {isoYear, 4}, "IYY": {isoYear % 1000, 3}, "IY": {isoYear % 100, 2}, "I": {isoYear % 10, 1}, "IW": {week, 2}, "ID": {weekday, 1},
		"IDDD": {7*(week-1) + weekday, 3}, "Q": {(int(t.Month()) + 2) / 3, 1}, "MM": {int(t.Month()), 2}, "WW": {(t.YearDay() + 6) / 7, 2},
		"W": {(t.Day() + 6) / 7, 1}, "DDD": {t.YearDay(), 3}, "DD": {t.Day(), 2}, "D": {int(t.Weekday()) + 1, 1},
		"J": {int(pg.FloorDiv(local, pg.Day)) + julianEpoch, 1},
	}[name]
	return number[0], number[1]
}
