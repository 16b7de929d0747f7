package pgfunc

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// scanned holds the fields that to_date or to_timestamp has read, by their names in a template.
type scanned map[string]int64

func isSeparator(r rune) bool {
	return r < unicode.MaxASCII && !unicode.IsLetter(r) && !unicode.IsDigit(r)
}

// scanArguments parses the text of a call with its template.
func scanArguments(c *Call, a []any) scanned {
	text, template := a[0].(string), a[1].(string)
	scan := scanTime
	if c.Env.HyphenIsSign {
		scan = scanStored
	}
	fields, rest, valid := scan(text, template)
	if !valid || strings.TrimSpace(rest) != "" {
		pg.Failf(pg.CodeTimeFormat, "%.50q does not match the template", text)
	}
	return fields
}

// scanStored is scanTime for pg.Env.HyphenIsSign.
func scanStored(text, template string) (fields scanned, rest string, valid bool) {
	fields, rest, valid = scanned{}, text, true
	for template != "" && valid && rest != "" {
		var f field
		f, template = cutField(template)
		rest = strings.TrimLeft(rest, " ")
		beforeZone := strings.HasPrefix(strings.ToUpper(strings.TrimLeft(template, " ")), "TZH")
		switch {
		case f.name != "":
			rest, valid = fields.read(f, rest, template)
		case strings.TrimFunc(f.written, isSeparator) != "":
			rest, valid = strings.CutPrefix(rest, strings.TrimLeft(f.written, " "))
		case rest == "", beforeZone && strings.ContainsAny(rest[:1], "+-"):
		case isSeparator(rune(rest[0])):
			rest = rest[1:]
		}
	}
	return fields, rest, valid
}

// scanTime parses a time. As in PostgreSQL, a separator matches any other, and the text may end early. Unlike
// PostgreSQL, it skips no letters or digits that the template does not have.
func scanTime(text, template string) (fields scanned, rest string, valid bool) {
	fields, rest, valid = scanned{}, text, true
	surplus := 0 // the skipped spaces and separators that the template does not account for
	skipSpaces := func() {
		trimmed := strings.TrimLeft(rest, " ")
		surplus += len(rest) - len(trimmed)
		rest = trimmed
	}
	skipSpaces()
	for template != "" && valid && rest != "" {
		var f field
		f, template = cutField(template)
		switch {
		case f.name != "":
			skipSpaces()
			if f.name == "TZH" && surplus > 0 && strings.HasSuffix(text[:len(text)-len(rest)], "-") {
				rest = text[len(text)-len(rest)-1:] // as in PostgreSQL, only a surplus hyphen is the sign
			}
			rest, valid = fields.read(f, rest, template)
			surplus = 0
			skipSpaces()
		case strings.TrimFunc(f.written, isSeparator) != "":
			rest, valid = strings.CutPrefix(strings.TrimLeft(rest, " "), strings.TrimLeft(f.written, " "))
		case isSeparator(rune(rest[0])):
			rest = rest[1:]
		default:
			surplus--
		}
	}
	return fields, rest, valid
}

// read reads a field, and returns the rest of the text.
func (s scanned) read(f field, text, template string) (rest string, ok bool) {
	name, width := f.name, f.fractionDigits()
	var n int64
	switch name {
	case "MON", "MONTH":
		name = "MM"
		n, rest, ok = cutName(text, 12, f.name == "MON", func(i int) string { return time.Month(i).String() })
	case "DY", "DAY":
		n, rest, ok = cutName(text, 7, f.name == "DY", func(i int) string { return time.Weekday(i - 1).String() })
	case "AM", "PM", "A.M.", "P.M.":
		name = "PM"
		n, rest, ok = cutName(text, 2, false, func(i int) string { return "AP"[i-1:i] + f.name[1:] })
	case "TZH":
		s["sign"] = 1
		if strings.HasPrefix(text, "-") {
			s["sign"] = -1
		}
		unsigned := strings.TrimLeft(text, "+-")
		n, rest, ok = cutNumber(unsigned, 2)
		ok = ok && len(text)-len(unsigned) <= 1
	case "YY":
		name = "YYYY"
		n, rest, ok = f.cutDigits(text, 2, template)
		n = pg.FullYear(n)
	case "HH", "HH12":
		name = "HH12"
		n, rest, ok = f.cutDigits(text, 2, template)
	case "YYYY", "MM", "DDD", "DD", "HH24", "MI", "SS", "TZM":
		n, rest, ok = f.cutDigits(text, map[string]int{"YYYY": 2, "DDD": 1}[name]+2, template)
	default:
		if width == 0 {
			unsupportedTemplate(f.written)
		}
		name = "US"
		_, rest, ok = cutNumber(text, width)
		n, _, _ = cutNumber(text[:len(text)-len(rest)]+"00000", 6)
	}
	if f.ordinal != "" {
		rest = rest[min(len(rest), len("th")):]
	}
	// Before a separator, PostgreSQL reads all digits, however many the field has.
	splits := rest != "" && unicode.IsDigit(rune(rest[0])) && (f.compact || template == "" || !unicode.IsLetter(rune(template[0])))
	earlier, repeated := s[name]
	s[name] = n
	return rest, ok && !splits && (!repeated || earlier == n)
}

