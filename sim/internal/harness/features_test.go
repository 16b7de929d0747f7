package harness

import (
	"slices"
	"testing"
)

func TestFeatureCountsOnlyWithItsEvidence(t *testing.T) {
	c := &FeatureSet{Chosen: []string{"backup", "moves", "settings"}}
	c.ProvenBy("backup", "backup-completed")
	c.ProvenBy("moves", "move-completed")
	c.observe("move-completed topic=t")
	c.observe("waiting for backup-completed")
	if got, want := c.effective(Effects{}), []string{"moves", "settings"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
