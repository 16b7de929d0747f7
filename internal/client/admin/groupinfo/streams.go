package groupinfo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Tasks describes a member of a streams group. A task is named SUBTOPOLOGY_PARTITION, as in the logs
// of Kafka Streams.
type Tasks struct {
	Process  string   `json:"processId"`
	Endpoint string   `json:"endpoint,omitempty"` // host:port for interactive queries
	Active   []string `json:"active"`
	Standby  []string `json:"standby"`
	Warmup   []string `json:"warmup"`
}

// Subtopology lists the topics of one part of a streams group's topology. The coordinator does not know
// the output topics.
type Subtopology struct {
	ID                 string   `json:"id"`
	Sources            []string `json:"sources,omitempty"`
	RepartitionSources []string `json:"repartitionSources,omitempty"`
	RepartitionSinks   []string `json:"repartitionSinks,omitempty"`
	Changelogs         []string `json:"changelogs,omitempty"`
}

func subtopologies(t *kmsg.StreamsGroupDescribeResponseGroupTopology) (out []Subtopology) {
	if t == nil {
		return nil
	}
	names := func(topics []kmsg.TopicInfo) (list []string) {
		for _, info := range topics {
			list = append(list, info.Topic)
		}
		return list
	}
	for _, s := range t.Subtopologies {
		out = append(out, Subtopology{
			ID: s.SubtopologyID, Sources: s.SourceTopics, RepartitionSources: names(s.RepartitionSourceTopics),
			RepartitionSinks: s.RepartitionSinkTopics, Changelogs: names(s.StateChangelogTopics),
		})
	}
	return out
}

// describeStreams sends one request to each coordinator, because the client does not route
// StreamsGroupDescribe requests.
func (c Client) describeStreams(ctx context.Context, names []string) (out []*Group, failed error) {
	if c.Raw == nil {
		return nil, nil
	}
	var coordinators []int32
	groupsOf := map[int32][]string{}
	for _, found := range c.Admin.FindGroupCoordinators(ctx, names...).Sorted() {
		if found.Err != nil {
			out = append(out, &Group{Name: found.Name, Err: found.Err})
			continue
		}
		if groupsOf[found.NodeID] == nil {
			coordinators = append(coordinators, found.NodeID)
		}
		groupsOf[found.NodeID] = append(groupsOf[found.NodeID], found.Name)
	}
	for _, id := range coordinators {
		resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: groupsOf[id]}).RequestWith(ctx, c.Raw.Broker(int(id)))
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		for i := range resp.Groups {
			out = append(out, c.streamsGroup(ctx, id, &resp.Groups[i]))
		}
	}
	return out, failed
}

func (c Client) streamsGroup(ctx context.Context, coordinator int32, d *kmsg.StreamsGroupDescribeResponseGroup) *Group {
	g := &Group{Name: d.Group, State: d.State, ProtocolType: Streams, Coordinator: coordinator, Epoch: &d.Epoch, Err: kerr.ErrorForCode(d.ErrorCode)}
	if d.AssignorName != nil {
		g.Assignor = *d.AssignorName
	}
	g.Topology = subtopologies(d.Topology)
	if d.Topology == nil || len(d.Members) == 0 {
		return g
	}
	inputs, topics := map[string][]string{}, []string(nil)
	for _, s := range g.Topology {
		inputs[s.ID] = slices.Concat(s.Sources, s.RepartitionSources)
		topics = append(topics, inputs[s.ID]...)
	}
	// The input topics of a subtopology can have different partition counts. If the lookup fails, the
	// result includes partitions that do not exist, and their lag is unknown.
	details, _ := c.Admin.ListTopics(ctx, topics...)
	partitions := func(tasks []kmsg.TaskIDs) kadm.TopicsSet {
		set := kadm.TopicsSet{}
		for _, t := range tasks {
			for _, topic := range inputs[t.SubtopologyID] {
				for _, p := range t.Partitions {
					if n := len(details[topic].Partitions); n == 0 || int(p) < n {
						set.Add(topic, p)
					}
				}
			}
		}
		return set
	}
	for _, m := range d.Members {
		tasks := &Tasks{Process: m.ProcessID, Active: taskNames(m.Assignment.ActiveTasks), Standby: taskNames(m.Assignment.StandbyTasks), Warmup: taskNames(m.Assignment.WarmupTasks)}
		if m.UserEndpoint != nil {
			tasks.Endpoint = fmt.Sprintf("%s:%d", m.UserEndpoint.Host, m.UserEndpoint.Port)
		}
		g.Members = append(g.Members, Member{
			ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost, Subscribed: topics,
			Assigned: partitions(m.Assignment.ActiveTasks), Target: partitions(m.TargetAssignment.ActiveTasks), Tasks: tasks,
		})
	}
	return g
}

func taskNames(tasks []kmsg.TaskIDs) []string {
	names := []string{}
	for _, t := range tasks {
		for _, p := range t.Partitions {
			names = append(names, fmt.Sprintf("%s_%d", t.SubtopologyID, p))
		}
	}
	return names
}
