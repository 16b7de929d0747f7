package timefmt

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestFormatterEqualsFormat checks that a reused result is never stale.
func TestFormatterEqualsFormat(t *testing.T) {
	var layouts []*Layout
	for _, pattern := range []string{"yyyy-MM-dd HH:mm:ss", "HH", "ss.SSS", "ss[.n]", "A"} {
		l, err := Compile(pattern)
		if err != nil {
			t.Fatal(err)
		}
		layouts = append(layouts, l)
	}
	zones := []*time.Location{time.UTC, time.FixedZone("east", 3600)}
	rng, f := rand.New(rand.NewPCG(1, 1)), &Formatter{Known: All}
	for range 2000 {
		l, at := layouts[rng.IntN(len(layouts))], time.UnixMilli(rng.Int64N(3000)-1500).In(zones[rng.IntN(2)])
		got, _ := f.Format(l, at)
		if want, err := l.Format(at, All); err != nil || string(got) != string(want) {
			t.Fatalf("%v as %s: got %s, want %s (%v)", at, l.pattern, got, want, err)
		}
	}
}
