// Package zones names the topic properties that reduce the traffic between racks.
package zones

import "strings"

// LeaderRacksProperty is the topic property that lists the racks in which leaders should be.
const LeaderRacksProperty = "moldau.leader.racks"

// IsProperty reports whether name is a property of this package. Its value suits only one cluster.
func IsProperty(name string) bool { return name == LeaderRacksProperty }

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
