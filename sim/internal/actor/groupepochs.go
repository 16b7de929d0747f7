package actor

import (
	"slices"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
)

// groupsTopic is the topic in which coordinators store groups and offsets.
const groupsTopic = "__consumer_offsets"

// coordinatorKey identifies a node as the leader of one partition of that topic, and thus as the
// coordinator of its groups.
type coordinatorKey struct{ node, partition int32 }

// Coordinates records that a node considers itself the coordinator for a partition of
// __consumer_offsets in the given leader epoch.
func (r *Recorder) Coordinates(node, partition, epoch int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.coordinatorEpochs[coordinatorKey{node, partition}] = epoch
}

// coordinatorEpoch returns the latest epoch in which the node was the coordinator, or Unknown if
// none was recorded.
func (r *Recorder) coordinatorEpoch(o coordinatorKey) int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if epoch, held := r.coordinatorEpochs[o]; held {
		return epoch
	}
	return history.Unknown
}

// newestCoordinator returns the latest epoch in which any node was the coordinator for a partition.
func (r *Recorder) newestCoordinator(partition int32) int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	newest := int32(history.Unknown)
	for o, epoch := range r.coordinatorEpochs { //det:ok the maximum does not depend on the order
		if o.partition == partition {
			newest = max(newest, epoch)
		}
	}
	return newest
}

// logOf returns the partition that stores a group. It uses Java's string hash.
func logOf(group string, partitions int32) int32 {
	var hash int32
	for _, unit := range utf16.Encode([]rune(group)) {
		hash = 31*hash + int32(unit)
	}
	return max(hash, -hash, 0) % partitions // the minimum int32 is its own negation and counts as 0
}

// learnLogs fetches the number of partitions of the offsets topic, which never changes.
func (c *Client) learnLogs(l *Link) {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(groupsTopic)}}}
	c.SetVersion(req, AnyVersion)
	if resp, ok := c.Unrecorded(l, req).(*kmsg.MetadataResponse); ok && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == 0 {
		c.GroupLogs = int32(len(resp.Topics[0].Partitions))
		c.Env.Recorder.groupLogs.Store(c.GroupLogs)
	}
}

// GroupsIn returns the sorted names of the known groups that a partition of __consumer_offsets may store.
func (r *Recorder) GroupsIn(partition int32) []string {
	logs := r.groupLogs.Load()
	return slices.DeleteFunc(r.Groups(), func(name string) bool { return logs > 0 && logOf(name, logs) != partition })
}

// EpochOf returns the epoch in which a node coordinates a group, or Unknown.
func (c *Client) EpochOf(node int32, group string) int32 {
	if c.GroupLogs == 0 {
		return history.Unknown
	}
	return c.Env.Recorder.coordinatorEpoch(coordinatorKey{node, logOf(group, c.GroupLogs)})
}

// NoteCoordinator records the epoch of the coordinator that handled an operation, if that epoch did
// not change during the operation. It also records whether another coordinator had taken over.
func (c *Client) NoteCoordinator(op *history.Op) {
	o := op.Offset
	if now := c.EpochOf(op.Node, o.Group); now != o.CoordinatorEpoch {
		o.CoordinatorEpoch = history.Unknown
	}
	o.Replaced = o.CoordinatorEpoch != history.Unknown && c.Env.Recorder.newestCoordinator(logOf(o.Group, c.GroupLogs)) > o.CoordinatorEpoch
}
