package streams

import (
	"cmp"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/sticky"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/kafka"
)

// Stored implements core.AuditedGroup.
func (g *group) Stored() ([]any, bool) {
	out := []any{core.TypeStreams, g.groupMetadata, g.topology, g.description, max(g.target.Epoch, modern.EpochInitial), g.target.ComputedAt, g.target.Snapshot().Members}
	for _, id := range modern.SortedKeys(g.members) {
		out = append(out, id, g.members[id].memberMetadata, g.members[id].memberAssignment)
	}
	return out, true
}

// View implements core.AuditedGroup.
func (g *group) View() core.View {
	v := core.View{Listing: core.Listing{Type: "streams", ProtocolType: "streams", State: "Stable"}, Members: map[string]core.MemberView{}, Timers: []*core.Timer{&g.initialDelay}}
	readers := map[string]string{}
	if g.topology != nil && len(g.members) > 0 {
		for _, s := range g.topology.Subtopologies {
			for _, name := range inputsOf(s) {
				readers[name], v.Topics = s.SubtopologyID, append(v.Topics, name)
			}
		}
	}
	for id, m := range g.members { //det:ok fills sets
		held := m.memberAssignment
		v.Members[id] = core.MemberView{InstanceID: m.instanceID, Epoch: m.epoch, Since: func(topic string, partition int32) (int32, bool) {
			for _, e := range slices.Concat(held.assigned, held.revoking) {
				if s, read := readers[topic]; read && e.Role == task.Active && e.Subtopology == s && e.Partition == partition {
					return e.Epoch, true
				}
			}
			return 0, false
		}}
		if v.Timers = append(v.Timers, &m.session, &m.revocation); m.state != memberStable || m.epoch != g.target.Epoch {
			v.State = "Reconciling"
		}
	}
	switch {
	case len(g.members) == 0:
		v.State = "Empty"
	case g.topology == nil || g.validatedEpoch != g.topology.Epoch:
		v.State = "NotReady"
	case g.target.Epoch < g.epoch:
		v.State = "Assigning"
	}
	return v
}

func inputsOf(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) []string {
	names := slices.Clone(s.SourceTopics)
	for _, info := range s.RepartitionSourceTopics {
		names = append(names, info.Topic)
	}
	return names
}

// AuditState implements core.AuditedGroup.
func (g *group) AuditState() {
	core.Require(g.id, g.groups[g.id] == g, "the group is found by its ID")
	static, held, active := 0, 0, map[task.ID]bool{}
	for _, m := range g.members { //det:ok only checks
		core.Require(g.id, m.session.Armed() && m.revocation.Armed() == (len(m.revoking) > 0), "sessions and revocations have deadlines")
		if m.instanceID != nil {
			static++
			core.Require(g.id, g.static[*m.instanceID] == m, "a static member is found by its instance ID")
		}
		for _, e := range slices.Concat(m.assigned, m.revoking) {
			held++
			core.Require(g.id, slices.Contains(g.holders[e.ID], holder{m, e.Role}) && !(e.Role == task.Active && active[e.ID]), "a task has one active member, and its holders are indexed")
			active[e.ID] = active[e.ID] || e.Role == task.Active
		}
	}
	for _, list := range g.holders { //det:ok only counts
		core.Require(g.id, len(list) > 0, "the index has only tasks with holders")
		held -= len(list)
	}
	core.Require(g.id, held == 0 && static == len(g.static), "the indexes have only members")
}

// reportedOffset returns the offset sum that a member has reported for a task.
func reportedOffset(list []kmsg.TaskOffset, t task.ID) (int64, bool) {
	for _, o := range list {
		if o.SubtopologyID == t.Subtopology && o.Partition == t.Partition && o.Offset >= 0 && o.Offset < math.MaxInt64 {
			return o.Offset, true
		}
	}
	return 0, false
}

// restored reports whether a member has the state of one of its tasks, within the acceptable lag.
func (g *group) restored(m *member, t task.ID) bool {
	i := slices.IndexFunc(m.assigned, func(e task.Entry) bool { return e.ID == t })
	if i < 0 || m.assigned[i].Role == task.Active {
		return i >= 0
	}
	offset, hasOffset := reportedOffset(m.progress.offsets, t)
	if end, hasEnd := reportedOffset(m.progress.ends, t); hasOffset && hasEnd {
		return end-offset <= g.settings().AcceptableRecoveryLag
	}
	return m.assigned[i].Role == task.Standby || g.Now.Mono.Sub(m.warmingSince) >= warmupSilenceIntervals*g.settings().TaskOffsetInterval
}

