package streams

import (
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/sticky"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
	"github.com/moldau/moldau/internal/base/invariant"
)

// batchBytesPerTask is the room that a batch needs for each task if one member has all tasks.
const batchBytesPerTask = 20

// topicState is the result of comparing a topology with the topics that exist.
type topicState struct {
	*topology.Configured       // nil until the first comparison, and if err is set
	err                  error // the topology can never run
	hash                 int64
	checkedAt            uint64 // the value of Type.topicChanges
}

// currentTopics returns the state of the topology's topics. It reuses the group's state if no topic
// of the topology has changed.
func (g *group) currentTopics(t *topology.Topology) topicState {
	s := g.topics
	if s.Configured != nil && s.checkedAt == g.topicChanges {
		return s
	}
	s.checkedAt = g.topicChanges
	if hash := g.hashes.Of(g.Cluster, topology.Topics(t.Subtopologies)); s.Configured == nil || hash != s.hash {
		s.hash = hash
		s.Configured, s.err = topology.Configure(t, g.Cluster.Partitions, min(topology.TasksMax, g.BatchBytes()/batchBytesPerTask))
	}
	return s
}

// adoptTopics updates the group's metadata from the topics and the group's configuration. It returns
// the reason for a new group epoch, or "".
func (g *group) adoptTopics(s topicState) (reason string) {
	g.topics = s
	cfg := g.settings()
	configs := []keyValue{{"num.standby.replicas", strconv.Itoa(cfg.StandbyReplicas)}}
	if len(cfg.RackAwareTags) > 0 {
		configs = append(configs, keyValue{"rack.aware.assignment.tags", strings.Join(cfg.RackAwareTags, ",")})
	}
	if !slices.Equal(configs, g.assignorConfigs) {
		g.assignorConfigs, reason = configs, "the group's configuration changed"
	}
	validated := int32(noEpoch)
	if s.Ready() {
		validated = g.topology.Epoch
	}
	if s.hash != g.topicsHash || validated != g.validatedEpoch {
		g.topicsHash, g.validatedEpoch, reason = s.hash, validated, "the topics changed"
	}
	return reason
}

// updateTarget computes a new target assignment if the group needs one. If the computation must wait,
// updateTarget returns the name of the setting that delays it.
func (g *group) updateTarget() (delayed string) {
	switch {
	case g.initialDelay.Armed():
		return "initial rebalance delay"
	case g.target.Epoch >= g.epoch:
		return ""
	case !g.target.Due(g.Step, g.epoch, g.settings().AssignmentInterval):
		return "assignment interval"
	}
	g.target.Install(g.Step, targetFormat(), g.id, g.epoch, g.assign())
	return ""
}

func (g *group) endInitialDelay() {
	if len(g.members) > 0 {
		g.updateTarget()
	}
}

// assign returns the tasks of each member. The members of a group that is not ready get no tasks.
func (g *group) assign() map[string]task.Assignment {
	var subtopologies []sticky.Subtopology
	if g.topics.Ready() {
		for _, s := range g.topology.Subtopologies {
			subtopologies = append(subtopologies, sticky.Subtopology{ID: s.SubtopologyID, Tasks: g.topics.Tasks[s.SubtopologyID], Stateful: len(s.StateChangelogTopics) > 0})
		}
	}
	ids := modern.SortedKeys(g.members)
	members := make([]sticky.Member, len(ids))
	for i, id := range ids {
		m := g.members[id]
		members[i] = sticky.Member{Process: m.process, Tags: map[string]string{}, Previous: g.target.Members[id], Stored: g.storedState(m), ReportsProgress: m.progress.reported}
		for _, tag := range m.tags {
			members[i].Tags[tag.key] = tag.value
		}
	}
	if invariant.Enabled {
		g.auditAssignorInput(members, subtopologies)
	}
	cfg := g.settings()
	next := make(map[string]task.Assignment, len(ids))
	for i, a := range sticky.Assign(members, subtopologies, sticky.Config{Standbys: cfg.StandbyReplicas, Warmups: cfg.WarmupReplicas, RackTags: cfg.RackAwareTags}) {
		next[ids[i]] = a
	}
	return next
}
