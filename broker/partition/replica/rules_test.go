//go:build explore

package replica

import (
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/simhook/guard"
)

// quietTB is a testing.TB that only records that it failed.
type quietTB struct{ testing.TB }

type failure struct{}

func (quietTB) Helper()               {}
func (quietTB) Log(...any)            {}
func (quietTB) Logf(string, ...any)   {}
func (quietTB) Fatal(...any)          { panic(failure{}) }
func (quietTB) Fatalf(string, ...any) { panic(failure{}) }
func (quietTB) Errorf(string, ...any) { panic(failure{}) }

// scriptsNotice reports whether a script fails or violates an invariant with the rule disabled.
func scriptsNotice(t *testing.T, r guard.Rule) (noticed bool) {
	paths, err := filepath.Glob("testdata/replica/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		func() {
			defer func() { noticed = recover() != nil || noticed }()
			runScript(quietTB{t}, path, guard.Of(r))
		}()
	}
	return noticed
}

// TestEachRuleHasAScript checks that disabling any rule of the state machine makes at least one
// script fail.
func TestEachRuleHasAScript(t *testing.T) {
	for r := guard.L2Diverging; r <= guard.F2Epochs; r++ {
		if !scriptsNotice(t, r) {
			t.Errorf("no script fails without rule %s", r)
		}
	}
	for _, r := range []guard.Rule{guard.L1Broker, guard.F3Sync, guard.F5Diverging} {
		if !scriptsNotice(t, r) {
			t.Errorf("no script fails without rule %s", r)
		}
	}
	if scriptsNotice(t, guard.C2Bump) {
		t.Error("the scripts fail with all rules of the machine in force")
	}
}

// TestClusterNeedsItsRules checks that random cluster runs detect the absence of many of the rules.
func TestClusterNeedsItsRules(t *testing.T) {
	const seeds = 20_000
rules:
	for _, r := range []guard.Rule{
		guard.L3Own, guard.L3MinISR, guard.L3Pending, guard.L3Removal, guard.L4Position, guard.L4Report, guard.L4Durable,
		guard.L5HighWatermark, guard.L5LogStart, guard.L7MinISR, guard.F1Diverge,
	} {
		for seed := range uint64(seeds) {
			if err := runSeed(seed, guard.Of(r), false); err != nil {
				t.Logf("%s: seed %d: %v", r, seed, err)
				continue rules
			}
		}
		t.Errorf("%s: nothing was broken in %d runs without it", r, seeds)
	}
}
