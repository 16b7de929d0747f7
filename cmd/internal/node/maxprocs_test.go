package node

import (
	"runtime"
	"testing"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/clock/sysclock"
)

func TestProcsFollowLoad(t *testing.T) {
	p := procsController{now: 8, all: 8}
	steps := []struct {
		name    string
		used    float64
		samples int
		want    int
	}{
		{"a short pause changes nothing", 0.1, shrinkSamples - 1, 8},
		{"a busy sample resets the count", 7, 1, 8},
		{"low load", 0.3, shrinkSamples, 1},
		{"more than half a CPU", 0.7, shrinkSamples, 1},
		{"one CPU is not enough", 0.9, 1, 8},
		{"the busiest sample sets the target", 2, 1, 8},
		{"after enough samples", 1, shrinkSamples - 1, 4},
	}
	for _, s := range steps {
		got := 0
		for range s.samples {
			got = p.next(s.used, false, 1)
		}
		if got != s.want {
			t.Fatalf("%s: %d processors after %v were used, want %d", s.name, got, s.used, s.want)
		}
	}
}

// A node that is starved of CPU shows low usage even though work is waiting, so late samples
// restore all Ps.
func TestProcsRestoredWhenLate(t *testing.T) {
	p := procsController{now: 8, all: 8}
	sample := func(samples int, late bool, least int) (got int) {
		for range samples {
			got = p.next(0.1, late, least)
		}
		return got
	}
	if got := sample(shrinkSamples, true, 1); got != 8 {
		t.Errorf("%d Ps while samples are late", got)
	}
	if got := sample(shrinkSamples, false, minProcs(1<<30)); got != 2 {
		t.Errorf("%d processors with a large heap, want 2", got)
	}
	if got := sample(1, true, 1); got != 8 {
		t.Errorf("%d Ps after a late sample, want 8", got)
	}
	if got := sample(shrinkSamples+resetSamples-1, false, minProcs(1<<20)); got != 1 {
		t.Errorf("%d processors for a small load, want 1", got)
	}
	if got := sample(1, false, 1); got != 8 {
		t.Errorf("%d Ps after %d reduced samples: a new CPU limit would be missed", got, resetSamples)
	}
}

// After any history, a steady load converges to a stable and sufficient number of Ps.
func TestProcsConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.IntRange(1, 128).Draw(t, "all")
		p := procsController{now: all, all: all}
		load := rapid.Float64Range(0, float64(all))
		for _, used := range rapid.SliceOfN(load, 0, 100).Draw(t, "before") {
			p.next(used, false, 1)
		}
		used := load.Draw(t, "steady")
		for range 3 * shrinkSamples {
			p.next(used, false, 1)
		}
		rest := p.now
		if rest < 1 || rest > all || rest < all && used > busyUtilization*float64(rest) {
			t.Fatalf("%d of %d processors for a load of %v", rest, all, used)
		}
		for range 3 * shrinkSamples {
			if got := p.next(used, false, 1); got != rest {
				t.Fatalf("%d processors, then %d, for a load of %v", rest, got, used)
			}
		}
	})
}

func TestProcsRestoredOnStop(t *testing.T) {
	given := runtime.GOMAXPROCS(0)
	defer runtime.GOMAXPROCS(given)
	t.Setenv("GOMAXPROCS", "")
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	stop := followLoad(sysclock.New())
	runtime.GOMAXPROCS(all + 1)
	stop()
	if got := runtime.GOMAXPROCS(0); got != all {
		t.Errorf("%d processors after the end, %d before", got, all)
	}
}
