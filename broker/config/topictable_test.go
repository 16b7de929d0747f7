package config

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/internal/protocol/topictable"
)

// Apache Kafka would reject a description that a tool has copied.
func TestUnsetTablePropertiesAreDescribedOnlyByName(t *testing.T) {
	described := func(names ...string) (found []string) {
		for _, d := range DescribeTopic(Layers{Topic: Map{topictable.EnableProperty: "true"}}, names) {
			if topictable.IsProperty(d.Name) {
				found = append(found, d.Name+"="+d.Value)
			}
		}
		return found
	}
	got := append(described(), described(topictable.ModeProperty)...)
	if !slices.Equal(got, []string{"moldau.table.enable=true", "moldau.table.mode=auto"}) {
		t.Errorf("got %v", got)
	}
}
