package config

import (
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/zones"
)

func TestDefaultPathWarnsOutsideTheControllers(t *testing.T) {
	for voters, want := range map[string]bool{"1@localhost:9093": false, "2@localhost:9093": true} {
		_, report, err := Load([]Property{
			{Name: "node.id", Value: "1"},
			{Name: "controller.quorum.voters", Value: voters},
			{Name: zones.PathProperty, Value: zones.PathStore},
		})
		if err != nil {
			t.Fatal(err)
		}
		warned := slices.ContainsFunc(report.Warnings, func(text string) bool { return strings.Contains(text, zones.PathProperty) })
		if warned != want {
			t.Errorf("with the voters %s, the warnings are %q", voters, report.Warnings)
		}
	}
}
