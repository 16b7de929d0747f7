package backupapi

import "testing"

// The clock was set back between the second and the third point.
func TestEachListedTimeSelectsItsPoint(t *testing.T) {
	points := []Point{{Sequence: 1, TimeMs: 100}, {Sequence: 2, TimeMs: 200}, {Sequence: 3, TimeMs: 50}, {Sequence: 4, TimeMs: 150}}
	for atMs, want := range map[int64]int64{100: 1, 200: 2, 50: 3, 150: 4, 60: 3, 120: 1, 300: 2, 0: 4} {
		got, err := Newest(points, atMs)
		if err != nil || got.Sequence != want {
			t.Errorf("the time %d selects %+v, %v; want point %d", atMs, got, err, want)
		}
	}
}
