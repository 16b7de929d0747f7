// Package zones names the topic properties that reduce the traffic between racks.
package zones

import "strings"

// LeaderRacksProperty is the topic property that lists the racks in which leaders should be.
const LeaderRacksProperty = "moldau.leader.racks"

// PathProperty is the topic property that selects how records reach followers in other racks. As a broker
// property, it is the default for new topics.
const PathProperty = "moldau.replication.path"

// The values of PathProperty.
const (
	PathNetwork = "network"
	PathStore   = "store"
)

// IsStore reports whether a value of PathProperty selects the object store.
func IsStore(value string) bool { return strings.TrimSpace(value) == PathStore }

// IsProperty reports whether name is a property of this package. Its value suits only one cluster.
func IsProperty(name string) bool { return name == LeaderRacksProperty || name == PathProperty }

// ParseRacks returns the racks in a value of LeaderRacksProperty.
func ParseRacks(value string) (racks []string) {
	for element := range strings.SplitSeq(value, ",") {
		rack := strings.TrimSpace(element)
		if rack != "" {
			racks = append(racks, rack)
		}
	}
	return racks
}
