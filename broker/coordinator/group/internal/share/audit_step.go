package share

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// transition checks one step of a share group against KIP-932. The embedded group is a copy from before the step.
type transition struct {
	group
	kind string // the type of the group with the ID, or ""
}

// AuditStep implements core.AuditedType.
func (t *Type) AuditStep(id string, req *coord.Request) func(kmsg.Response) {
	x := &transition{group: group{t: t, id: id, epoch: 1, target: modern.Target[modern.Assignment]{Epoch: 1}}}
	if g := t.Groups.Find(id); g != nil {
		x.kind = g.Listing().Type
	}
	if g := t.find(id); g != nil {
		x.group = *g
		x.target, x.members = g.target.Snapshot(), map[string]*member{}
		for id, m := range g.members { //det:ok fills a map
			x.members[id] = new(*m)
		}
	}
	if req == nil {
		return func(kmsg.Response) { x.checkTimeouts() }
	}
	if id == "" || len(id) > 255 || t.MaxMessageBytes < 1<<16 {
		return nil
	}
	switch r := req.Body.(type) {
	case *kmsg.ShareGroupHeartbeatRequest:
		return func(resp kmsg.Response) { x.checkHeartbeat(req, r, resp.(*kmsg.ShareGroupHeartbeatResponse)) }
	case *kmsg.AlterShareGroupOffsetsRequest:
		return func(resp kmsg.Response) { x.checkAlter(r, resp) }
	case *kmsg.DeleteShareGroupOffsetsRequest:
		return func(resp kmsg.Response) { x.checkDeleteOffsets(r, resp) }
	}
	return nil
}

func (x *transition) checkTimeouts() {
	g := x.t.find(x.id)
	for _, id := range modern.SortedKeys(x.members) {
		if g.members[id] == nil {
			core.Require(x.id, x.t.Expired(&x.members[id].session), "a timer removes only a member that is silent")
			x.checkRemoved(g, id)
		}
	}
}

func (x *transition) checkRemoved(g *group, id string) {
	_, inTarget := g.target.Members[id]
	core.Require(x.id, g.members[id] == nil && !inTarget && g.epoch > x.epoch, "a removal starts an epoch")
	core.Require(x.id, len(g.members) > 0 || g.target.Epoch == g.epoch && g.target.ComputedAt == 0, "an empty group has an empty target")
}

// ops returns the operations that the step sends to the share coordinators.
func (x *transition) ops() (ops []state.Op) {
	for _, s := range x.t.Out.Sends {
		ops = append(ops, s.Body.(*state.Calls).Ops...)
	}
	core.Require(x.id, len(ops) == 0 || !x.busy && len(x.t.Out.Sends) == 1 && x.t.find(x.id).busy, "one request is in flight")
	return ops
}

func (x *transition) wantOp(verb kmsg.Key, p modern.Partition, start int64) state.Op {
	g := x.t.find(x.id)
	core.Require(x.id, g.parts.names[p.Topic] != "", "a topic is recorded while it may have state")
	key := state.Key{Group: x.id, TopicPartition: kafka.TopicPartition{Topic: p.Topic, Partition: p.Index}}
	return state.Op{Verb: verb, Key: key, Snapshot: state.Snapshot{StateEpoch: g.epoch, Start: start}}
}

func (x *transition) heartbeatCode(r *kmsg.ShareGroupHeartbeatRequest) kafka.ErrorCode {
	switch m := x.members[r.MemberID]; {
	case x.kind != core.TypeShare && (x.kind != "" || r.MemberEpoch != 0):
		return kafka.ErrGroupIDNotFound
	case m == nil && r.MemberEpoch >= 0 && len(x.members) >= x.t.Cluster.GroupSettings(x.id).Share.MaxSize:
		return kafka.ErrGroupMaxSizeReached
	case m == nil && r.MemberEpoch != 0:
		return kafka.ErrUnknownMemberID
	case r.MemberEpoch > 0 && !slices.Contains([]int32{m.epoch, m.previous}, r.MemberEpoch):
		return kafka.ErrFencedMemberEpoch
	}
	return kafka.ErrNone
}

