package world

import (
	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
)

// Settings holds the configuration of a process, except for its identity, listeners and
// directories.
type Settings struct {
	// Shards is the number of shards, unless the properties set it.
	Shards     int
	Properties []config.Property
	// Tuning holds the settings that have no property.
	Tuning broker.Tuning
}

// InForce returns the properties and the tuning with which the latest process has started.
func (n *Node) InForce() (config.Map, broker.Tuning) {
	p := n.process()
	return p.static, p.tuning
}
