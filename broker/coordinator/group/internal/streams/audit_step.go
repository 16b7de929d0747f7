package streams

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

type (
	heartbeatRequest  = kmsg.StreamsGroupHeartbeatRequest
	heartbeatResponse = kmsg.StreamsGroupHeartbeatResponse
)

// transition checks one step of a streams group against KIP-1071. The embedded group is a copy from before the step.
type transition struct {
	group
	view core.View
}

// AuditStep implements core.AuditedType.
func (t *Type) AuditStep(id string, req *coord.Request) func(kmsg.Response) {
	if req == nil {
		if t.groups[id] == nil {
			return nil
		}
		x := t.snapshot(id)
		return func(kmsg.Response) { x.checkTimeouts() }
	}
	switch r := req.Body.(type) {
	case *heartbeatRequest:
		x := t.snapshot(id)
		return func(resp kmsg.Response) {
			missing, creates := resp.(*TopicsMissing)
			if creates {
				resp = missing.StreamsGroupHeartbeatResponse
			}
			x.checkHeartbeat(req, r, resp.(*heartbeatResponse), creates)
		}
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		x := t.snapshot(id)
		return func(resp kmsg.Response) {
			x.checkDescription(r, resp.(*kmsg.StreamsGroupTopologyDescriptionUpdateResponse))
		}
	}
	return nil
}

func (t *Type) snapshot(id string) *transition {
	g := t.groups[id]
	if g == nil {
		g = t.newGroup(id)
	}
	x := &transition{group: *g, view: t.ViewOf(id)}
	x.target, x.members = g.target.Snapshot(), map[string]*member{}
	for id, m := range g.members { //det:ok fills a map
		x.members[id] = new(*m)
	}
	return x
}

func (x *transition) checkTimeouts() {
	g := x.groups[x.id]
	for _, id := range modern.SortedKeys(x.members) {
		if m := x.members[id]; g == nil || g.members[id] == nil {
			core.Require(x.id, x.Expired(&m.session) || x.Expired(&m.revocation), "a timer removes only a member that is late")
			x.checkRemoved(m)
		}
	}
	if g != nil && x.initialDelay.Armed() && !g.initialDelay.Armed() && g.epoch == x.epoch && len(g.members) > 0 && x.target.Rested(x.Step, x.settings().AssignmentInterval) {
		core.Want(x.id, "the target's epoch after the initial delay", g.target.Epoch, g.epoch)
	}
}

func (x *transition) checkRemoved(m *member) {
	g := x.groups[x.id]
	if g == nil {
		return // the empty group has expired in the same step
	}
	_, inTarget := g.target.Members[m.id]
	core.Require(x.id, g.members[m.id] == nil && !inTarget && g.epoch > x.epoch, "a removal starts an epoch")
	core.Require(x.id, m.endpoint == nil || g.endpointEpoch > x.endpointEpoch, "the removal of an endpoint is announced")
	core.Require(x.id, len(g.members) > 0 || g.target.Epoch == g.epoch && g.target.ComputedAt == 0 && g.shutdownBy == "", "an empty group starts again")
}

func (x *transition) checkDescription(r *kmsg.StreamsGroupTopologyDescriptionUpdateRequest, resp *kmsg.StreamsGroupTopologyDescriptionUpdateResponse) {
	if blank(&r.Group) || blank(&r.MemberID) || resp.ErrorCode == int16(kafka.ErrUnsupportedVersion) || x.MaxMessageBytes < 1<<16 || len(r.AppendTo(nil)) > 1<<14 {
		return
	}
	d, valid := r.TopologyDescription, true
	for _, s := range d.Subtopologies {
		valid = valid && !slices.ContainsFunc(s.Nodes, func(n kmsg.TopologyDescriptionNode) bool { return !slices.Contains([]int8{1, 2, 3}, n.NodeType) })
	}
	for _, s := range d.GlobalStores {
		valid = valid && s.Source.NodeType == 1 && s.Processor.NodeType == 2
	}
	want := kafka.ErrNone
	switch {
	case x.view.Type != core.TypeStreams:
		want = kafka.ErrGroupIDNotFound
	case x.members[r.MemberID] == nil:
		want = kafka.ErrUnknownMemberID
	case !valid || x.topology == nil || x.topology.Epoch != r.TopologyEpoch:
		want = kafka.ErrInvalidRequest
	}
	if core.Want(x.id, "the result of a description", resp.ErrorCode, want); want == kafka.ErrNone {
		stored, status := x.groups[x.id].storedDescription()
		core.Want(x.id, "the stored description", []any{status, stored.Subtopologies, stored.GlobalStores}, []any{3, d.Subtopologies, d.GlobalStores})
	}
}

