package consumer

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// transition checks one step of a consumer group against KIP-848. The embedded Group is a copy from before the step,
// without indexes.
type transition struct {
	*Group
	view core.View
	// upgraded, generation and rebalancing describe the classic group that has the ID.
	upgraded    []classic.Member
	generation  int32
	rebalancing bool
}

// AuditStep implements core.AuditedType.
func (m *Type) AuditStep(id string, req *coord.Request) func(kmsg.Response) {
	g, r := m.find(id), (*heartbeat)(nil)
	if req != nil {
		r, _ = req.Body.(*heartbeat)
	}
	if r == nil && (g == nil || len(g.members) == 0) {
		return nil
	}
	t := &transition{Group: m.snapshot(id, g), view: m.ViewOf(id)}
	if old, ok := m.Groups.Find(id).(*classic.Group); ok {
		t.upgraded, t.generation, t.rebalancing = old.Members(), old.Generation(), old.State() != classic.Stable
	}
	check := t.checkOf(req)
	if check == nil {
		return nil
	}
	return func(resp kmsg.Response) {
		check(resp)
		t.checkDeadlines(renewer(req, resp))
	}
}

func (t *transition) checkOf(req *coord.Request) func(kmsg.Response) {
	if req == nil {
		return func(kmsg.Response) { t.checkTimeouts() }
	}
	switch r := req.Body.(type) {
	case *heartbeat:
		asked := *r
		return func(resp kmsg.Response) { t.checkHeartbeat(req, &asked, resp.(*kmsg.ConsumerGroupHeartbeatResponse)) }
	case *kmsg.JoinGroupRequest:
		return func(resp kmsg.Response) { t.checkJoin(req, r, resp.(*kmsg.JoinGroupResponse)) }
	case *kmsg.SyncGroupRequest:
		return func(resp kmsg.Response) { t.checkSync(r, resp.(*kmsg.SyncGroupResponse)) }
	case *kmsg.HeartbeatRequest:
		return func(resp kmsg.Response) { t.checkClassicHeartbeat(r, resp.(*kmsg.HeartbeatResponse)) }
	case *kmsg.LeaveGroupRequest:
		return func(resp kmsg.Response) { t.checkLeave(r, resp.(*kmsg.LeaveGroupResponse)) }
	}
	return nil
}

// snapshot copies g, which may be nil.
func (m *Type) snapshot(id string, g *Group) *Group {
	out := &Group{m: m, id: id, epoch: 1, target: modern.Target[modern.Assignment]{Epoch: 1}, members: map[string]*member{}, patterns: map[string]*pattern{}}
	if g == nil {
		return out
	}
	out.epoch, out.hash, out.target = g.epoch, g.hash, g.target.Snapshot()
	for id, mb := range g.members { //det:ok fills a map
		out.members[id] = new(*mb)
	}
	for regex, p := range g.patterns { //det:ok fills a map
		out.patterns[regex] = new(*p)
	}
	return out
}

// checkTimeouts checks a step that removes members or resolves regular expressions.
func (t *transition) checkTimeouts() {
	after := t.m.ViewOf(t.id)
	var removed []string
	for _, id := range modern.SortedKeys(t.members) {
		if _, stays := after.Members[id]; !stays {
			mb := t.members[id]
			late := t.m.Expired(&mb.session) || t.m.Expired(&mb.deadline) || t.m.Expired(&mb.syncDeadline)
			core.Require(t.id, late || mb.rebalanceTimeout <= 0, "a timer removes only a member that is late")
			removed = append(removed, id)
		}
	}
	g := t.m.find(t.id)
	if len(removed) > 0 && len(after.Members) > 0 {
		t.checkRemoved(removed...)
	}
	for _, regex := range modern.SortedKeys(t.patterns) {
		if old := t.patterns[regex]; g != nil && old.resolving && g.patterns[regex] != nil && !g.patterns[regex].resolving {
			p := g.patterns[regex]
			core.Require(t.id, p.resolved && (slices.Equal(old.topics, p.topics) || g.epoch > t.epoch), "other matching topics start an epoch")
			t.checkResolved(p)
		}
	}
}

// checkResolved compares the topics of a pattern with the topics that exist. A deleted topic may remain.
func (t *transition) checkResolved(p *pattern) {
	re, err := regexp.Compile(p.regex)
	if err != nil {
		return
	}
	re.Longest()
	for name := range t.m.Cluster.TopicNames() {
		listed, matches := slices.Contains(p.topics, name), re.FindString(name) == name
		core.Require(t.id, listed == matches || matches && (p.outdated || p.authorizer != nil), "a regular expression has the topics that it matches")
	}
}

