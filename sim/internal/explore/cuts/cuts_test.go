package cuts_test

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/explore/cuts"
)

// TestModels searches each model completely, and requires a counterexample for each of its bugs.
func TestModels(t *testing.T) {
	for _, m := range []struct {
		name    string
		explore func(cuts.Bug) cuts.Result
		bugs    []cuts.Bug
	}{
		{"hold", cuts.Hold, []cuts.Bug{
			cuts.NoHold, cuts.HoldOnlyWatermark, cuts.CountExpiredHold, cuts.IgnoreElections,
			cuts.MetadataBeforeHold, cuts.MetadataAfterRelease, cuts.ReadAnyEpoch,
		}},
		{"compaction", cuts.Compaction, []cuts.Bug{cuts.ContinueCleanedLog, cuts.IgnoreCleaning}},
		{"deletion", cuts.Deletion, []cuts.Bug{cuts.CommitUnfenced, cuts.DeletePending, cuts.DeleteByNewestCut}},
	} {
		t.Run(m.name, func(t *testing.T) {
			r := m.explore("")
			t.Logf("%d states, %d with a completed cut", r.States, r.Completed)
			if r.Wrong != "" || r.Completed == 0 {
				t.Errorf("%d completed cuts; %q after: %s", r.Completed, r.Wrong, strings.Join(r.Trace, "; "))
			}
			for _, bug := range m.bugs {
				r := m.explore(bug)
				t.Logf("%s: %s, after: %s", bug, r.Wrong, strings.Join(r.Trace, "; "))
				if r.Wrong == "" {
					t.Errorf("no violation in %d states although %s", r.States, bug)
				}
			}
		})
	}
}
