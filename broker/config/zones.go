package config

import "github.com/moldau/moldau/internal/protocol/zones"

const bundleStoreProperty = "moldau.replication.store.url"

// zoneEntries returns the properties that reduce the traffic between racks.
func zoneEntries() []Entry {
	paths := oneOf{zones.PathNetwork, zones.PathStore}
	return []Entry{
		{Name: zones.PathProperty, Type: String, Scope: ScopeTopic, Default: value(zones.PathNetwork), Valid: paths, Dynamic: Cluster, Importance: Medium,
			Doc: "How records reach the followers in other racks. With store, they pass through the object " +
				"store, and writes with acks=all take a few hundred milliseconds. They use the network while " +
				"the store fails. It requires moldau.store.url and broker.rack."},
		{Name: zones.PathProperty, Type: String, Scope: ScopeBroker, Default: value(zones.PathNetwork), Valid: paths, Dynamic: Cluster, Importance: Medium,
			Doc: "The moldau.replication.path of new topics, except internal topics, the topics of services, and topics whose names start with an underscore. A change does not affect existing topics. In a properties file, it takes effect only on the controllers."},
		{Name: bundleStoreProperty, Type: String, Scope: ScopeBroker, Default: value(""), Importance: Medium,
			Doc: "A separate object store for the short-lived bundles of moldau.replication.path=store, such as a " +
				"bucket without versioning or soft delete. It has the format of moldau.store.url, which it requires " +
				"and defaults to. All brokers must use the same store."},
		{Name: zones.LeaderRacksProperty, Type: List, Scope: ScopeTopic, Default: value(""), Dynamic: Cluster, Importance: Medium,
			Doc: "The racks in which the topic's leaders should be, in any order. If no replica in those racks " +
				"can lead, another replica does."},
	}
}

// unsetZoneEntry reports whether e is a topic property of package zones that the topic does not have. Such a
// property is described only by name, because tools copy whole descriptions to other clusters.
func (l *Layers) unsetZoneEntry(e *Entry) bool {
	if e.Scope != ScopeTopic || !zones.IsProperty(e.Name) {
		return false
	}
	_, inherited := get(l.Derived, e.Name)
	return !inherited && len(l.synonyms(e)) == 0
}

// DefaultsToStorePath reports whether the brokers' moldau.replication.path makes new topics use the store.
func DefaultsToStorePath(l Layers) bool {
	return zones.IsStore(l.effective(table.byBroker[zones.PathProperty]).Text)
}

// warnDefaultPath warns about the default path in the properties of a node that never creates a topic.
func (l *loader) warnDefaultPath(b *Broker) {
	if !b.IsController && DefaultsToStorePath(b.Layers()) {
		l.warn("%s%s takes effect only on the controllers: set it in their properties too, or with moldau config alter broker", l.at(zones.PathProperty), zones.PathProperty)
	}
}