// checkRemoved checks the group after the removal of members.
func (t *transition) checkRemoved(ids ...string) {
	staying := slices.DeleteFunc(modern.SortedKeys(t.members), func(id string) bool { return slices.Contains(ids, id) })
	after := t.m.ViewOf(t.id)
	core.Want(t.id, "the list of members", modern.SortedKeys(after.Members), staying)
	onlyClassic := len(staying) > 0 && !slices.ContainsFunc(staying, func(id string) bool { return t.members[id].classic == nil })
	downgrades := onlyClassic && t.settings().Downgrade && len(staying) <= t.m.classic.Config.MaxSize
	if t.m.classic.MemberBytes < 1<<14 {
		core.Want(t.id, "the need to downgrade", after.Type == core.TypeClassic, downgrades)
	}
	g := t.m.find(t.id)
	if g == nil {
		core.Want(t.id, "the state after a downgrade", after.State, "PreparingRebalance")
		t.checkDowngraded("")
		return
	}
	core.Require(t.id, g.epoch > t.epoch && (len(staying) > 0 || g.target.Epoch == g.epoch && len(g.target.Members) == 0), "a removal starts an epoch")
	core.Require(t.id, len(staying) > 0 || g.target.ComputedAt == t.m.Now.Wall, "an empty group knows when it became empty")
	t.checkPatternsUsed(g)
}

func (t *transition) checkPatternsUsed(g *Group) {
	for _, p := range g.patterns { //det:ok only checks
		core.Require(t.id, p.members > 0, "an unused regular expression is removed")
	}
}

// heartbeatCode returns the error with which the group rejects a valid heartbeat.
func (t *transition) heartbeatCode(r *heartbeat) kafka.ErrorCode {
	v, set, joins := t.view, t.settings(), r.MemberEpoch == 0
	mb, known := v.Members[r.MemberID]
	holder := v.Holder(r.InstanceID)
	switch {
	case v.Type != core.TypeConsumer && (!joins || v.Type != "" && v.Type != core.TypeClassic):
		return kafka.ErrGroupIDNotFound
	case v.Type == core.TypeClassic && v.State != "Empty" && (!set.Upgrade || v.ProtocolType != "consumer" || len(v.Members) > set.MaxSize):
		return kafka.ErrGroupIDNotFound
	case r.MemberEpoch < 0:
		return v.Identify(r.MemberID, r.InstanceID)
	case !known && holder == "" && len(v.Members) >= set.MaxSize:
		return kafka.ErrGroupMaxSizeReached
	case joins && (holder == "" || holder == r.MemberID):
		return kafka.ErrNone
	case joins && !v.Members[holder].Classic && v.Members[holder].Epoch != -2:
		return kafka.ErrUnreleasedInstanceID
	case joins && !known:
		return kafka.ErrNone
	case v.Identify(r.MemberID, r.InstanceID) != kafka.ErrNone || r.MemberEpoch == mb.Epoch:
		return v.Identify(r.MemberID, r.InstanceID)
	}
	old := t.members[r.MemberID]
	foreign := func(p modern.Partition) bool { return !old.assigned.partitions().Contains(p) }
	if r.MemberEpoch < old.epoch && r.MemberEpoch == old.previousEpoch && r.Topics != nil && !slices.ContainsFunc(claimed(r.Topics), foreign) {
		return kafka.ErrNone
	}
	return kafka.ErrFencedMemberEpoch
}

func claimed(c claim) (out modern.Assignment) {
	for _, t := range c {
		out = out.Append(t.TopicID, t.Partitions)
	}
	return out
}

func (t *transition) checkHeartbeat(req *coord.Request, r *heartbeat, resp *kmsg.ConsumerGroupHeartbeatResponse) {
	got := kafka.ErrorCode(resp.ErrorCode)
	switch got {
	case kafka.ErrUnknownServerError:
		core.Require(t.id, len(r.AppendTo(nil)) > 1<<14 || len(modern.PartitionsOf(t.m.Cluster, r.SubscribedTopicNames)) > 1000, "a small member fits into a batch")
		return
	case kafka.ErrInvalidRequest, kafka.ErrUnsupportedVersion, kafka.ErrUnsupportedAssignor, kafka.ErrInvalidRegularExpression:
	case kafka.ErrGroupIDNotFound:
		core.Require(t.id, t.heartbeatCode(r) == got || !t.upgradable(), "a heartbeat finds its group")
	default:
		core.Want(t.id, "the result of a heartbeat", got, t.heartbeatCode(r))
	}
	switch {
	case got != kafka.ErrNone:
		core.Require(t.id, len(t.m.Out.Records) == 0 && t.m.ViewOf(t.id).Listing == t.view.Listing, "a rejected heartbeat changes nothing")
		return
	case r.MemberEpoch == -1:
		t.checkRemoved(r.MemberID)
	case r.MemberEpoch == -2:
		g := t.m.find(t.id)
		mb, old := g.members[r.MemberID], t.members[r.MemberID]
		core.Want(t.id, "a static member that has left", []any{g.epoch, mb.epoch, mb.assigned.partitions(), len(mb.revoking)}, []any{t.epoch, -2, old.assigned.partitions(), 0})
		core.Require(t.id, !slices.ContainsFunc(mb.assigned, func(p grant) bool { return p.epoch != 0 }), "the successor of a static member may commit with any epoch")
	default:
		t.checkAccepted(req, r, resp)
		return
	}
	core.Want(t.id, "the response to a member that leaves", []any{resp.MemberID, resp.MemberEpoch}, []any{&r.MemberID, r.MemberEpoch})
}

