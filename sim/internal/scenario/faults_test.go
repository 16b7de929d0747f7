package scenario_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenario"
)

// TestEveryFaultHits injects each fault alone and frequently, and checks that its mark fires. No
// mark may fire in a run without faults, although such a run still has network jitter, heals clocks
// and stops nodes.
func TestEveryFaultHits(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a simulation for each fault")
	}
	owner := map[string]string{}
	for _, f := range fault.All() {
		for _, mark := range f.Marks {
			if other := owner[mark]; other != "" {
				t.Errorf("%s and %s share the mark %s", other, f.Name, mark)
			}
			owner[mark] = f.Name
		}
	}
	calm := map[string]map[string]int64{}
	for _, f := range fault.All() {
		plan := "mixed"
		if f.Beyond {
			plan = "only-replica-corrupt"
		}
		if calm[plan] == nil {
			calm[plan] = marksOf(t, 1, plan)
		}
		t.Run(f.Name, func(t *testing.T) {
			marks := marksOf(t, 1, plan, f.Name+":1s")
			hits := int64(0)
			for _, mark := range f.Marks {
				hits += marks[mark]
				if n := calm[plan][mark]; n > 0 {
					t.Errorf("%s fired %d times without any fault", mark, n)
				}
			}
			if hits == 0 {
				t.Errorf("none of %v fired; got %v", f.Marks, marks)
			}
		})
	}
}

// TestDelayedConnectionsAreOvertaken checks that a delay reorders writes across the connections
// between two nodes.
func TestDelayedConnectionsAreOvertaken(t *testing.T) {
	if testing.Short() {
		t.Skip("runs several simulations")
	}
	const seed = 2 // delays links between nodes
	for _, c := range []struct {
		faults []string
		hits   bool
	}{{nil, false}, {[]string{"net-delay:1s"}, true}} {
		if marks := marksOf(t, seed, "cluster", c.faults...); marks["net.reorder"] > 0 != c.hits {
			t.Errorf("faults %v: %v", c.faults, marks)
		}
	}
}

// marksOf runs a scenario with only the given faults and returns the marks that fired.
func marksOf(t *testing.T, seed uint64, name string, faults ...string) map[string]int64 {
	s, err := scenario.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	var done harness.Done
	var out bytes.Buffer
	synctest.Test(t, func(*testing.T) {
		done, err = harness.Run(harness.Options{
			Seed: seed, Scenario: s, Duration: 20 * time.Second, Out: &out, Timebase: simcore.ProcessTime{},
			EventsMax: 50_000_000, ReadsMax: 100_000_000, Abort: func(reason string) { panic(reason) },
			Goroutines: inBubble, Faults: append([]string{"none"}, faults...),
		})
	})
	if err != nil {
		t.Error(err)
	}
	return done.Marks
}
