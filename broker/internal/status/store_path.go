package status

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/api"
	"github.com/moldau/moldau/broker/internal/relay"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/observe"
)

// StorePath returns the metrics of replication between racks, or nil if the broker has no rack.
func StorePath(service *relay.Service, traffic *api.Stats, image func() *metaimage.Image) *observe.StorePath {
	if service == nil {
		return nil
	}
	stats := service.Stats()
	s := &observe.StorePath{Active: service.Active(), PendingBytes: stats.PendingBytes, Failures: stats.Failures}
	for _, r := range stats.Requests {
		s.Requests = append(s.Requests, observe.StoreRequests{Operation: r.Operation, Requests: r.Requests, Errors: r.Errors})
	}
	for _, o := range stats.Outages {
		s.Fallbacks = append(s.Fallbacks, observe.Fallback{Leader: o.Leader, Seconds: o.Lasted.Seconds()})
	}
	// A closed connection can overlap with its successor, and a scrape must not repeat a series.
	slices.SortStableFunc(s.Fallbacks, func(a, b observe.Fallback) int { return cmp.Compare(a.Leader, b.Leader) })
	s.Fallbacks = slices.CompactFunc(s.Fallbacks, func(a, b observe.Fallback) bool { return a.Leader == b.Leader })
	traffic.Topics(image, func(name string, t *api.TopicStats) {
		topic := observe.CrossRackTopic{Name: name, NetworkBytes: t.CrossRackNetworkBytes.Load(), StoreBytes: t.CrossRackStoreBytes.Load()}
		if topic.NetworkBytes > 0 || topic.StoreBytes > 0 {
			s.Topics = append(s.Topics, topic)
		}
	})
	slices.SortFunc(s.Topics, func(a, b observe.CrossRackTopic) int { return cmp.Compare(a.Name, b.Name) })
	return s
}
