// Package leaderracks finds the replicas that the topic property moldau.leader.racks prefers as leaders.
package leaderracks

import (
	"slices"
	"strconv"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/ownership"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// Racks is a topic's preference. It is empty if the topic has none.
type Racks []string

// Of returns the preference of a topic.
func Of(img *metaimage.Image, topic string) Racks {
	v, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}, zones.LeaderRacksProperty)
	return zones.ParseRacks(v.Value)
}

// Includes reports whether a broker is in one of the racks, and is not in maintenance.
func (r Racks) Includes(img *metaimage.Image, broker int32) bool {
	if len(r) == 0 {
		return false
	}
	b := img.Broker(broker)
	if b == nil || b.Rack == nil || !slices.Contains(r, *b.Rack) {
		return false
	}
	_, inMaintenance := img.Config(metaimage.Resource{Type: metaimage.ResourceBroker, Name: strconv.Itoa(int(broker))}, ownership.MaintenanceProperty)
	return !inMaintenance
}

// Preferred returns the replica that leads while all replicas are healthy.
func (r Racks) Preferred(img *metaimage.Image, replicas []int32) int32 {
	for _, b := range replicas {
		if r.Includes(img, b) {
			return b
		}
	}
	return replicas[0]
}
