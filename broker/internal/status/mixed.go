package status

import (
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Mixed returns the report of a broker in an Apache Kafka cluster.
func Mixed(manager *shard.Manager) *healthapi.Mixed {
	img := manager.Image()
	report := &healthapi.Mixed{Brokers: img.NumBrokers()}
	for id, b := range img.Brokers() {
		if mixed.IsKafka(b) {
			report.KafkaBrokers = append(report.KafkaBrokers, id)
		}
	}
	recovering := slices.DeleteFunc(manager.Handles(), func(h *shard.Handle) bool {
		p := img.Partition(h.ID)
		return p == nil || p.Recovery != metaimage.Recovering
	})
	for h, status := range shard.Statuses(recovering) {
		if status.Held {
			report.Held = append(report.Held, h.Topic)
		}
	}
	slices.Sort(report.Held)
	report.Held = slices.Compact(report.Held)
	return report
}
