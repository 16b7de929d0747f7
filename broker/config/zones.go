package config

import "github.com/moldau/moldau/internal/protocol/zones"

// zoneEntries returns the properties that reduce the traffic between racks.
func zoneEntries() []Entry {
	return []Entry{
		{Name: zones.LeaderRacksProperty, Type: List, Scope: ScopeTopic, Default: value(""), Dynamic: Cluster, Importance: Medium,
			Doc: "The racks in which the topic's leaders should be, in any order. If no replica in those racks can lead, another replica does. It requires cluster level 4."},
	}
}

// unsetZoneEntry reports whether e is a topic property of package zones that the topic does not have. Such a
// property is described only by name, because tools copy whole descriptions to other clusters.
func (l *Layers) unsetZoneEntry(e *Entry) bool {
	return e.Scope == ScopeTopic && zones.IsProperty(e.Name) && len(l.synonyms(e)) == 0
}
