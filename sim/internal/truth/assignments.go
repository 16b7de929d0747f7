package truth

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file checks the assignments that a coordinator computes, as the members see them. Once a group has
// settled, no member has a partition that it has not asked for, and each partition that a member has asked
// for has an owner.

// audience is what the clients of a coordinator have sent and received since its load.
type audience struct {
	members map[named]*view
	waiting map[kmsg.Request]arrival // the requests without a response
	// opened is Ledger.opened before the latest request. The coordinator knows the partitions that its
	// own process had opened by then.
	opened int
	// epochs holds the value of opened at the start of each group's epoch.
	epochs map[string]int
}

// arrival is a request before the coordinator handles it. The coordinator may then fill in a new member ID.
type arrival struct {
	tip      *batch
	sender   named
	ofMember bool
}

// view is a member as its client knows it. A part is nil if it is unknown, and the log then stands in for it.
type view struct {
	waiting  int // requests without a response
	topics   []string
	pattern  *string
	assigned []probe.Partition
}

// groupEpoch is an epoch or a generation of a group.
type groupEpoch struct {
	group string
	epoch int32
}

func newAudience() *audience {
	return &audience{members: map[named]*view{}, waiting: map[kmsg.Request]arrival{}, epochs: map[string]int{}}
}

// viewOf returns the view of a member, which it creates if necessary.
func (a *audience) viewOf(who named) *view {
	if a.members[who] == nil {
		a.members[named{strings.Clone(who.group), strings.Clone(who.id)}] = &view{}
	}
	return a.members[who]
}

// senderOf returns the member that has sent a join, a sync or a heartbeat.
func senderOf(req kmsg.Request) (who named, ok bool) {
	if sync, isSync := req.(*kmsg.SyncGroupRequest); isSync {
		return named{sync.Group, sync.MemberID}, true
	}
	b, ok := beatOf(req)
	return b.named, ok
}

// noteRequest records a request that the coordinator is about to handle.
func (r *replica) noteRequest(req kmsg.Request) {
	a := r.audience
	if a == nil {
		return
	}
	r.p.ledger.mu.Lock()
	defer r.p.ledger.mu.Unlock()
	who, ok := senderOf(req)
	a.waiting[req], a.opened = arrival{r.tip, who, ok}, r.p.ledger.opened
	if ok {
		a.viewOf(who).waiting++
	}
}

// checkAudience checks a response to a request that the coordinator has handled since its load.
func (r *observer) checkAudience(req kmsg.Request, resp kmsg.Response) {
	if r.audience == nil {
		return
	}
	before, handled := r.audience.waiting[req]
	if !handled {
		return
	}
	delete(r.audience.waiting, req)
	if why := cmp.Or(r.wrongRejection(before.tip, req, resp), r.p.ledger.wrongGrant(resp)); why != "" {
		r.p.violation("wrong-response", "n%d responds to %s v%d, but %s", r.Node, kmsg.NameForKey(req.Key()), req.GetVersion(), why)
	}
	if before.ofMember {
		r.audience.noteResponse(before.sender, req, resp)
		r.checkAssignment(before.sender.group)
	}
}

// noteResponse updates the view of the member that has sent a request.
func (a *audience) noteResponse(who named, req kmsg.Request, resp kmsg.Response) {
	v := a.viewOf(who)
	v.waiting--
	switch resp := resp.(type) {
	case *kmsg.ConsumerGroupHeartbeatResponse:
		req := req.(*kmsg.ConsumerGroupHeartbeatRequest)
		if req.SubscribedTopicRegex != nil {
			v.pattern = new(strings.Clone(*req.SubscribedTopicRegex))
		}
		v.takeBeat(resp.ErrorCode, req.MemberEpoch, req.SubscribedTopicNames, resp.Assignment != nil)
		for i := 0; resp.Assignment != nil && i < len(resp.Assignment.Topics); i++ {
			v.give(resp.Assignment.Topics[i].TopicID, resp.Assignment.Topics[i].Partitions)
		}
	case *kmsg.ShareGroupHeartbeatResponse:
		req := req.(*kmsg.ShareGroupHeartbeatRequest)
		v.takeBeat(resp.ErrorCode, req.MemberEpoch, req.SubscribedTopicNames, resp.Assignment != nil)
		for i := 0; resp.Assignment != nil && i < len(resp.Assignment.TopicPartitions); i++ {
			v.give(resp.Assignment.TopicPartitions[i].TopicID, resp.Assignment.TopicPartitions[i].Partitions)
		}
	case *kmsg.JoinGroupResponse:
		v.topics, v.pattern, v.assigned = nil, nil, nil
		if protocols := req.(*kmsg.JoinGroupRequest).Protocols; resp.ErrorCode == 0 && len(protocols) > 0 {
			v = a.viewOf(named{who.group, resp.MemberID})
			v.topics, v.assigned = subscriptionOf(string(protocols[0].Metadata)), nil
		}
	case *kmsg.SyncGroupResponse:
		if resp.ErrorCode == 0 {
			v.assigned = assignmentOf(string(resp.MemberAssignment))
		}
	}
}

// takeBeat applies a heartbeat that may list topics, and whose response may start a new assignment. A request
// that has failed may still have taken effect.
func (v *view) takeBeat(code int16, epoch int32, topics []string, assigns bool) {
	if code != 0 || epoch < 0 {
		v.topics, v.pattern, v.assigned = nil, nil, nil
		return
	}
	if topics != nil || epoch == 0 {
		v.topics = cloneNames(topics)
	}
	if assigns || epoch == 0 {
		v.assigned = []probe.Partition{}
	}
}

