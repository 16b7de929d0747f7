package config

import (
	"iter"
	"maps"
)

// Source is one layer of properties, looked up by name. The metadata image implements it for each
// resource. Map implements it for static properties and tests. A Source must not change while it is
// being read.
type Source interface {
	Get(name string) (text string, ok bool)
}

// enumerable is a Source that can list its property names.
type enumerable interface {
	Names() iter.Seq[string]
}

// Map is a Source backed by a map.
type Map map[string]string

// Get implements Source; a nil Map is empty.
func (m Map) Get(name string) (string, bool) {
	text, ok := m[name]
	return text, ok
}

// Names returns the property names in unspecified order.
func (m Map) Names() iter.Seq[string] { return maps.Keys(m) }

// Layers holds every source that can set a property, in order of precedence. A nil layer is empty.
type Layers struct {
	Topic         Source // topic overrides (topic properties only)
	Derived       Source // written by the controller and shown as defaults; the dynamic layers override those that are not Fixed
	Broker        Source // dynamic configuration of this broker
	DefaultBroker Source // dynamic cluster-wide defaults (the entity with an empty name)
	Static        Source // the node's properties
	Group         Source // group overrides (group properties only); takes precedence like Topic
	Brokers       int    // the number of registered brokers, on which some described defaults depend
}

// Origin is the source of an effective value. The numbers match ConfigSource in the protocol.
type Origin int8

const (
	OriginTopic         Origin = 1
	OriginBroker        Origin = 2
	OriginDefaultBroker Origin = 3
	OriginStatic        Origin = 4
	OriginDefault       Origin = 5
	OriginClientMetrics Origin = 7
	OriginGroup         Origin = 8
)

func get(s Source, name string) (string, bool) {
	if s == nil {
		return "", false
	}
	return s.Get(name)
}
