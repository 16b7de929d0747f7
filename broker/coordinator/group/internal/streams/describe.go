package streams

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/kafka"
)

// describe handles StreamsGroupDescribe (key 89). Version 1 adds the topology description
// (KIP-1331) and the name of the assignor.
func (t *Type) describe(r *kmsg.StreamsGroupDescribeRequest) kmsg.Response {
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	for _, id := range r.Groups {
		g, rejected := t.find(id, "Group %s not found.")
		if id == "" {
			rejected = &rejection{code: kafka.ErrInvalidGroupID}
		}
		if rejected != nil {
			resp.Groups = append(resp.Groups, rejected.described(id))
			continue
		}
		out := kmsg.NewStreamsGroupDescribeResponseGroup()
		out.Group, out.State, out.Epoch, out.AssignmentEpoch = id, g.state(), g.epoch, g.target.Epoch
		out.AssignorName, out.Topology = new(g.settings().Assignors[0]), g.describeTopology()
		for _, id := range modern.SortedKeys(g.members) {
			out.Members = append(out.Members, g.describeMember(g.members[id]))
		}
		if r.IncludeTopologyDescription {
			out.TopologyDescription, out.TopologyDescriptionStatus = g.storedDescription()
		}
		resp.Groups = append(resp.Groups, out)
	}
	return resp
}

// describeTopology returns the topology. The internal topics of a ready group have their actual
// partition counts.
func (g *group) describeTopology() *kmsg.StreamsGroupDescribeResponseGroupTopology {
	if g.topology == nil {
		return nil
	}
	var counts map[string]int32
	if g.topics.Configured != nil && g.topics.Ready() {
		counts = g.topics.Partitions
	}
	internal := func(topics []kmsg.TopicInfo) []kmsg.TopicInfo {
		topics = slices.Clone(topics)
		for i := range topics {
			topics[i].NumPartitions = cmp.Or(counts[topics[i].Topic], topics[i].NumPartitions)
		}
		slices.SortFunc(topics, func(a, b kmsg.TopicInfo) int { return strings.Compare(a.Topic, b.Topic) })
		return topics
	}
	out := &kmsg.StreamsGroupDescribeResponseGroupTopology{Epoch: g.topology.Epoch, Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{}}
	for _, s := range g.topology.Subtopologies {
		out.Subtopologies = append(out.Subtopologies, kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID: s.SubtopologyID, SourceTopics: slices.Sorted(slices.Values(s.SourceTopics)), RepartitionSinkTopics: slices.Sorted(slices.Values(s.RepartitionSinkTopics)),
			StateChangelogTopics: internal(s.StateChangelogTopics), RepartitionSourceTopics: internal(s.RepartitionSourceTopics),
		})
	}
	return out
}

func (g *group) describeMember(m *member) kmsg.StreamsGroupDescribeResponseGroupMember {
	out := kmsg.StreamsGroupDescribeResponseGroupMember{
		MemberID: m.id, MemberEpoch: m.epoch, InstanceID: m.instanceID, RackID: m.rack, ClientID: m.clientID, ClientHost: m.clientHost,
		TopologyEpoch: m.topologyEpoch, ProcessID: m.process, TaskOffsets: m.progress.offsets, TaskEndOffsets: m.progress.ends,
		Assignment: describeTasks(m.assigned), TargetAssignment: describeTasks(g.target.Members[m.id]),
	}
	if m.endpoint != nil {
		out.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: m.endpoint.host, Port: m.endpoint.port}
	}
	for _, tag := range m.tags {
		out.ClientTags = append(out.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: tag.key, Value: tag.value})
	}
	return out
}

func describeTasks(a task.Assignment) kmsg.StreamsAssignment {
	return kmsg.StreamsAssignment{ActiveTasks: a.Wire(task.Active), StandbyTasks: a.Wire(task.Standby), WarmupTasks: a.Wire(task.Warmup)}
}