// memberCode returns the error with which the group rejects the sender of a heartbeat.
func (x *transition) memberCode(r *heartbeatRequest) kafka.ErrorCode {
	v, m := x.view, x.members[r.MemberID]
	if v.Type != core.TypeStreams {
		if r.MemberEpoch == 0 && (v.Type == "" || v.Type == core.TypeClassic && v.State == "Empty") {
			return kafka.ErrNone
		}
		return kafka.ErrGroupIDNotFound
	}
	switch holder := x.members[v.Holder(r.InstanceID)]; {
	case r.MemberEpoch != 0:
	case holder == nil && m == nil && len(x.members) >= x.settings().MaxSize:
		return kafka.ErrGroupMaxSizeReached
	case holder == nil || holder == m:
		return kafka.ErrNone
	case holder.epoch != -2:
		return kafka.ErrUnreleasedInstanceID
	case m != nil:
		return kafka.ErrInvalidRequest
	default:
		return kafka.ErrNone
	}
	if code := v.Identify(r.MemberID, r.InstanceID); code != kafka.ErrNone || r.MemberEpoch < 0 {
		return code
	}
	foreign := slices.ContainsFunc(tasksIn(r.ActiveTasks, r.StandbyTasks, r.WarmupTasks), m.mustRelease)
	if x.topology != nil && (r.MemberEpoch == m.epoch || r.MemberEpoch < m.epoch && r.MemberEpoch == m.previousEpoch && r.ActiveTasks != nil && !foreign) {
		return kafka.ErrNone
	}
	return kafka.ErrFencedMemberEpoch
}

// conflicts reports whether a heartbeat changes the topology, reports a task twice, or owns a task that does not exist.
func (x *transition) conflicts(r *heartbeatRequest) bool {
	for _, list := range [][]kmsg.TaskOffset{r.TaskOffsets, r.TaskEndOffsets} {
		seen := map[task.ID]bool{}
		for _, o := range list {
			seen[task.ID{Subtopology: o.SubtopologyID, Partition: o.Partition}] = true
		}
		if len(seen) < len(list) {
			return true
		}
	}
	if x.topology == nil {
		return false
	}
	if sent := r.Topology; sent != nil && sent.Epoch >= x.topology.Epoch {
		sorted := slices.SortedFunc(slices.Values(sent.Subtopologies), func(a, b topology.Subtopology) int { return cmp.Compare(a.SubtopologyID, b.SubtopologyID) })
		return sent.Epoch > x.topology.Epoch || !core.Alike(sorted, x.topology.Subtopologies)
	}
	c, err := topology.Configure(x.topology, x.Cluster.Partitions, topology.TasksMax)
	return err == nil && c.Problem == nil && slices.ContainsFunc(slices.Concat(r.ActiveTasks, r.StandbyTasks, r.WarmupTasks), func(t kmsg.TaskIDs) bool {
		n := c.Tasks[t.SubtopologyID]
		return n == 0 || slices.ContainsFunc(t.Partitions, func(p int32) bool { return p < 0 || p >= n })
	})
}

