package schedule_test

import (
	"testing"

	"github.com/moldau/moldau/sim/internal/schedule"
)

// TestParse checks that the policy in a trace can be passed back as an option.
func TestParse(t *testing.T) {
	for _, p := range []schedule.Policy{{YieldOneIn: 8}, {ChangeOneIn: 10_000}} {
		if again, err := schedule.Parse(p.String()); again != p || err != nil {
			t.Errorf("%s is read as %+v, %v", p, again, err)
		}
	}
	for _, text := range []string{"", "uniform", "uniform:0", "uniform:-1", "priorities:x", "fair:8"} {
		if p, err := schedule.Parse(text); err == nil {
			t.Errorf("%q is read as %+v", text, p)
		}
	}
}
