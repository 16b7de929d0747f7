package compare

import (
	"errors"
	"time"

	"github.com/moldau/moldau/bench/peer"
)

const (
	// resumeTime is how long a cluster gets after a pause. Its nodes have missed their heartbeats, and
	// elect a controller and unfence each other.
	resumeTime = 3 * time.Second
	// resumeTimeout limits the wait for all nodes after that.
	resumeTimeout = time.Minute
)

// focus pauses the clusters of all other systems, whose heartbeats would interrupt this one. A single node
// has none, and keeps running.
func (c *Config) focus(system System) error {
	nodes := c.nodes(system)
	if len(nodes.Nodes) == 1 || nodes == c.running {
		return nil
	}
	var err error
	for _, cluster := range []*peer.Cluster{c.Moldau, c.Kafka, c.Baseline} {
		if cluster == nil {
			continue
		}
		for _, node := range cluster.Nodes {
			switch {
			case cluster == nodes:
				err = errors.Join(err, node.Resume())
			case c.running == nil, cluster == c.running: // Pause would wait forever for a paused node
				err = errors.Join(err, node.Pause())
			}
		}
	}
	if c.running != nil {
		time.Sleep(resumeTime) // a node cannot report that the controller will not fence it
	}
	c.running = nodes
	return errors.Join(err, nodes.Await(resumeTimeout))
}
