package api

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
)

// preferredReplica returns a broker in the consumer's rack that the consumer should fetch from
// instead of this leader, if there is one (KIP-392). The replica's state machine decides whether
// that broker has the consumer's offset. If the rack has several replicas, partitions are spread
// across them.
func (h *Handler) preferredReplica(img *metaimage.Image, p *fetchPartition, r *fetchRequest, listener string) (int32, bool) {
	if !h.isRackAware(r) || p.topic == nil {
		return -1, false
	}
	part := img.Partition(kafka.TopicPartition{Topic: p.topic.ID, Partition: p.index})
	if part == nil || part.Leader != h.cfg.NodeID {
		return -1, false
	}
	var near []int32
	for _, id := range part.ISR {
		b := img.Broker(id)
		if !b.Available() || b.Rack == nil || *b.Rack != string(r.rack) {
			continue
		}
		if _, reached := b.EndPoint(listener); !reached {
			continue
		}
		if id == part.Leader {
			return -1, false
		}
		near = append(near, id)
	}
	if len(near) == 0 {
		return -1, false
	}
	return near[int(uint32(p.index))%len(near)], true
}

// isRackAware reports whether leaders may send the consumer to a follower.
func (h *Handler) isRackAware(r *fetchRequest) bool {
	return h.cfg.Settings.ReplicaSelector == config.RackAwareSelector && len(r.rack) > 0
}
