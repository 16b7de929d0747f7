package timefmt

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/jvm"
)

// zones lists offsets, and regions whose names the package knows.
const zones = "UTC GMT Europe/Prague America/Los_Angeles America/New_York Asia/Tokyo Australia/Sydney " +
	"GMT+05:45 GMT-03:30"

// randomMillis returns a time that is often near the end of a year. Only a time in UTC may be in the
// distant past or future, for which the zone databases can differ.
func randomMillis(r jvm.Random, zone string) string {
	year, days := 1975+r.IntN(60), r.IntN(365)
	if zone == "UTC" && r.IntN(2) == 0 {
		year = 2 + r.IntN(12000)
	}
	if r.IntN(3) == 0 {
		days = r.IntN(14) - 7
	}
	return fmt.Sprint(time.Date(year, 1, days, 0, 0, 0, 0, time.UTC).UnixMilli() + r.Int64N(millisPerDay))
}

// evaluate performs an operation of the oracle.
func evaluate(c jvm.Call) string {
	zone, _ := Zone(c[2])
	millis, _ := strconv.ParseInt(c[3], 10, 64)
	at := time.UnixMilli(millis).In(zone)
	if strings.HasPrefix(c[0], "simple-") {
		s, err := CompileSimple(c[1])
		switch {
		case err != nil:
			return jvm.Rejected
		case c[0] == "simple-format":
			return s.Format(at)
		}
		at, err = s.Parse(c[3])
		return jvm.Result(at.UnixMilli(), err)
	}
	l, err := Compile(c[1])
	switch {
	case err != nil:
		return jvm.Rejected
	case c[0] == "parse":
		return jvm.Result(l.ParseTimestamp(c[3], zone))
	}
	text, err := l.Format(at, All)
	return jvm.Result(string(text), err)
}

func TestFormatMatchesJava(t *testing.T) {
	r := jvm.NewRandom(t)
	var calls []jvm.Call
	for range 8000 {
		pattern, zone := "", r.Word(zones)
		for range 1 + r.IntN(3) {
			letter := r.Word("G u y Y D M L d Q q w W E e c F a h K k H m s S A n N V z O X x Z f i")
			pattern += strings.Repeat(letter, 1+r.IntN(1+r.IntN(6)))
			pattern += r.Pick("", "", "", " ", "-", ":", "年", "'T'", "''", "'o''c'", r.Word("[ ] [H] ' # ppH"))
		}
		calls = append(calls, jvm.Call{r.Word("format simple-format"), pattern, zone, randomMillis(r, zone)})
	}
	// Java rejects these fields, which released queries may contain.
	tolerated := regexp.MustCompile(`(^|[^V])V($|[^V])|cc|OO|ppH`)
	jvm.Check(t, calls, func(c jvm.Call, want string) (string, bool) {
		got := evaluate(c)
		return got, got == want || want == jvm.Rejected && c[0] == "format" && tolerated.MatchString(c[1])
	})
}

// completePattern returns a pattern that determines a date and a time.
func completePattern(r jvm.Random, simple bool) string {
	year, month, day := r.Word("yyyy yyyy yy y"), r.Word("M MM MM MMM MMMM LLL"), r.Word("d dd")
	separator := r.Pick("-", "/", " ", "年")
	date := r.Pick(year+separator+month+separator+day, day+separator+month+separator+year, "yyyyMMdd", "yyMMdd",
		"EEE, d MMM yyyy", "EEEE yyyy-MM-dd G", "yyyy-D", "yyyyDDD", "YYYY-'W'ww-EEE", "yyyy-MM W EEE", "yyyy-MM F EEE")
	clock := r.Pick("HH", "H:m", "HH:mm:ss", "HHmmss", "HHmmssSSS", "HH:mm:ss.S", "HH:mm:ss.SSS", "HH:mm:ss,SSSSSS",
		"h:mm a", "a KK:mm", "kk:mm")
	zone := r.Pick("", "", "", "XX", "XXX", "X", " Z", " z", " zzzz")
	switch {
	case r.IntN(4) > 0:
	case simple:
		date, clock = r.Pick(date, "yyyy", "MM/dd", "yyyy-MM", "YYYY-ww-u", "yyyy w", "EEE"), r.Pick(clock, "hh:mm", "mm")
	default:
		date = r.Pick(date, "uuuu-MM-dd", "YYYY-w-e", "yyyy-MM-dd QQQ")
		clock = r.Pick(clock, "HH:mm[:ss[.SSS]]", "A", "HH:mm:ss n", "ppH:mm")
		zone = r.Pick(" VV", " O", "xxx", "[XXX]", "XXX'['VV']'")
	}
	return date + r.Pick(" ", "'T'") + clock + zone
}

// mutate changes a text in a way that a parser may accept.
func mutate(r jvm.Random, text string) string {
	i := r.IntN(len(text))
	if countDigits(text[i:]) == 0 {
		return r.Pick(strings.ToUpper(text), strings.ToLower(text), text+" x", "")
	}
	return text[:i] + r.Pick(r.Text("0123456789", 2)+text[i+1:], r.Word("0 1 3 6 9")+text[i+1:], "")
}

func TestParseMatchesJava(t *testing.T) {
	r := jvm.NewRandom(t)
	calls := []jvm.Call{{"parse", "yyyy-MM-dd HH:mmXXX VV", "UTC", "2024-10-27 02:30+01:00 Europe/Prague"}}
	for range 5000 {
		mode, zone := r.Pick("", "simple-"), r.Word(zones)
		pattern := completePattern(r, mode != "")
		text := evaluate(jvm.Call{mode + "format", pattern, zone, randomMillis(r, zone)})
		if mode != "" {
			zone = "UTC"
		}
		calls = append(calls, jvm.Call{mode + "parse", pattern, zone, text})
		// Unlike in Java, every zone letter accepts all forms of an offset, and u accepts only 1 to 7.
		if !strings.ContainsAny(pattern, "XxZzVO") && !strings.Contains(pattern, "-u") {
			calls = append(calls, jvm.Call{mode + "parse", pattern, "UTC", mutate(r, text)})
		}
	}
	for _, z := range zoneNames {
		if z.short == "IST" || z.short == "BST" || z.short == "SGT" { // Java selects another region, or none
			continue
		}
		for _, text := range []string{"01 " + z.short, "07 " + z.short, "01 " + z.long, "07 " + z.long} {
			pattern := "yyyy dd HH MM z"
			if len(text) > 7 {
				pattern += "zzz"
			}
			calls = append(calls, jvm.Call{"simple-parse", pattern, "UTC", "2024 15 12 " + text},
				jvm.Call{"parse", pattern, "UTC", "2024 15 12 " + text})
		}
	}
	jvm.Compare(t, calls, evaluate)
}