// predecessor returns the member before the step, or the static member that it replaces, or a new member.
func (t *transition) predecessor(id string, instanceID *string, joins bool) (old member, replaced string) {
	if holder := t.view.Holder(instanceID); joins && holder != "" {
		old = *t.members[holder]
		old.epoch, old.previousEpoch = 0, 0
		return old, holder
	}
	if mb := t.members[id]; mb != nil {
		return *mb, ""
	}
	return member{profile: profile{rebalanceTimeout: -1}, progress: progress{previousEpoch: -1}}, ""
}

func (t *transition) checkAccepted(req *coord.Request, r *heartbeat, resp *kmsg.ConsumerGroupHeartbeatResponse) {
	g := t.m.find(t.id)
	mb := g.members[*resp.MemberID]
	core.Require(t.id, mb != nil && mb.id != "" && cmp.Or(r.MemberID, mb.id) == mb.id, "a heartbeat returns its member")
	if t.view.Type == core.TypeClassic && t.view.State != "Empty" {
		t.upgrade()
	}
	old, replaced := t.predecessor(mb.id, r.InstanceID, r.MemberEpoch == 0)
	want := profile{
		instanceID: cmp.Or(r.InstanceID, old.instanceID), rack: cmp.Or(r.RackID, old.rack), assignor: cmp.Or(r.ServerAssignor, old.assignor),
		clientID: req.ClientID, clientHost: req.ClientHost, topics: old.topics, regex: *cmp.Or(r.SubscribedTopicRegex, &old.regex), rebalanceTimeout: old.rebalanceTimeout,
	}
	if r.SubscribedTopicNames != nil {
		want.topics = slices.Compact(slices.Sorted(slices.Values(r.SubscribedTopicNames)))
	}
	if r.RebalanceTimeoutMillis != -1 {
		want.rebalanceTimeout = r.RebalanceTimeoutMillis
	}
	core.Want(t.id, "a member after its heartbeat", mb.profile, want)
	t.checkUpdate(g, mb, &old, replaced, r.Topics)
	t.m.WantDeadline(t.id, "the session", &mb.session, t.settings().SessionTimeout)
	if len(mb.revoking) > 0 && !core.Alike(mb.progress, old.progress) {
		t.m.WantDeadline(t.id, "a revocation", &mb.deadline, core.Millis(mb.rebalanceTimeout))
	} else if len(mb.revoking) > 0 && replaced == "" && old.classic == nil {
		core.WantUnmoved(t.id, "a revocation", &mb.deadline, &old.deadline)
	}
	if p := g.patterns[mb.regex]; p != nil && !p.resolving && p.compiled != nil {
		core.Require(t.id, p.resolved && (!p.outdated || t.m.Now.Mono.Sub(p.resolvedAt) < resolveIntervalMin), "a heartbeat resolves an outdated regular expression")
		t.checkResolved(p)
	} else if before := t.patterns[mb.regex]; p != nil && before != nil && before.compiled != nil && !before.resolving {
		core.Require(t.id, t.m.Now.Mono.Sub(before.resolvedAt) >= resolveIntervalMin, "resolutions have a minimum interval")
	}
	core.Want(t.id, "a response", []any{resp.MemberEpoch, core.Millis(resp.HeartbeatIntervalMillis)}, []any{mb.epoch, t.settings().HeartbeatInterval})
	full := r.RebalanceTimeoutMillis != -1 && r.Topics != nil && (r.SubscribedTopicNames != nil || r.SubscribedTopicRegex != nil)
	missed := r.MemberEpoch != old.epoch && r.MemberEpoch != mb.epoch
	core.Want(t.id, "the presence of an assignment", resp.Assignment != nil, full || missed || !slices.Equal(old.assigned, mb.assigned))
	if resp.Assignment != nil {
		var got modern.Assignment
		for _, topic := range resp.Assignment.Topics {
			got = got.Append(topic.TopicID, topic.Partitions)
		}
		core.Want(t.id, "the assignment in a response", got, mb.assigned.partitions())
	}
}