func (x *transition) checkHeartbeat(req *coord.Request, r *kmsg.ShareGroupHeartbeatRequest, resp *kmsg.ShareGroupHeartbeatResponse) {
	if resp.ErrorCode != int16(kafka.ErrInvalidRequest) {
		core.Want(x.id, "the result of a heartbeat", resp.ErrorCode, x.heartbeatCode(r))
	}
	g, cfg := x.t.find(x.id), &x.t.Cluster.GroupSettings(x.id).Share
	switch {
	case resp.ErrorCode != 0:
		core.Require(x.id, len(x.t.Out.Records) == 0, "a rejected heartbeat changes nothing")
		return
	case r.MemberEpoch < 0:
		core.Want(x.id, "the response to a member that leaves", []any{resp.MemberID, resp.MemberEpoch}, []any{&r.MemberID, -1})
		x.checkRemoved(g, r.MemberID)
		return
	}
	m, old := g.members[r.MemberID], cmp.Or(x.members[r.MemberID], &member{previous: -1})
	topics, previous := old.topics, old.previous
	if r.SubscribedTopicNames != nil {
		topics = slices.Compact(slices.Sorted(slices.Values(r.SubscribedTopicNames)))
	}
	if old.epoch != g.target.Epoch {
		previous = old.epoch
	}
	core.Want(x.id, "a member after its heartbeat", []any{m.rack, m.clientID, m.clientHost, m.topics, m.epoch, m.previous, resp.MemberEpoch},
		[]any{cmp.Or(r.RackID, old.rack), req.ClientID, req.ClientHost, topics, g.target.Epoch, previous, g.target.Epoch})
	x.t.WantDeadline(x.id, "the session", &m.session, cfg.SessionTimeout)
	x.checkEpochs(g, !slices.Equal(topics, old.topics))
	if g.epoch != x.epoch || old.epoch != m.epoch {
		core.Want(x.id, "a member's assignment", m.assigned, g.target.Members[m.id].Filter(modern.PartitionsOf(x.t.Cluster, topics).Contains))
	}
	interval := cfg.HeartbeatInterval
	if g.busy || g.target.Epoch != g.epoch {
		interval = min(interval, settlingInterval)
	}
	sends := r.SubscribedTopicNames != nil || r.MemberEpoch != old.epoch || !slices.Equal(m.assigned, old.assigned)
	core.Want(x.id, "a response", []any{resp.Assignment != nil, core.Millis(resp.HeartbeatIntervalMillis)}, []any{sends, interval})
	if sends {
		var got modern.Assignment
		for _, topic := range resp.Assignment.TopicPartitions {
			got = got.Append(topic.TopicID, topic.Partitions)
		}
		core.Want(x.id, "the assignment in a response", got, m.assigned)
	}
}

// checkEpochs checks that a heartbeat makes the group follow its subscriptions and its topics.
func (x *transition) checkEpochs(g *group, resubscribed bool) {
	c, topics := x.t.Cluster, g.View().Topics
	all, hash := modern.PartitionsOf(c, topics), modern.FreshHash(c, topics)
	omits := func(target map[string]modern.Assignment) bool {
		return slices.ContainsFunc(all.Filter(g.parts.initialized.Contains), func(p modern.Partition) bool {
			return !slices.ContainsFunc(modern.SortedKeys(target), func(id string) bool { return target[id].Contains(p) })
		})
	}
	omitted := omits(x.target.Members)
	core.Want(x.id, "the epoch", []any{g.epoch > x.epoch, g.hash}, []any{resubscribed || hash != x.hash || omitted && x.target.Epoch >= x.epoch, hash})
	core.Want(x.id, "the list of initialized partitions", g.parts.initialized, x.parts.initialized.Existing(c))
	var want []state.Op
	for _, p := range all {
		if !x.busy && x.t.Now.Mono >= x.retryAt && !g.parts.initialized.Contains(p) && len(all) < 1000 {
			start := int64(-1)
			if slices.ContainsFunc(g.parts.initialized, func(q modern.Partition) bool { return q.Topic == p.Topic }) {
				start = 0
			}
			core.Require(x.id, g.parts.initializing.Contains(p), "a partition is recorded before its initialization")
			want = append(want, x.wantOp(kmsg.InitializeShareGroupState, p, start))
		}
	}
	if len(all) < 1000 {
		core.Want(x.id, "the list of initializations", x.ops(), want)
	}
	interval := c.GroupSettings(x.id).Share.AssignmentInterval
	due := x.target.Epoch < g.epoch && (omitted || x.target.Rested(x.t.Step, interval))
	mayWait := interval > 0 && x.target.ComputedAt != 0 && (g.busy || hash != x.hash && !resubscribed)
	if g.target.Epoch == x.target.Epoch {
		core.Require(x.id, !due || mayWait, "a heartbeat computes a target that is due")
		return
	}
	core.Require(x.id, due && g.target.Epoch == g.epoch, "a target is computed only when it is due")
	g.auditTarget(x.target.Members)
}