func (v *view) give(topic [16]byte, indexes []int32) {
	for _, index := range indexes {
		v.assigned = append(v.assigned, probe.Partition{TopicID: topic, Index: index})
	}
}

// cloneNames copies names out of the buffer of a request.
func cloneNames(names []string) []string {
	clone := slices.Clone(names)
	for i := range clone {
		clone[i] = strings.Clone(clone[i])
	}
	return clone
}

// subscriptionOf returns the topics in the metadata of a classic member, or nil if it is malformed.
func subscriptionOf(metadata string) []string {
	var m kmsg.ConsumerMemberMetadata
	if m.ReadFrom([]byte(metadata)) != nil {
		return nil
	}
	return append([]string{}, m.Topics...)
}

// assignmentOf returns the partitions in the assignment of a classic member, or nil if it is malformed. They
// have no topic IDs.
func assignmentOf(assignment string) []probe.Partition {
	var a kmsg.ConsumerMemberAssignment
	if a.ReadFrom([]byte(assignment)) != nil {
		return nil
	}
	list := []probe.Partition{}
	for _, t := range a.Topics {
		for _, index := range t.Partitions {
			list = append(list, probe.Partition{Topic: t.Topic, Index: index})
		}
	}
	return list
}

// noteEpoch records a change of a group. The leader of a classic group assigns whatever it likes, and an upgrade
// keeps its assignment until the next epoch.
func (r *replica) noteEpoch(id string, before, g probe.Group) {
	if g.Type == classicGroup && before.Type != consumerGroup {
		r.p.byLeader[groupEpoch{id, g.Epoch}] = true
	}
	if r.audience != nil && g.Epoch != before.Epoch {
		r.audience.epochs[id] = r.audience.opened
	}
}

// checkAssignment checks a group if it has settled in an epoch that this coordinator has started.
func (r *observer) checkAssignment(id string) {
	p, c := r.p, &r.p.groups
	opened, started := r.audience.epochs[id]
	if !started || p.newest.LeaderEpoch > r.state.LeaderEpoch {
		return
	}
	c.advance(offsetsTopic, r.tip)
	g := c.Groups[id]
	if p.byLeader[groupEpoch{id, g.Epoch}] || !r.settled(id, g) {
		return
	}
	p.ledger.checks["assignments"]++
	if why := r.wrongAssignment(id, g, opened); why != "" {
		p.violation("wrong-assignment", "the %s group %q on n%d has settled in epoch %d, but %s", g.Type, id, r.Node, g.Epoch, why)
	}
}

// settled reports whether no member of a group waits for another assignment.
func (r *observer) settled(id string, g probe.Group) bool {
	if g.Type == classicGroup { // its rebalances are not in the log
		stable, described := r.source.Coordinator().Groups[id]
		return described && stable.Epoch == g.Epoch
	}
	for member, m := range g.Members { //det:ok any member decides
		if m.Epoch != g.Epoch || r.p.groups.details[named{id, member}].reconciling {
			return false
		}
	}
	return g.Type == consumerGroup || g.Type == shareGroup
}

// seenBy returns the subscription and the assignment of a member as its client knows them.
func (r *replica) seenBy(who named, g probe.Group) view {
	m := g.Members[who.id]
	seen := view{topics: strings.Split(m.Subscription, ","), assigned: m.Assigned}
	if g.Type == classicGroup {
		seen = view{topics: subscriptionOf(m.Subscription), assigned: assignmentOf(m.Assignment)}
	}
	seen.pattern = new("")
	if g.Type == consumerGroup {
		*seen.pattern = r.p.groups.details[who].pattern
	}
	v := r.audience.members[who]
	if v != nil && v.waiting == 0 && v.pattern != nil {
		seen.pattern = v.pattern
	}
	if v != nil && v.waiting == 0 && v.topics != nil {
		seen.topics = v.topics
	}
	if v != nil && v.waiting == 0 && v.assigned != nil {
		seen.assigned = v.assigned
	}
	return seen
}

// wrongAssignment describes a partition with a wrong owner or without one, or returns "".
func (r *replica) wrongAssignment(id string, g probe.Group, opened int) string {
	members := slices.Sorted(maps.Keys(g.Members))
	views := make([]view, len(members))
	for i, member := range members {
		views[i] = r.seenBy(named{id, member}, g)
	}
	for _, other := range r.p.ledger.partitions {
		local := other.replicaOn(r.Node)
		if local == nil || local.Number != r.Number || local.closed || local.ordinal > opened {
			continue
		}
		wanted, owned := false, false
		for i, v := range views {
			subscribes, owns := slices.Contains(v.topics, other.Topic), slices.ContainsFunc(v.assigned, other.is)
			if owns && !subscribes && !r.p.ledger.patterns.match(*v.pattern, other.Topic) {
				return fmt.Sprintf("%q has %s, but subscribes to %v and the expression %q", members[i], other.name, v.topics, *v.pattern)
			}
			wanted, owned = wanted || subscribes, owned || owns
		}
		// A share group assigns a partition only after its state is initialized, and a regular expression is resolved
		// in the background. Both have a deadline.
		if wanted && !owned && g.Type != shareGroup && !r.p.ledger.cfg.Deleted(other.TopicID) {
			return fmt.Sprintf("no member has %s: the members %q see %v, and the log has %v", other.name, members, views, g.Members)
		}
	}
	return ""
}

// is reports whether an assignment names the partition, by the name or the ID of its topic.
func (p *partition) is(assigned probe.Partition) bool {
	return assigned.Index == p.Index && (assigned.TopicID == p.TopicID || assigned.Topic == p.Topic)
}
