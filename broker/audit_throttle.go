package broker

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/base/invariant"
)

// auditRate checks a rate against KIP-73. A throttle applies exactly if the topic lists this broker's
// replica, the broker has a rate, and the follower is not in sync. Only the simulator runs the audit.
func (t *throttle) auditRate(img *metaimage.Image, id kafka.TopicPartition, follower int32, rate *float64) {
	want := 0.0
	if p := img.Partition(id); p != nil && !p.InISR(follower) {
		list, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: img.Topic(id.Topic).Name}, string(t.side)+".replication.throttled.replicas")
		listed := list.Value == "*" || slices.Contains(strings.Split(list.Value, ","), fmt.Sprintf("%d:%d", id.Partition, t.b.cfg.Settings.NodeID))
		if limit := config.ResolveThrottle(t.b.layers(img, ""), t.side.RateSetting()); listed && limit < math.MaxInt64 {
			want = float64(max(limit, 1))
		}
	}
	invariant.Expect(*rate == want, "throttle: a replica has a wrong rate")
}