// cutDigits reads a number. It must have all its digits if the template continues with another number, because
// nothing else shows where it ends.
func (f field) cutDigits(text string, digits int, template string) (n int64, rest string, ok bool) {
	n, rest, ok = cutNumber(text, digits)
	if template == "" || f.compact || f.ordinal != "" || len(text)-len(rest) == digits {
		return n, rest, ok
	}
	next, _ := cutField(template)
	return n, rest, ok && (next.name == "" || slices.Contains(wordFields, next.name))
}

// wordFields holds the fields for parsing that do not start with a digit.
var wordFields = []string{"MON", "MONTH", "DY", "DAY", "AM", "PM", "A.M.", "P.M.", "TZH"}

func cutNumber(text string, digitsMax int) (n int64, rest string, ok bool) {
	digits := min(len(text)-len(strings.TrimLeft(text, "0123456789")), digitsMax)
	n, err := strconv.ParseInt(text[:digits], 10, 64)
	return n, text[digits:], err == nil
}

// cutName returns the number, from 1 to count, of the name with which a text starts.
func cutName(text string, count int, abbreviated bool, nameOf func(int) string) (n int64, rest string, ok bool) {
	for i := 1; i <= count; i++ {
		name := nameOf(i)
		if abbreviated {
			name = name[:3]
		}
		if strings.EqualFold(text[:min(len(text), len(name))], name) {
			return int64(i), text[len(name):], true
		}
	}
	return 0, text, false
}

// or returns a field, or a default if the text does not have it.
func (s scanned) or(name string, otherwise int64) int64 {
	if n, ok := s[name]; ok {
		return n
	}
	return otherwise
}

func (s scanned) days() int64 {
	s.clock()
	year := s.or("YYYY", 0) // PostgreSQL's default is 1 BC, which is out of range here
	if day, ok := s["DDD"]; ok {
		days := pg.MakeDate(year, 1, 1) + day - 1
		require(int64(pg.Civil(days*pg.Day).Year()) == year && s["MM"]+s["DD"] == 0, "DDD must be a day of the year, and excludes MM and DD")
		return days
	}
	return pg.MakeDate(year, s.or("MM", 1), s.or("DD", 1))
}

func (s scanned) clock() int64 {
	hour, twelve := s.or("HH12", s["HH24"]), s["PM"] > 0 || s.or("HH12", -1) >= 0
	if hour > 23 || s["SS"] > 59 || twelve && (hour < 1 || hour > 12) {
		pg.Failf(pg.CodeTimeRange, "time field value out of range")
	}
	if twelve {
		hour = hour%12 + 12*max(0, s["PM"]-1)
	}
	return pg.MakeTime(hour, s["MI"], s["SS"]*pg.Second+s["US"])
}

func (s scanned) instant(env *pg.Env) int64 {
	local := s.days()*pg.Day + s.clock()
	if s["sign"] == 0 {
		require(s["TZM"] == 0, "TZM needs TZH")
		return pg.FromLocal(local, env.Location())
	}
	require(s["TZH"] < 16, "time zone displacement out of range")
	return pg.CheckTimestamp(local - s["sign"]*pg.MakeTime(s["TZH"], s["TZM"], 0))
}
