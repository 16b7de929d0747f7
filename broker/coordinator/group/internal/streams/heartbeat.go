package streams

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
	"github.com/moldau/moldau/broker/partition/coord"
)

// The status codes of a heartbeat response. Package topology defines the codes 1 to 3.
const (
	statusStaleTopology     = 0
	statusShutdown          = 4
	statusAssignmentDelayed = 5
	statusMissingClientTags = 6
)

type status = topology.Status

// TopicsMissing is the response to a heartbeat of a group whose internal topics do not exist. The
// request handler creates the topics on behalf of the member and sends the embedded response.
type TopicsMissing struct {
	*kmsg.StreamsGroupHeartbeatResponse
	Create []kmsg.CreateTopicsRequestTopic // shared with the coordinator; must not be modified
}

// AddDetail appends text to the status that reports the missing topics.
func (r *TopicsMissing) AddDetail(text string) {
	for i := range r.Status {
		if r.Status[i].StatusCode == topology.StatusMissingInternalTopics {
			r.Status[i].StatusDetail += "; " + text
		}
	}
}

// heartbeat handles StreamsGroupHeartbeat (key 88), versions 0 and 1.
func (t *Type) heartbeat(req *coord.Request, r *kmsg.StreamsGroupHeartbeatRequest) (kmsg.Response, *rejection) {
	if rejected := validate(r); rejected != nil {
		return nil, rejected
	}
	if r.MemberEpoch < 0 {
		return t.leave(r)
	}
	h, rejected := t.admit(req, r)
	if rejected != nil {
		return nil, rejected
	}
	g, m := h.group, h.member
	created := t.groups[g.id] == nil
	if created {
		t.TakeOver(g.id, core.TypeClassic)
		t.add(g)
	}
	hadTasks, hadEndpoint := m.assigned, m.endpoint
	g.apply(h)
	delayed := g.updateTarget()
	g.reconcile(m, h.owned)
	g.After(&m.session, g.settings().SessionTimeout)
	g.noteShutdown(r)

	resp := g.respond(h, delayed)
	changed := !m.assigned.Equal(hadTasks)
	if r.MemberEpoch == modern.EpochJoin || changed || h.missedAssignment() {
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = m.assigned.Wire(task.Active), m.assigned.Wire(task.Standby), m.assigned.Wire(task.Warmup)
	}
	if !same(hadEndpoint, m.endpoint) || changed && m.endpoint != nil {
		g.endpointEpoch++
	}
	if g.endpointEpoch != r.EndpointInformationEpoch {
		resp.PartitionsByUserEndpoint = g.endpoints(m)
	}
	if created { // as in Kafka, the first member receives epoch 0
		g.endpointEpoch = 0
	}
	resp.EndpointInformationEpoch = g.endpointEpoch
	if len(g.topics.Create) > 0 {
		return &TopicsMissing{resp, g.topics.Create}, nil
	}
	return resp, nil
}

// missedAssignment reports whether the response with the member's current tasks may have been lost:
// the member reports other tasks, and its epoch does not prove that it received that response.
func (h *admitted) missedAssignment() bool {
	m := h.member
	received := h.MemberEpoch == m.epoch && m.previousEpoch != m.epoch
	return !received && h.owned != nil && !(h.owned.ContainsAll(m.assigned) && m.assigned.ContainsAll(*h.owned))
}

