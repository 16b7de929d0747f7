package transactions_test

import (
	"testing"

	"github.com/moldau/moldau/sim/internal/explore"
	"github.com/moldau/moldau/sim/internal/explore/transactions"
)

// TestSmallWorlds searches the small worlds completely. No transaction may be partially committed,
// lost or open indefinitely.
func TestSmallWorlds(t *testing.T) {
	for _, w := range transactions.Small() {
		r := transactions.Explore(w, explore.Options{})
		t.Logf("%s: %d states, depth %d", w.Name, r.States, r.Depth)
		if r.Wrong != "" || !r.Complete || r.States < 100 {
			t.Errorf("%s: %q after %d states, complete %t\n%s", w.Name, r.Wrong, r.States, r.Complete, r.Trace)
		}
	}
}
