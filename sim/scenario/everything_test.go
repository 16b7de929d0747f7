package scenario

import (
	"slices"
	"testing"
)

func TestFeatureCountsOnlyWithItsEvidence(t *testing.T) {
	c := &combination{chosen: []string{"backup", "moves", "settings"}, evidence: map[string]func(*run) bool{}}
	c.provenBy("backup", "backup-completed")
	c.provenBy("moves", "move-completed")
	c.observe("move-completed topic=t")
	c.observe("waiting for backup-completed")
	if got, want := c.effective(nil), []string{"moves", "settings"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