// checkIdle checks the error of a request that needs an empty group, and reports whether the group handles the request.
func (x *transition) checkIdle(code int16, responded, creates bool) bool {
	want := kafka.ErrNone
	switch {
	case x.kind != core.TypeShare && (x.kind != "" || !creates):
		want = kafka.ErrGroupIDNotFound
	case len(x.members) > 0:
		want = kafka.ErrNonEmptyGroup
	case x.busy:
		core.Require(x.id, len(x.queued) >= queuedMax || !responded && len(x.t.Out.Records) == 0, "a request waits for the request in flight")
		return false
	}
	core.Want(x.id, "the result of a change of share offsets", code, want)
	return want == kafka.ErrNone
}

func (x *transition) checkAlter(r *kmsg.AlterShareGroupOffsetsRequest, response kmsg.Response) {
	resp, _ := response.(*kmsg.AlterShareGroupOffsetsResponse)
	if len(r.AppendTo(nil)) > 1<<13 || !x.checkIdle(cmp.Or(resp, &kmsg.AlterShareGroupOffsetsResponse{}).ErrorCode, resp != nil, true) {
		return
	}
	var want []state.Op
	var seen modern.Assignment
	for _, topic := range r.Topics {
		id, _ := x.t.Cluster.ID(topic.Topic)
		for _, asked := range topic.Partitions {
			p := modern.Partition{Topic: id, Index: asked.Partition}
			if modern.PartitionsOf(x.t.Cluster, []string{topic.Topic}).Contains(p) && !slices.Contains(seen, p) && asked.StartOffset >= -1 && asked.StartOffset <= offsetMax {
				seen, want = append(seen, p), append(want, x.wantOp(kmsg.InitializeShareGroupState, p, asked.StartOffset))
			}
		}
	}
	core.Want(x.id, "the effect of AlterShareGroupOffsets", []any{x.ops(), resp == nil, x.t.find(x.id).epoch > x.epoch}, []any{want, len(want) > 0, true})
}

func (x *transition) checkDeleteOffsets(r *kmsg.DeleteShareGroupOffsetsRequest, response kmsg.Response) {
	resp, _ := response.(*kmsg.DeleteShareGroupOffsetsResponse)
	if !x.checkIdle(cmp.Or(resp, &kmsg.DeleteShareGroupOffsetsResponse{}).ErrorCode, resp != nil, false) {
		return
	}
	var names []string
	for _, topic := range r.Topics {
		if id, _ := x.t.Cluster.ID(topic.Topic); x.parts.names[id] != "" {
			names = append(names, topic.Topic)
		}
	}
	var want []state.Op
	deleted := modern.PartitionsOf(x.t.Cluster, names)
	for _, p := range deleted {
		want = append(want, x.wantOp(kmsg.DeleteShareGroupState, p, 0))
	}
	kept := x.parts.initialized.Filter(func(p modern.Partition) bool { return !deleted.Contains(p) })
	core.Want(x.id, "the effect of DeleteShareGroupOffsets", []any{x.ops(), resp == nil, x.t.find(x.id).parts.initialized}, []any{want, len(want) > 0, kept})
}
