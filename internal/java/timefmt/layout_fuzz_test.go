package timefmt

import (
	"testing"
	"time"
)

// FuzzLayout checks that no pattern or text causes a panic, and that a Formatter's cache does not change its output.
func FuzzLayout(f *testing.F) {
	f.Add("yyyy-MM-dd['T'HH:mm:ss.SSSXXX]", "2026-12-24T18:30:00.123+01:00", int64(-1))
	f.Add("EEE, ppd MMMM uu h a z''Q w年", "Thu, 24 December 26 6 PM UTC'4 52年", int64(1798135267112))
	f.Fuzz(func(t *testing.T, pattern, text string, ms int64) {
		_, _ = ISOTimestamp(text)
		l, err := Compile(pattern)
		if err != nil {
			return
		}
		_, _ = l.ParseTimestamp(text, time.UTC)
		var reused Formatter
		for _, offset := range []int64{0, 1, 1000, 86_400_000} {
			at := time.UnixMilli(ms + offset).UTC()
			want, err := new(Formatter).Format(l, at)
			if got, _ := reused.Format(l, at); err == nil && string(got) != string(want) {
				t.Errorf("%v: got %q, want %q", at, got, want)
			}
			_, _ = l.ParseTimestamp(string(want), time.UTC)
		}
	})
}