// checkUpdate checks the epochs and the assignments after a member of either protocol has joined or reported.
func (t *transition) checkUpdate(g *Group, mb, old *member, replaced string, c claim) {
	if replaced != "" {
		target := t.target.Members[replaced]
		delete(t.target.Members, replaced)
		t.target.Set(mb.id, target)
	}
	others := 0
	for _, id := range modern.SortedKeys(t.members) {
		if before, now := t.members[id], g.members[id]; id != mb.id && id != replaced {
			others++
			core.Require(t.id, now != nil && now.progress.same(before.progress) && (t.upgraded == nil || core.Alike(now.profile, before.profile)), "a request changes only its member")
		}
	}
	core.Want(t.id, "the number of members", len(g.members), others+1)
	hash := modern.FreshHash(t.m.Cluster, g.allTopics())
	core.Want(t.id, "the hash of the topics", g.hash, hash)
	resubscribed, p := !slices.Equal(old.topics, mb.topics) || old.regex != mb.regex, g.patterns[mb.regex]
	needed := hash != t.hash || !slices.Equal(old.topics, mb.topics) || old.regex != mb.regex && (old.regex != "" || p.resolved) ||
		t.preferred() != g.preferred() || !core.Alike(old.rack, mb.rack) && (old.epoch != 0 || replaced != "")
	core.Want(t.id, "the start of an epoch", g.epoch > t.epoch, needed)
	if old.regex != mb.regex {
		t.checkPatternsUsed(g)
	}
	due := t.target.Epoch < g.epoch && (len(t.members) == 0 || t.target.Rested(t.m.Step, t.settings().AssignmentInterval))
	if core.Want(t.id, "the computation of a target", g.target.Epoch != t.target.Epoch, due); due {
		core.Want(t.id, "a new target", []any{g.target.Epoch, g.target.ComputedAt}, []any{g.epoch, t.m.Now.Wall})
		g.auditTarget(t.target.Members)
	} else {
		core.Want(t.id, "a member's target", g.target.Members[mb.id], t.target.Members[mb.id])
	}
	core.Want(t.id, "a member's progress", mb.progress, g.wantProgress(mb, old.progress, c, resubscribed))
}

func (p progress) same(q progress) bool {
	return p.epoch == q.epoch && p.previousEpoch == q.previousEpoch && p.phase == q.phase && slices.Equal(p.assigned, q.assigned) && slices.Equal(p.revoking, q.revoking)
}

// wantProgress returns the step that Kafka's CurrentAssignmentBuilder takes from old.
func (g *Group) wantProgress(mb *member, old progress, c claim, resubscribed bool) progress {
	reported, topics := claimed(c), g.topicsOf(mb)
	holds := func(set owned) bool {
		return len(set) > 0 && c == nil || slices.ContainsFunc(set, func(p grant) bool { return slices.Contains(reported, p.Partition) })
	}
	subscribed := func(p modern.Partition) bool {
		name, exists := g.m.Cluster.Name(p.Topic)
		return exists && slices.Contains(topics, name)
	}
	if old.phase == phaseStable && old.epoch == g.target.Epoch || old.phase == phaseUnrevoked && (c == nil || holds(old.revoking)) {
		if kept, lost := old.assigned.split(subscribed); resubscribed && len(lost) > 0 {
			if old.assigned, old.previousEpoch = kept, old.epoch; holds(lost) || holds(old.revoking) {
				old.phase, old.revoking = phaseUnrevoked, union(lost, old.revoking)
			}
		}
		return old
	}
	target := g.target.Members[mb.id].Filter(subscribed)
	kept, lost := old.assigned.split(func(p modern.Partition) bool { return slices.Contains(target, p) })
	if holds(lost) {
		return progress{old.epoch, old.epoch, phaseUnrevoked, kept, lost}
	}
	next := progress{epoch: g.target.Epoch, previousEpoch: old.epoch}
	for _, p := range target {
		if i := slices.IndexFunc(kept, func(has grant) bool { return has.Partition == p }); i >= 0 {
			next.assigned = append(next.assigned, kept[i])
		} else if g.heldByOther(mb.id, p) {
			next.phase = phaseUnreleased
		} else {
			next.assigned = append(next.assigned, grant{p, next.epoch})
		}
	}
	return next
}

func (g *Group) heldByOther(id string, p modern.Partition) bool {
	for _, other := range g.members { //det:ok any member decides
		if other.id != id && (other.assigned.contains(p) || other.revoking.contains(p)) {
			return true
		}
	}
	return false
}
