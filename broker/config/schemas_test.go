package config

import (
	"testing"

	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

func TestCountPayloadChecksPayloads(t *testing.T) {
	policy := ResolveSchemaPolicy(Layers{Topic: Map{schemaapi.ValueProperty: "true", schemaapi.ModeProperty: schemaapi.CountPayload}})
	if !policy.Payload {
		t.Errorf("got %+v", policy)
	}
}

func TestOnlyTheDefaultSchemaContext(t *testing.T) {
	for value, valid := range map[string]bool{"default": true, ".staging": false} {
		_, err := Lookup(ScopeTopic, schemaapi.ContextProperty).Parse(value)
		if (err == nil) != valid {
			t.Errorf("%s: %v", value, err)
		}
	}
}
