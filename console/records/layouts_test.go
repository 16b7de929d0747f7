package records

import (
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/console/internal/layout"
)

const noon = 1_798_113_600_000 // 2026-12-24T12:00:00Z

func TestWindowedKeys(t *testing.T) {
	const from, to = `"windowStart":"2026-12-24T12:00:00Z"`, `,"windowEnd":"2026-12-24T12:01:00Z"`
	home, start, end := []byte("home"), long(noon), long(noon+60_000)
	for _, c := range []struct {
		window       layout.Window
		key          []byte
		want, filter string
	}{
		{layout.Window{Kind: layout.Time}, slices.Concat(home, start), `{"key":"home",` + from + `}`, "key = home"},
		{layout.Window{Kind: layout.Time, SizeMs: 60_000}, slices.Concat(long(7), start), `{"key":"7",` + from + to + `}`, "key < 10"},
		{layout.Window{Kind: layout.Session}, slices.Concat([]byte(`{"a":1}`), end, start), `{"key":{"a":1},` + from + to + `}`, "key.a = 1"},
		{layout.Window{Kind: layout.Store}, slices.Concat(home, start, make([]byte, 4)), `{"key":"home",` + from + `}`, "key.key = home"},
	} {
		if v := (&Record{Key: c.key}).View(nil, false); v.Key.Form != "binary" || v.Key.Display.Type != "" || v.SuggestedWindow != c.window.Kind {
			t.Errorf("%q without a layout: got %+v, want only a suggestion", c.key, v)
		}
		r := &Record{Key: c.key, formats: Formats{Layout: &layout.Topic{Window: c.window}}}
		if key := r.View(nil, true).Key; key.Text != c.want || key.Base64 == nil {
			t.Errorf("%q: got %+v, want %s and the bytes", c.key, key, c.want)
		}
		checkFilters(t, r, map[string]bool{c.filter: true, "key contains window": false, `key.windowStart = "2026-12-24 12:00"`: true, `key.windowStart > "2026-12-24 12:00"`: false})
		if key := r.View(Masks{{"key", "a"}}, true).Key; key.Text != masked || key.Window != nil || key.Base64 != nil {
			t.Errorf("%q: a mask does not hide %+v", c.key, key)
		}
	}
	for _, key := range [][]byte{{}, home, []byte("a key that is only text"), slices.Concat(home, start, end)} {
		r := &Record{Key: key, formats: Formats{Layout: &layout.Topic{Window: layout.Window{Kind: layout.Session}}}}
		if got := r.View(nil, false).Key; got.Window != nil || !strings.Contains(got.Error, "session window") {
			t.Errorf("%q is shown as %+v", key, got)
		}
	}
}

func TestLengthAloneSelectsNoType(t *testing.T) {
	for _, message := range []string{"\x08\x01", "\x08\x01\x10\x02", "\x08\x01\x12\x04Jana", "\x08\x01\x12\x0cJana Novotna"} {
		if got := (&Record{Value: []byte(message)}).View(nil, false).Value; got.Form != "binary" || got.Display.Type != "" {
			t.Errorf("%q is shown as %+v", message, got)
		}
	}
}