func (x *transition) checkHeartbeat(req *coord.Request, r *heartbeatRequest, resp *heartbeatResponse, creates bool) {
	got, want := kafka.ErrorCode(resp.ErrorCode), x.memberCode(r)
	if want == kafka.ErrNone && r.MemberEpoch >= 0 && x.conflicts(r) {
		want = kafka.ErrInvalidRequest
	}
	malformed := got == kafka.ErrInvalidRequest && (validate(r) != nil || x.MaxMessageBytes < 1<<16 || len(r.AppendTo(nil)) > 1<<14)
	if !malformed && got != kafka.ErrUnsupportedVersion && got != kafka.ErrStreamsInvalidTopology {
		core.Want(x.id, "the result of a heartbeat", got, want)
	}
	g := x.groups[x.id]
	if got != kafka.ErrNone {
		core.Require(x.id, len(x.Out.Records) == 0, "a rejected heartbeat changes nothing")
		return
	}
	if x.shutdownBy == "" && r.ShutdownApplication {
		x.shutdownBy = r.MemberID
	}
	core.Require(x.id, len(g.members) == 0 || g.shutdownBy == x.shutdownBy, "the first request to shut down is kept")
	m, old := g.members[r.MemberID], x.members[r.MemberID]
	switch r.MemberEpoch {
	case -1:
		x.checkRemoved(old)
	case -2:
		core.Want(x.id, "a static member that has left", []any{g.epoch, m.epoch, m.assigned, len(m.revoking)}, []any{x.epoch, -2, withoutEpochs(old.assigned), 0})
	default:
		core.Want(x.id, "the creation of topics", creates, len(g.topics.Create) > 0)
		x.checkAccepted(g, req, r, resp)
		return
	}
	core.Want(x.id, "the response to a member that leaves", []any{resp.MemberID, resp.MemberEpoch}, []any{r.MemberID, r.MemberEpoch})
}

func (x *transition) checkAccepted(g *group, req *coord.Request, r *heartbeatRequest, resp *heartbeatResponse) {
	m, old, fresh := g.members[r.MemberID], x.members[r.MemberID], false
	first := len(x.members) == 0
	if holder := x.members[x.view.Holder(r.InstanceID)]; r.MemberEpoch == 0 && holder != nil && holder.epoch == -2 {
		old = &member{memberMetadata: holder.memberMetadata, memberAssignment: memberAssignment{state: memberStable, assigned: holder.assigned}, warmingSince: x.Now.Mono}
		target := x.target.Members[holder.id]
		delete(x.members, holder.id)
		x.target.Set(m.id, target)
	} else if fresh = old == nil; fresh {
		old = &member{memberAssignment: memberAssignment{state: memberStable}}
	}
	x.members[m.id] = old
	core.Want(x.id, "the list of members", modern.SortedKeys(g.members), modern.SortedKeys(x.members))
	x.checkReported(m, old, req, r)
	x.WantDeadline(x.id, "the session", &m.session, x.settings().SessionTimeout)
	if delay := x.settings().InitialRebalanceDelay; first && delay > 0 && !x.initialDelay.Armed() {
		x.WantDeadline(x.id, "the initial delay", &g.initialDelay, delay)
	} else {
		core.Want(x.id, "the existence of an initial delay", g.initialDelay.Armed(), x.initialDelay.Armed())
	}
	a, b := old.memberMetadata, m.memberMetadata
	changed := fresh || r.InstanceID == nil && !core.Alike(a, b) || !core.Alike([]any{a.topologyEpoch, a.rack, a.process, a.tags}, []any{b.topologyEpoch, b.rack, b.process, b.tags})
	old.progress = m.progress
	warm := x.epoch == x.target.Epoch && slices.ContainsFunc(x.target.Members[m.id], func(e task.Entry) bool {
		return e.Role == task.Warmup && (x.settings().WarmupReplicas == 0 || g.restored(old, e.ID))
	})
	x.checkEpochs(g, changed || warm)
	if x.target.Epoch == g.target.Epoch {
		core.Want(x.id, "a member's target", g.target.Members[m.id], x.target.Members[m.id])
	}
	g.auditReconciled(m, old, r)
	x.checkResponse(g, m, old, r, resp)
	x.checkEndpoints(g, m, old, r, resp)
}

