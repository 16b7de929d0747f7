package logical

import (
	"bytes"
	"testing"
)

// FuzzText checks that each logical type parses the text that it formats.
func FuzzText(f *testing.F) {
	for _, text := range []string{"-12.5e1", "P1M2DT3.004S", "3e11fa47-71ca-11e1-9e33-c80aa9429562", "2026-12-24T18:30:00.1+01:00"} {
		f.Add(text, int64(len(text)))
	}
	f.Add("23:59:59.999", int64(-1<<63))
	f.Fuzz(func(t *testing.T, text string, n int64) {
		for _, l := range []Type{{Name: "decimal", Precision: 20, Scale: 2}, {Name: "uuid", Size: 16}, {Name: "duration", Size: 12}} {
			if b, err := l.ParseBytes(text); err == nil {
				formatted, _ := l.FormatBytes(b)
				if again, err := l.ParseBytes(formatted); err != nil || !bytes.Equal(again, b) {
					t.Errorf("%s: %x became %q and %x: %v", l, b, formatted, again, err)
				}
			}
		}
		for _, name := range []string{"date", "time-micros", "timestamp-millis", "timestamp-nanos", "local-timestamp-micros"} {
			l := Type{Name: name}
			parsed, _ := l.ParseLong(text)
			for _, want := range []int64{n, parsed} {
				formatted, ok := l.FormatLong(want)
				if got, err := l.ParseLong(formatted); ok && (err != nil || got != want) {
					t.Errorf("%s: %d became %q and %d: %v", l, want, formatted, got, err)
				}
			}
		}
	})
}
