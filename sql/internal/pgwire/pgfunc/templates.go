package pgfunc

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// templatePart matches a field of a template for times, a quoted text or one other character. It knows
// more fields than the functions support, so that none is taken for text.
var templatePart = regexp.MustCompile(`(?s)^(?:(FM|fm)?(Month|Mon|Day|Dy|` + timeFields + `|` + strings.ToLower(timeFields) + `)(TH|th)?|"([^"\\]*)"|.)`)

const timeFields = `HH24|HH12|HH|MI|SSSS|SS|MS|US|FF\d|AM|PM|A\.M\.|P\.M\.|Y,YYY|YYYY|YYY|YY|Y|IYYY|IYY|IY|IDDD|ID|IW|I|BC|AD|B\.C\.|A\.D\.|MONTH|MON|MM|` +
	`DAY|DY|DDD|DD|D|WW|W|CC|J|Q|RM|TZ|OF|FX|TM|FM`

func defineTemplates(l Library) {
	l.Define("to_char($, text) text; timestamp timestamptz", func(c *Call, a []any) any { return formatTime(pg.Civil(c.local(a, 0)), a[1].(string)) })
	l.Define("to_char($, text) text; numeric int4 int8", func(c *Call, a []any) any {
		return formatNumber(c.Env.Cast(c.Args[0], pg.Numeric)(a[0]).(pg.Decimal), a[1].(string))
	})
	l.Define("to_date(text, text) date", of2(func(text, template string) int64 { return pg.FloorDiv(scanTime(text, template), pg.Day) }))
	l.Define("to_timestamp(text, text) timestamptz", func(c *Call, a []any) any {
		return pg.FromLocal(scanTime(a[0].(string), a[1].(string)), c.Env.Location())
	})
}

func unsupportedTemplate(part string) {
	pg.Failf(pg.CodeUnsupported, "the template %.40q is not supported", part)
}

func formatTime(t time.Time, template string) any {
	if template == "" {
		return nil
	}
	checkSize(4 * int64(len(template)))
	var out strings.Builder
	for template != "" {
		part := templatePart.FindStringSubmatch(template)
		template = template[len(part[0]):]
		switch {
		case part[2] != "":
			out.WriteString(formatField(t, part[2], part[1] != "", part[3]))
		case part[0] == `"` || part[0] == `\`:
			unsupportedTemplate(part[0])
		case part[0][0] == '"':
			out.WriteString(part[4])
		default:
			out.WriteString(part[0])
		}
	}
	return out.String()
}

// formatField formats a field. compact removes the padding, and ordinal is the suffix TH or th.
func formatField(t time.Time, field string, compact bool, ordinal string) string {
	upper := strings.ToUpper(field)
	if layout, ok := map[string]string{"MONTH": "January", "MON": "Jan", "DAY": "Monday", "DY": "Mon", "AM": "PM", "PM": "PM"}[upper]; ok {
		text := t.Format(layout)
		if len(layout) > 3 && !compact {
			text = fmt.Sprintf("%-9s", text)
		}
		switch field {
		case upper:
			return strings.ToUpper(text)
		case strings.ToLower(field):
			return strings.ToLower(text)
		}
		return text
	}
	isoYear, week := t.ISOWeek()
	hour := (t.Hour()+11)%12 + 1
	number, ok := map[string][2]int{
		"YYYY": {t.Year(), 4}, "YY": {t.Year() % 100, 2}, "IYYY": {isoYear, 4}, "Q": {(int(t.Month()) + 2) / 3, 1}, "MM": {int(t.Month()), 2},
		"IW": {week, 2}, "WW": {(t.YearDay() + 6) / 7, 2}, "W": {(t.Day() + 6) / 7, 1}, "DDD": {t.YearDay(), 3}, "DD": {t.Day(), 2},
		"D": {int(t.Weekday()) + 1, 1}, "ID": {(int(t.Weekday())+6)%7 + 1, 1}, "HH24": {t.Hour(), 2}, "HH12": {hour, 2}, "HH": {hour, 2},
		"MI": {t.Minute(), 2}, "SS": {t.Second(), 2}, "MS": {t.Nanosecond() / 1e6, 3}, "US": {t.Nanosecond() / 1e3, 6},
	}[upper]
	if !ok {
		unsupportedTemplate(field)
	}
	if compact && upper != "MS" && upper != "US" {
		number[1] = 0
	}
	suffix := "th"
	if last := number[0] % 10; last >= 1 && last <= 3 && number[0]%100/10 != 1 {
		suffix = [...]string{"st", "nd", "rd"}[last-1]
	}
	return fmt.Sprintf("%0*d", number[1], number[0]) + map[string]string{"th": suffix, "TH": strings.ToUpper(suffix)}[ordinal]
}

// scanTime parses a time. Unlike PostgreSQL, it requires the text to follow the template.
func scanTime(text, template string) int64 {
	fields := map[string]int64{"YYYY": 1, "MM": 1, "DD": 1}
	rest, valid := text, true
	for template != "" && valid {
		part := templatePart.FindStringSubmatch(template)
		template, rest = template[len(part[0]):], strings.TrimLeft(rest, " ")
		switch field := strings.ToUpper(part[2]); field {
		case "":
			rest, valid = strings.CutPrefix(rest, strings.Trim(part[0], `" `))
		case "YYYY", "MM", "DD", "HH24", "MI", "SS":
			digits := min(len(rest)-len(strings.TrimLeft(rest, "0123456789")), len(strings.TrimSuffix(field, "24")))
			n, err := strconv.ParseInt(rest[:digits], 10, 64)
			fields[field], rest, valid = n, rest[digits:], err == nil && (field != "HH24" || n < 24) && (field != "SS" || n < 60)
		case "MON", "MONTH":
			fields["MM"], rest, valid = cutMonth(rest, field == "MON")
		default:
			unsupportedTemplate(part[0])
		}
	}
	if !valid || rest != "" {
		pg.Failf(pg.CodeTimeFormat, "%.50q does not match the template", text)
	}
	return pg.MakeDate(fields["YYYY"], fields["MM"], fields["DD"])*pg.Day + pg.MakeTime(fields["HH24"], fields["MI"], fields["SS"]*pg.Second)
}

