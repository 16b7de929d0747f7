package bootstrap

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// The first node does not need a node ID: the default is 1. A second node without an ID would be
// node 1 too. If the first node is down, the second would replace it with empty log directories,
// and the first node's data would be considered lost.

// CheckDefaultID rejects a node without a configured ID if the cluster knows the default ID with
// other log directories. The caller must then restore the directories to their previous state, so
// that the node can start with an explicit ID.
func CheckDefaultID(set *config.Broker, id identity.Identity, dirs []*logdir.Dir, img *metaimage.Image) error {
	if _, given := set.Static.Get("node.id"); given || Alone(set) {
		return nil
	}
	if slices.ContainsFunc(dirs, func(d *logdir.Dir) bool { return len(d.Recovered()) > 0 }) {
		return nil // the original node is returning after another node used its ID
	}
	me := img.Broker(set.NodeID)
	if me == nil || slices.ContainsFunc(id.Directories, func(d identity.Directory) bool {
		return d.Offline == nil && slices.Contains(me.LogDirs, d.ID)
	}) {
		return nil
	}
	return fmt.Errorf("--node-id (node.id) is not set, and the cluster already has a node %d with other log directories: "+
		"start this node with --node-id %d, which is free; if this is node %d and its data is permanently lost, start it with --node-id %d",
		set.NodeID, freeID(img), set.NodeID, set.NodeID)
}

// freeID returns the lowest ID that no broker or controller uses.
func freeID(img *metaimage.Image) int32 {
	id := int32(1)
	for img.Broker(id) != nil || img.Controller(id) != nil {
		id++
	}
	return id
}
