package bounds

import (
	"math"
	"testing"

	"github.com/moldau/moldau/internal/simhook/simcore"
)

func chooser(t *testing.T, seed uint64, option string, cfg Config) *Chooser {
	t.Helper()
	if option != "" {
		var err error
		if cfg.Option, err = Parse(option); err != nil {
			t.Fatal(err)
		}
	}
	cfg.Streams, cfg.Trace = simcore.NewStreams(seed), func(string) {}
	return New(cfg)
}

func TestSeedsCoverTheRange(t *testing.T) {
	seen, kept := map[int64]bool{}, 0
	for seed := range uint64(1000) {
		c := chooser(t, seed, "", Config{})
		value, changed := c.Bound("a.b", 3, 13)
		if value < 3 || value > 13 {
			t.Fatalf("seed %d chose %d, want 3 to 13", seed, value)
		}
		if changed {
			seen[value] = true
		} else {
			kept++
		}
		if first, _ := c.Counter("a.c", []int64{math.MaxInt32}); first > math.MaxInt32 || first <= math.MaxInt32-distanceMax {
			t.Fatalf("seed %d starts the counter at %d", seed, first)
		}
	}
	if len(seen) != 11 || kept < 500 {
		t.Errorf("%d values were chosen and %d seeds kept the bound, want 11 and most", len(seen), kept)
	}
}

func TestOptionOverridesTheSeed(t *testing.T) {
	for _, c := range []struct {
		option  string
		cfg     Config
		changed bool
		value   int64
	}{
		{"none", Config{}, false, 0},
		{"", Config{Exempt: true}, false, 0},
		{"all", Config{Exempt: true}, true, 2},
		{"all", Config{Kept: []string{"a.b"}}, false, 0},
		{"all,-a.b", Config{}, false, 0},
		{"none,a.b", Config{}, true, 2},
		{"a.b:7", Config{}, true, 7},
	} {
		for seed := range uint64(20) {
			if value, changed := chooser(t, seed, c.option, c.cfg).Bound("a.b", 2, 2); changed != c.changed || changed && value != c.value {
				t.Fatalf("%+v, seed %d: got %d, %t", c, seed, value, changed)
			}
		}
	}
	for _, text := range []string{"", "a,", "a:x", "a:0", "-a:1"} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
