package health

import (
	"slices"
	"testing"
)

func TestUpgradeIsNoDifferingSetting(t *testing.T) {
	for _, c := range []struct {
		values [3]string
		want   []string
	}{
		{[3]string{"1", "2", "2"}, []string{"releases-differ"}},
		{[3]string{"1", "2", "3"}, []string{"releases-differ", "settings-differ"}},
	} {
		facts := threeNodes()
		for i, version := range []string{"0.5.0", "0.6.0", "0.6.0"} {
			facts.Brokers[i].Report.Version = version
			facts.Brokers[i].Configs = map[string]string{"num.partitions": c.values[i]}
		}
		var got []string
		for _, f := range Evaluate(facts, true).Findings {
			if f.Check == "releases-differ" || f.Check == "settings-differ" {
				got = append(got, f.Check)
			}
		}
		if slices.Sort(got); !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.values, got, c.want)
		}
	}
}
