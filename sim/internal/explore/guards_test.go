//go:build explore

package explore

import (
	"testing"

	"github.com/moldau/moldau/internal/simhook/guard"
)

// TestGuards checks that disabling a rule violates the contract, for the rules that need only a
// short search. make explore GUARDS=1 checks the others.
func TestGuards(t *testing.T) {
	seen := map[guard.Rule]bool{}
	for _, g := range Guards() {
		seen[g.Rule] = true
		if g.Idle != "" || g.Deep {
			continue
		}
		t.Run(g.Rule.String(), func(t *testing.T) {
			o := Options{StatesMax: 400_000}
			if g.Heal {
				o.Heal = HealAll
			}
			r := Explore(g.World, o)
			if r.Wrong == "" {
				t.Fatalf("nothing in %d states, depth %d, complete %t", r.States, r.Depth, r.Complete)
			}
			t.Logf("%s, after %d steps", r.Wrong, len(r.Steps))
			if g.Heal {
				o.Heal = HealCalm
				if r := Explore(g.World, o); r.Wrong == "" {
					t.Errorf("nothing in %d states of which only the calm ones are healed", r.States)
				}
			}
		})
	}
	for r := range guard.Rules {
		if !seen[r] {
			t.Errorf("%s has no world", r)
		}
	}
}
