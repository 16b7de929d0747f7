package mirroring

import (
	"fmt"
	"testing"
)

func TestOffsetChanges(t *testing.T) {
	group := func(at int64, active bool) Group {
		g := Group{Name: "g", Active: active}
		if at >= 0 {
			g.Offsets.AddOffset("t", 0, at, -1)
		}
		return g
	}
	for name, c := range map[string]struct {
		source, target, copied int64
		active                 bool
		want                   string
	}{
		"a new group":                 {5, -1, -1, false, "[5]"},
		"no change":                   {5, 5, -1, true, "[]"},
		"beyond the copied records":   {50, 5, 5, true, "[10]"},
		"a reset in the source":       {2, 5, 5, false, "[2]"},
		"a reset that was not seen":   {2, 5, -1, true, "[2]"},
		"a group that moved over":     {5, 8, 5, false, "[]"},
		"a group that has moved back": {9, 8, 5, false, "[9]"},
	} {
		o := OffsetCopier{copied: map[string]Offsets{"g": {"t": {c.copied}}}}
		got := []int64{}
		from, to := group(c.source, c.active), group(c.target, false)
		for _, change := range o.changes(from, to, Offsets{"t": {10}}, Offsets{}) {
			got = append(got, change.At)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func FuzzParseBatch(f *testing.F) {
	f.Add(AppendEmpty(nil, 3, 9))
	f.Fuzz(func(t *testing.T, data []byte) {
		if b, err := ParseBatch(data); err == nil && (b.Size < headerSize || b.Size > len(data) || b.Last < b.Base) {
			t.Errorf("accepted %+v", b)
		}
	})
}
