package controller

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// TestGroupConfigs checks that a group's configs are validated individually, and together with the
// configs that it already has.
func TestGroupConfigs(t *testing.T) {
	f, group := newFixture(t), metaimage.Resource{Type: metaimage.ResourceGroup, Name: "billing"}
	const timeout = "consumer.session.timeout.ms=50000"
	f.alter(kafka.ErrInvalidRequest, metaimage.Resource{Type: metaimage.ResourceGroup}, timeout)
	f.alter(kafka.ErrInvalidConfig, group, timeout, "retention.ms=1")
	f.alter(kafka.ErrNone, group, timeout)
	f.checkConfigs(group, timeout)
	f.alter(kafka.ErrInvalidConfig, group, "consumer.heartbeat.interval.ms=50000")
	f.alter(kafka.ErrNone, group, "consumer.heartbeat.interval.ms=50000", "-consumer.session.timeout.ms")
	f.checkConfigs(group, "consumer.heartbeat.interval.ms=50000")
}
