package timefmt

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestConnectPatterns(t *testing.T) {
	at := time.Date(2024, 12, 31, 7, 8, 9, 12345678, time.UTC)
	for _, c := range []struct{ pattern, text, parsed string }{
		{"yyyy年MM月dd日", "2024年12月31日", "2024-12-31T00:00:00Z"},
		{"yyyyMMddHHmmssSSS", "20241231070809012", "2024-12-31T07:08:09.012Z"},
		{"ss:S", "09:12", "1970-01-01T00:00:09.012Z"},
		{"H:mm u", "7:08 2", "1970-01-06T07:08:00Z"},
		{"[h 'o''clock' 1]", "[7 o'clock 1]", "1970-01-01T07:00:00Z"},
		{"YYYY-ww", "2025-01", "2024-12-29T00:00:00Z"},
		{"YYYY-MM-dd", "2024-12-31", "2024-12-31T00:00:00Z"},
		{"uuuu-DDD", "2024-366", "2024-12-31T00:00:00Z"},
		{"ss.SSSSSS", "09.012345", "1970-01-01T00:00:09.012345Z"},
		{"ss,SSSSSSSSS", "09,012345678", "1970-01-01T00:00:09.012345678Z"},
		{"ss.mm", "09.08", "1970-01-01T00:08:09Z"},
	} {
		s, err := CompileConnect(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := s.Parse(c.text)
		if got := s.Format(at); got != c.text || err != nil || parsed.Format(time.RFC3339Nano) != c.parsed {
			t.Errorf("%v: formatted %s, parsed %v, %v", c, got, parsed, err)
		}
	}
}

func TestConnectTexts(t *testing.T) {
	for _, c := range []struct{ pattern, text, want string }{
		{"HH:mm:ssXXX", "07:08:09.25+01:00", "1970-01-01 06:08:09.25 "},
		{"ss.SSS", "09,250", "00:00:09.25 "},
		{"MMM d", "Mar  5", "1970-03-05"},
		{"yyyy-MM-dd", "2023-13-32 and more", "2024-02-01"},
		{"HH z", "12 BST", "11:00:00"},
		{"HH z", "12 IST", "unknown time zone IST"},
		{"yyyy", "999999999", "out of range"},
		{"HH", "99999999999", "does not match"},
		{"u", "8", "does not match"},
	} {
		s, err := CompileConnect(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.Parse(c.text)); !strings.Contains(got, c.want) {
			t.Errorf("%v: got %s", c, got)
		}
	}
}