// checkReported requires that a member has the fields of its heartbeat, and keeps the fields that are omitted.
func (x *transition) checkReported(m, old *member, req *coord.Request, r *heartbeatRequest) {
	want := old.memberMetadata
	want.instanceID, want.rack, want.process = cmp.Or(r.InstanceID, old.instanceID), cmp.Or(r.RackID, old.rack), *cmp.Or(r.ProcessID, &old.process)
	if want.clientID, want.clientHost = req.ClientID, req.ClientHost; r.RebalanceTimeoutMillis != -1 {
		want.rebalanceTimeoutMs = r.RebalanceTimeoutMillis
	}
	if r.MemberEpoch == 0 {
		want.topologyEpoch, want.endpoint = r.Topology.Epoch, nil
	}
	if e := r.UserEndpoint; e != nil {
		want.endpoint = &endpoint{e.Host, e.Port}
	}
	if r.ClientTags != nil {
		want.tags = make([]keyValue, len(r.ClientTags))
		for i, tag := range r.ClientTags {
			want.tags[i] = keyValue{tag.Key, tag.Value}
		}
		slices.SortStableFunc(want.tags, func(a, b keyValue) int { return cmp.Compare(a.key, b.key) })
	}
	latest := func(sent, before []kmsg.TaskOffset) []kmsg.TaskOffset {
		if sent == nil {
			return before
		}
		return slices.SortedFunc(slices.Values(sent), func(a, b kmsg.TaskOffset) int {
			return cmp.Or(cmp.Compare(a.SubtopologyID, b.SubtopologyID), cmp.Compare(a.Partition, b.Partition))
		})
	}
	core.Want(x.id, "a member after its heartbeat", []any{m.memberMetadata, m.progress},
		[]any{want, progress{old.progress.reported || r.TaskOffsets != nil, latest(r.TaskOffsets, old.progress.offsets), latest(r.TaskEndOffsets, old.progress.ends)}})
}

// checkEpochs checks that a heartbeat makes the group follow its members, its topics and its configuration.
func (x *transition) checkEpochs(g *group, memberChanged bool) {
	cfg := x.settings()
	c, _ := topology.Configure(g.topology, x.Cluster.Partitions, min(topology.TasksMax, x.BatchBytes()/batchBytesPerTask))
	core.Want(x.id, "the state of the topics", g.topics.Configured, c)
	if x.topics.Configured != g.topics.Configured {
		g.topology.Audit(c, x.Cluster.Partitions)
	}
	want := g.groupMetadata
	want.topicsHash, want.validatedEpoch = modern.FreshHash(x.Cluster, topology.Topics(g.topology.Subtopologies)), -1
	if c.Problem == nil {
		want.validatedEpoch = g.topology.Epoch
	}
	if want.assignorConfigs = []keyValue{{"num.standby.replicas", strconv.Itoa(cfg.StandbyReplicas)}}; len(cfg.RackAwareTags) != 0 {
		want.assignorConfigs = append(want.assignorConfigs, keyValue{"rack.aware.assignment.tags", strings.Join(cfg.RackAwareTags, ",")})
	}
	core.Want(x.id, "the metadata", g.groupMetadata, want)
	want.epoch = x.epoch
	core.Want(x.id, "the start of an epoch", g.epoch > x.epoch, memberChanged || !core.Alike(want, x.groupMetadata))
	due := x.target.Epoch < g.epoch && !g.initialDelay.Armed() && x.target.Rested(x.Step, cfg.AssignmentInterval)
	if core.Want(x.id, "the computation of a target", g.target.Epoch != x.target.Epoch, due); due {
		core.Want(x.id, "a new target", []any{g.target.Epoch, modern.SortedKeys(g.target.Members)}, []any{g.epoch, modern.SortedKeys(g.members)})
	}
}

