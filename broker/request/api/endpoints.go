package api

import (
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// endpoint is a broker's address on one listener.
type endpoint struct {
	node int32
	host string
	port int32
	rack string
}

// endpointOf returns a broker's address on the named listener.
func endpointOf(b *metaimage.Broker, listener string) (endpoint, bool) {
	e, ok := b.EndPoint(listener)
	if !ok {
		return endpoint{}, false
	}
	out := endpoint{node: b.BrokerID, host: e.Host, port: int32(e.Port)}
	if b.Rack != nil {
		out.rack = *b.Rack
	}
	return out, true
}

// leaderEndpoints returns the addresses of the partitions' leaders on the client's listener,
// without duplicates.
func (h *Handler) leaderEndpoints(parts []*metaimage.Partition, listener string) []endpoint {
	var out []endpoint
	for _, p := range parts {
		if slices.ContainsFunc(out, func(e endpoint) bool { return e.node == p.Leader }) {
			continue
		}
		if b := h.newestImage().Broker(p.Leader); b != nil {
			if e, ok := endpointOf(b, listener); ok {
				out = append(out, e)
			}
		}
	}
	return out
}
