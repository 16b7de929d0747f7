package status

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/request/api"
	"github.com/moldau/moldau/clock"
)

// StorePath returns the metrics of replication between racks, or nil if the broker has no rack.
func StorePath(service *relay.Service, traffic *api.Stats, image func() *metaimage.Image, small *SmallBatches, now clock.Mono) *observe.StorePath {
	if service == nil {
		return nil
	}
	stats := service.Stats()
	s := &observe.StorePath{Active: service.Active(), PendingBytes: stats.PendingBytes, Failures: stats.Failures}
	s.DeletionsFail = stats.DeletionsFail
	for _, r := range stats.Requests {
		s.Requests = append(s.Requests, observe.StoreRequests{
			Operation: r.Operation, Requests: r.Requests, Errors: r.Errors, Bytes: r.Bytes,
		})
	}
	for _, o := range stats.Outages {
		s.Fallbacks = append(s.Fallbacks, observe.Fallback{Leader: o.Leader, Seconds: o.Lasted.Seconds()})
	}
	// A closed connection can overlap with its successor, and a scrape must not repeat a series.
	slices.SortStableFunc(s.Fallbacks, func(a, b observe.Fallback) int { return cmp.Compare(a.Leader, b.Leader) })
	s.Fallbacks = slices.CompactFunc(s.Fallbacks, func(a, b observe.Fallback) bool { return a.Leader == b.Leader })
	s.Topics = crossRackTopics(traffic, image, small, now)
	return s
}

// crossRackTopics returns the topics that this broker has replicated to other racks, sorted by name.
func crossRackTopics(traffic *api.Stats, image func() *metaimage.Image, small *SmallBatches, now clock.Mono) (topics []observe.CrossRackTopic) {
	img := image()
	produced := map[string]batchTotals{}
	traffic.Topics(image, func(name string, t *api.TopicStats) {
		topic := observe.CrossRackTopic{Name: name, NetworkBytes: t.CrossRackNetworkBytes.Load(), StoreBytes: t.CrossRackStoreBytes.Load()}
		if topic.NetworkBytes > 0 || topic.StoreBytes > 0 {
			topics = append(topics, topic)
		}
		if relay.Selected(img, name) {
			produced[name] = batchTotals{batches: t.ProduceRequests.Load(), bytes: t.BytesIn.Load()}
		}
	})
	rates := small.rates(now, produced)
	for i := range topics {
		topics[i].SmallBatchRate = rates[topics[i].Name]
	}
	slices.SortFunc(topics, func(a, b observe.CrossRackTopic) int { return cmp.Compare(a.Name, b.Name) })
	return topics
}
