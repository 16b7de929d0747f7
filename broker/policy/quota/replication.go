package quota

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// Side is the leader or the follower side of replication.
type Side string

// The sides. Their values are the prefixes of the property names.
const (
	Leader   Side = "leader"
	Follower Side = "follower"
)

// Replication is the replication throttle (KIP-73) of one side on one broker, according to one
// metadata image.
type Replication struct {
	img *metaimage.Image
	// Rate is the limit in bytes per second, or 0 for none.
	Rate   float64
	topics map[kafka.UUID]partitions
}

// partitions holds the throttled partitions of a topic.
type partitions struct {
	all  bool
	some []int32
}

// ReplicationOf returns the throttle of a broker with the given rate, with the throttled replicas
// from img.
func ReplicationOf(img *metaimage.Image, broker int32, side Side, rate int64) *Replication {
	r := &Replication{img: img, topics: map[kafka.UUID]partitions{}}
	if rate == math.MaxInt64 {
		return r
	}
	r.Rate = float64(max(rate, 1))
	for key, value := range img.Configs() {
		if key.Type != metaimage.ResourceTopic || key.Key != string(side)+".replication.throttled.replicas" {
			continue
		}
		if topic := img.TopicByName(key.Name); topic != nil {
			r.topics[topic.ID] = partitionsOf(value.Value, broker)
		}
	}
	return r
}

// RateSetting returns the name of the side's rate property.
func (s Side) RateSetting() string { return string(s) + ".replication.throttled.rate" }

// partitionsOf parses a list of partition:broker pairs, or *.
func partitionsOf(list string, broker int32) (p partitions) {
	for part := range strings.SplitSeq(list, ",") {
		part = strings.TrimSpace(part)
		var partition, of int32
		if n, _ := fmt.Sscanf(part, "%d:%d", &partition, &of); n == 2 && of == broker {
			p.some = append(p.some, partition)
		}
		p.all = p.all || part == "*"
	}
	return p
}

// Is reports whether r is current for img.
func (r *Replication) Is(img *metaimage.Image) bool { return r != nil && r.img.SameConfigs(img) }

// Holds reports whether a partition is throttled for a follower. An in-sync follower is never
// throttled, because producers would wait for it.
func (r *Replication) Holds(img *metaimage.Image, id kafka.TopicPartition, follower int32) bool {
	if r.Rate == 0 {
		return false
	}
	of, ok := r.topics[id.Topic]
	if !ok || !of.all && !slices.Contains(of.some, id.Partition) {
		return false
	}
	p := img.Partition(id)
	return p != nil && !p.InISR(follower)
}
