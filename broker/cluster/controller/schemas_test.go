package controller

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

func TestSchemaValidationWaitsForFinalization(t *testing.T) {
	const enabled = schemaapi.ValueProperty + "=true"
	for below, want := range []kafka.ErrorCode{kafka.ErrNone, kafka.ErrInvalidConfig} {
		f := newFixtureAt(t, metaimage.LevelSchemaValidation-metaimage.Level(below), ordersTopic(healthyPartition())...)
		f.create(want, requestedTopic("new", 1, 1, enabled))
		f.alter(want, ordersResource, enabled)
	}
}