func (x *transition) checkResponse(g *group, m, old *member, r *heartbeatRequest, resp *heartbeatResponse) {
	cfg, assigned := x.settings(), withoutEpochs(m.assigned)
	var got, want []int8
	for _, s := range resp.Status {
		got = append(got, s.StatusCode)
	}
	untagged := slices.ContainsFunc(cfg.RackAwareTags, func(key string) bool {
		return !slices.ContainsFunc(m.tags, func(tag keyValue) bool { return tag.key == key })
	})
	stale := m.topologyEpoch < g.topology.Epoch
	for code, applies := range []bool{0: stale, 4: x.shutdownBy != "", 5: g.initialDelay.Armed() || g.target.Epoch < g.epoch, 6: untagged && r.Version >= 1} {
		if applies || g.topics.Problem != nil && int(g.topics.Problem.StatusCode) == code {
			want = append(want, int8(code))
		}
	}
	slices.Sort(got)
	describes := r.Version >= 1 && !stale && x.description == nil && x.failedDescriptionEpoch != g.topology.Epoch && x.Now.Mono >= x.describeAfter
	core.Require(x.id, !describes || g.describeAfter > x.Now.Mono, "one member is asked for the description")
	core.Want(x.id, "a response", []any{resp.MemberID, resp.MemberEpoch, core.Millis(resp.HeartbeatIntervalMillis), got, resp.TopologyDescriptionRequired},
		[]any{m.id, m.epoch, cfg.HeartbeatInterval, want, describes})
	if r.Version >= 1 {
		core.Want(x.id, "the settings in a response", []any{core.Millis(resp.TaskOffsetIntervalMillis), resp.AcceptableRecoveryLag}, []any{cfg.TaskOffsetInterval, cfg.AcceptableRecoveryLag})
	}
	confirmed := r.MemberEpoch == m.epoch && m.epoch != m.previousEpoch
	missed := !confirmed && r.ActiveTasks != nil && !slices.Equal(tasksIn(r.ActiveTasks, r.StandbyTasks, r.WarmupTasks), assigned)
	if core.Want(x.id, "the presence of tasks", resp.ActiveTasks != nil, r.MemberEpoch == 0 || missed || !slices.Equal(old.assigned, m.assigned)); resp.ActiveTasks != nil {
		core.Want(x.id, "the list of tasks in a response", tasksIn(resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks), assigned)
	}
}

// checkEndpoints requires that a member with an outdated endpoint epoch receives the partitions of all endpoints.
func (x *transition) checkEndpoints(g *group, m, old *member, r *heartbeatRequest, resp *heartbeatResponse) {
	if x.view.Type != core.TypeStreams {
		return
	}
	changed := !core.Alike(old.endpoint, m.endpoint) || m.endpoint != nil && !slices.Equal(old.assigned, m.assigned)
	core.Want(x.id, "the endpoint information", []any{g.endpointEpoch != x.endpointEpoch, resp.EndpointInformationEpoch, resp.PartitionsByUserEndpoint != nil},
		[]any{changed, g.endpointEpoch, r.EndpointInformationEpoch != g.endpointEpoch})
	type served struct {
		endpoint
		topic     string
		partition int32
		active    bool
	}
	got, want := map[served]bool{}, map[served]bool{}
	add := func(at kmsg.Endpoint, p topicPartitions, active bool) {
		core.Require(x.id, len(p.Partitions) > 0, "an endpoint lists only topics that it reads")
		for _, index := range p.Partitions {
			got[served{endpoint{at.Host, at.Port}, p.Topic, index, active}] = true
		}
	}
	for _, e := range resp.PartitionsByUserEndpoint {
		for _, p := range e.ActivePartitions {
			add(e.UserEndpoint, p, true)
		}
		for _, p := range e.StandbyPartitions {
			add(e.UserEndpoint, topicPartitions(p), false)
		}
	}
	for _, other := range g.members { //det:ok fills a set
		for i := 0; other.endpoint != nil && resp.PartitionsByUserEndpoint != nil && i < len(other.assigned); i++ {
			e := other.assigned[i]
			for _, name := range inputsOf(*cmp.Or(g.topology.Find(e.Subtopology), &topology.Subtopology{})) {
				if int(e.Partition) < x.Cluster.Partitions(name) {
					want[served{*other.endpoint, name, e.Partition, e.Role == task.Active}] = true
				}
			}
		}
	}
	core.Want(x.id, "the set of partitions by endpoint", got, want)
}
