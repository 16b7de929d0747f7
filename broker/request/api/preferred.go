package api

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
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

// hintLeaders names the leader as the preferred read replica if this follower rejects a rack-aware consumer that
// sends no leader epoch. After a plain NOT_LEADER_OR_FOLLOWER, librdkafka before 2.1 stays with its follower for
// five minutes. It obeys the hint, but then ignores the error. Only every second rejection therefore has the hint,
// so that a consumer that takes this follower for the leader still refreshes its metadata.
func (c *fetchCall) hintLeaders() {
	if !c.h.isRackAware(&c.req) {
		return
	}
	rejected := false
	for i := range c.parts {
		p := &c.parts[i]
		if p.code != kafka.ErrNotLeaderOrFollower || p.epoch != replica.NoEpoch || p.leader == nil {
			continue
		}
		if p.leader.Leader == metaimage.NoLeader || p.leader.Leader == c.h.cfg.NodeID {
			continue
		}
		rejected = true
		p.redirected = !c.hinted
		p.preferred = p.leader.Leader
	}
	if rejected {
		c.hinted = !c.hinted
	}
}