// apply stores the changes of a heartbeat and starts a new group epoch if they affect the assignment.
func (g *group) apply(h *admitted) {
	m := h.member
	if g.topology == nil {
		g.topology = h.topology
		g.Record(topologyRecord(g.id, g.topology, nil))
		g.Checkpoint()
	}
	if delay := g.settings().InitialRebalanceDelay; len(g.members) == 0 && delay > 0 && !g.initialDelay.Armed() {
		g.After(&g.initialDelay, delay)
	}
	reason := g.adoptTopics(h.topics)
	before := m.memberMetadata
	changed := !before.equal(&h.metadata)
	switch {
	case h.replaced != nil:
		m.memberMetadata = h.metadata
		g.replace(h.replaced, m)
	case changed:
		g.unindex(m)
		m.memberMetadata, g.members[m.id] = h.metadata, m
		g.index(m)
		g.Record(g.memberRecord(m.id, &m.memberMetadata))
	}
	m.progress = h.progress
	switch {
	case before.topologyEpoch == noEpoch:
		reason = "a member joined"
	case changed && (h.InstanceID == nil || before.affectsAssignment(&h.metadata)):
		reason = "the metadata of a member changed"
	case reason == "" && g.epoch == g.target.Epoch && g.finishedWarmup(m):
		reason = "a warm-up task caught up"
	}
	if reason != "" {
		g.advance(reason)
	}
	g.Checkpoint()
}

func (g *group) noteShutdown(r *kmsg.StreamsGroupHeartbeatRequest) {
	if r.ShutdownApplication && g.shutdownBy == "" {
		g.shutdownBy = r.MemberID
	}
}

// respond returns the response to a heartbeat, without tasks and endpoints. delayed is the reason
// why the target assignment is not current, or "".
func (g *group) respond(h *admitted, delayed string) *kmsg.StreamsGroupHeartbeatResponse {
	m, cfg := h.member, g.settings()
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch, resp.Status = m.id, m.epoch, []status{}
	resp.HeartbeatIntervalMillis = int32(cfg.HeartbeatInterval.Milliseconds())
	if h.Version >= 1 { // older clients do not report task offsets
		resp.TaskOffsetIntervalMillis, resp.AcceptableRecoveryLag = int32(cfg.TaskOffsetInterval.Milliseconds()), cfg.AcceptableRecoveryLag
	}
	add := func(code int8, format string, args ...any) {
		resp.Status = append(resp.Status, status{StatusCode: code, StatusDetail: message(format, args...)})
	}
	if m.topologyEpoch < g.topology.Epoch {
		add(statusStaleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", m.topologyEpoch, g.topology.Epoch)
	} else if h.Version >= 1 {
		resp.TopologyDescriptionRequired = g.requestDescription()
	}
	if delayed != "" {
		add(statusAssignmentDelayed, "Assignment delayed due to the configured %s.", delayed)
	}
	if !g.topics.Ready() {
		resp.Status = append(resp.Status, *g.topics.Problem)
	}
	if g.shutdownBy != "" {
		add(statusShutdown, "Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", g.shutdownBy)
	}
	missing := slices.DeleteFunc(slices.Clone(cfg.RackAwareTags), func(key string) bool {
		return slices.ContainsFunc(m.tags, func(tag keyValue) bool { return tag.key == key })
	})
	if h.Version >= 1 && len(missing) > 0 {
		add(statusMissingClientTags, "Missing required client tags for rack-aware standby assignment: [%s]. Configure them via 'client.tag.<tagKey>' in your Streams config.", strings.Join(missing, ", "))
	}
	return resp
}

// leave handles a heartbeat with a negative epoch. A static member that intends to return keeps its
// tasks until its session expires.
func (t *Type) leave(r *kmsg.StreamsGroupHeartbeatRequest) (kmsg.Response, *rejection) {
	g, rejected := t.find(r.Group, "Group %s not found.")
	if rejected != nil {
		return nil, rejected
	}
	m, rejected := g.identify(r.MemberID, r.InstanceID)
	if rejected != nil {
		return nil, rejected
	}
	g.noteShutdown(r)
	if r.MemberEpoch == modern.EpochLeaveStatic {
		away := memberAssignment{epoch: modern.EpochLeaveStatic, previousEpoch: m.previousEpoch, state: m.state, assigned: slices.Clone(m.assigned)}
		for i := range away.assigned {
			away.assigned[i].Epoch = 0
		}
		g.setAssignment(m, away)
	} else {
		g.remove(m, "left the group")
	}
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch, resp.Status = r.MemberID, r.MemberEpoch, []status{}
	return resp, nil
}