// auditAssignorInput requires that the assignor sees the tasks, the tags and the state of the members.
func (g *group) auditAssignorInput(members []sticky.Member, subtopologies []sticky.Subtopology) {
	core.Require(g.id, g.topics.Problem == nil && len(subtopologies) == len(g.topology.Subtopologies) || g.topics.Problem != nil && len(subtopologies) == 0, "only a ready group has tasks")
	for _, s := range subtopologies {
		core.Want(g.id, "the existence of state", s.Stateful, len(g.topology.Find(s.ID).StateChangelogTopics) != 0)
	}
	for i, id := range modern.SortedKeys(g.members) {
		m, got, want, tags := g.members[id], map[task.ID]bool{}, map[task.ID]bool{}, map[string]string{}
		for _, s := range members[i].Stored {
			got[s.Task] = s.CaughtUp
		}
		for _, o := range m.progress.offsets {
			if _, known := reportedOffset(m.progress.offsets, taskOf(o)); known {
				want[taskOf(o)] = false
			}
		}
		for _, e := range m.assigned {
			want[e.ID] = g.restored(m, e.ID)
		}
		for _, tag := range m.tags {
			tags[tag.key] = tag.value
		}
		core.Want(g.id, "a member in the assignor", []any{members[i].Process, members[i].Tags, got}, []any{m.process, tags, want})
	}
}

// tasksIn returns the tasks of a request or a response, without epochs.
func tasksIn(roles ...[]kmsg.TaskIDs) (out task.Assignment) {
	for role, list := range roles {
		for _, t := range list {
			for _, p := range t.Partitions {
				out = append(out, task.Entry{ID: task.ID{Subtopology: t.SubtopologyID, Partition: p}, Role: task.Role(role)})
			}
		}
	}
	slices.SortFunc(out, func(a, b task.Entry) int {
		return cmp.Or(cmp.Compare(a.Subtopology, b.Subtopology), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Role, b.Role))
	})
	return slices.Compact(out)
}

func withoutEpochs(a task.Assignment) (out task.Assignment) {
	for _, e := range a {
		out = append(out, task.Entry{ID: e.ID, Role: e.Role})
	}
	return out
}

// AuditReply compares a description with the group.
func (t *Type) AuditReply(req kmsg.Request, resp kmsg.Response) {
	r, ok := resp.(*kmsg.StreamsGroupDescribeResponse)
	if !ok {
		return
	}
	asked := req.(*kmsg.StreamsGroupDescribeRequest)
	core.Want("", "the number of described groups", len(r.Groups), len(asked.Groups))
	for i, id := range asked.Groups {
		g, got := t.groups[id], r.Groups[i]
		switch {
		case id == "" || got.ErrorCode == int16(kafka.ErrUnsupportedVersion):
		case g == nil:
			core.Want(id, "the description", []any{got.Group, got.ErrorCode}, []any{id, kafka.ErrGroupIDNotFound})
		default:
			core.Want(id, "the description", []any{got.Group, got.ErrorCode, got.State, got.Epoch, got.AssignmentEpoch, len(got.Members), got.Topology != nil, got.TopologyDescription != nil},
				[]any{id, 0, g.View().State, g.epoch, g.target.Epoch, len(g.members), g.topology != nil, asked.IncludeTopologyDescription && g.description != nil})
			g.auditDescribed(got)
		}
	}
}

func (g *group) auditDescribed(got kmsg.StreamsGroupDescribeResponseGroup) {
	tasks := func(a kmsg.StreamsAssignment) task.Assignment {
		return tasksIn(a.ActiveTasks, a.StandbyTasks, a.WarmupTasks)
	}
	for _, one := range got.Members {
		m := g.members[one.MemberID]
		var tags []keyValue
		for _, tag := range one.ClientTags {
			tags = append(tags, keyValue{tag.Key, tag.Value})
		}
		var at *endpoint
		if e := one.UserEndpoint; e != nil {
			at = &endpoint{e.Host, e.Port}
		}
		core.Want(g.id, "the description of a member", []any{one.MemberEpoch, one.InstanceID, one.ProcessID, tags, at, one.TaskOffsets, tasks(one.Assignment), tasks(one.TargetAssignment)},
			[]any{m.epoch, m.instanceID, m.process, m.tags, m.endpoint, m.progress.offsets, withoutEpochs(m.assigned), g.target.Members[m.id]})
	}
	if g.topology == nil {
		return
	}
	core.Want(g.id, "the number of described subtopologies", len(got.Topology.Subtopologies), len(g.topology.Subtopologies))
	for i, s := range g.topology.Subtopologies {
		one := got.Topology.Subtopologies[i]
		core.Want(g.id, "a described subtopology", []any{one.SubtopologyID, len(one.SourceTopics), len(one.StateChangelogTopics), len(one.RepartitionSourceTopics)},
			[]any{s.SubtopologyID, len(s.SourceTopics), len(s.StateChangelogTopics), len(s.RepartitionSourceTopics)})
		for _, info := range one.StateChangelogTopics {
			var want int32
			if g.topics.Configured != nil && g.topics.Problem == nil {
				want = g.topics.Tasks[s.SubtopologyID]
			}
			core.Want(g.id, "the described partition count of a changelog", info.NumPartitions, want)
		}
	}
}