func cutMonth(text string, abbreviated bool) (month int64, rest string, ok bool) {
	for m := time.January; m <= time.December; m++ {
		name := m.String()
		if abbreviated {
			name = name[:3]
		}
		if strings.EqualFold(text[:min(len(text), len(name))], name) {
			return int64(m), text[len(name):], true
		}
	}
	return 0, text, false
}

var numberTemplate = regexp.MustCompile(`^(FM|fm)?(\$?)([90](?:[90,G]*[90])?)(?:[.D](0*)(9*))?(%?)$`)

// formatNumber supports the templates that consist of digits, separators, a leading $ and a trailing %.
func formatNumber(d pg.Decimal, template string) string {
	part := numberTemplate.FindStringSubmatch(template)
	if part == nil {
		unsupportedTemplate(template)
	}
	compact, pattern, scale := part[1] != "", part[3], len(part[4])+len(part[5])
	d = d.Round(scale)
	digits, fraction, _ := strings.Cut(absolute(d).String(), ".")
	if digits == "0" && scale > 0 {
		digits = ""
	}
	zeros := strings.IndexByte(pattern+"0", '0')
	var whole []byte
	for i := len(pattern) - 1; i >= 0 && (digits != "" || i >= zeros); i-- {
		next := byte('0')
		if pattern[i] == ',' || pattern[i] == 'G' {
			next = ','
		} else if digits != "" {
			digits, next = digits[:len(digits)-1], digits[len(digits)-1]
		}
		whole = append([]byte{next}, whole...)
	}
	require(digits == "", "the number has more digits than the template")
	text := string(whole)
	if d.Sign() < 0 {
		text = "-" + text
	}
	if compact {
		fraction = fraction[:len(part[4])] + strings.TrimRight(fraction[len(part[4]):], "0")
	} else {
		text = repeat(" ", int64(len(pattern)+1-len(text))) + text
	}
	if text == "" && fraction == "" {
		text = "0"
	}
	if scale > 0 {
		text += "." + fraction
	}
	return part[2] + text + part[6]
}
