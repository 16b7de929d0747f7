package mysql

import (
	"testing"
	"time"
)

// FuzzTemporal compares the parser of DATETIME values with the standard library.
func FuzzTemporal(f *testing.F) {
	const layout = "2006-01-02 15:04:05.999999"
	for _, seed := range []string{"2024-02-29 23:59:59.000001", "1000-01-01 00:00:00", "0000-00-00", "-838:59:59", "1:2:3:4:5:6:7"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parseTemporal([]byte(text), true)
		got, ok := parseTemporal([]byte(text), false)
		want, err := time.Parse(layout, text)
		if err != nil || want.Format(layout) != text || want.Year() == 0 {
			return
		}
		if !ok || got.Invalid || got.Int != want.UnixMicro() {
			t.Errorf("%s: got %+v, %t, want %d", text, got, ok, want.UnixMicro())
		}
	})
}
