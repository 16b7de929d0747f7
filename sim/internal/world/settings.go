package world

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// Settings holds the configuration of a process, except for its identity, listeners and
// directories.
type Settings struct {
	// Shards is the number of shards, unless the properties set it.
	Shards     int
	Properties []config.Property
	// Tuning holds the settings that have no property.
	Tuning tune.Params
}

// InForce returns the properties and the tuning with which the latest process has started.
func (n *Node) InForce() (config.Map, tune.Params) {
	p := n.process()
	return p.static, p.tuning
}
