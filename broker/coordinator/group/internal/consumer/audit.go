package consumer

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
)

// Stored implements core.AuditedGroup.
func (g *Group) Stored() ([]any, bool) {
	out := []any{core.TypeConsumer, g.epoch, g.hash, max(g.target.Epoch, modern.EpochInitial)}
	if len(g.members) == 0 {
		out = append(out, g.target.ComputedAt)
	}
	for _, id := range modern.SortedKeys(g.members) {
		out = append(out, id, g.members[id].profile, g.members[id].progress)
	}
	for _, id := range modern.SortedKeys(g.target.Members) {
		if a := g.target.Members[id]; len(a) > 0 || g.members[id] == nil {
			out = append(out, id, a)
		}
	}
	for _, regex := range modern.SortedKeys(g.patterns) {
		if p := g.patterns[regex]; p.resolved {
			out = append(out, regex, p.topics)
		}
	}
	return out, true
}

// View implements core.AuditedGroup.
func (g *Group) View() core.View {
	v := core.View{Listing: core.Listing{Type: "consumer", ProtocolType: "consumer", State: "Stable"}, Members: map[string]core.MemberView{}, Topics: g.allTopics()}
	for id, mb := range g.members { //det:ok fills sets
		held := mb.progress
		v.Members[id] = core.MemberView{InstanceID: mb.instanceID, Epoch: mb.epoch, Classic: mb.classic != nil, Since: func(topic string, index int32) (int32, bool) {
			for _, has := range slices.Concat(held.assigned, held.revoking) {
				if name, _ := g.m.Cluster.Name(has.Topic); name == topic && has.Index == index {
					return has.epoch, true
				}
			}
			return 0, false
		}}
		if v.Timers = append(v.Timers, &mb.session, &mb.deadline, &mb.syncDeadline); mb.phase != phaseStable || mb.epoch != g.target.Epoch {
			v.State = "Reconciling"
		}
	}
	if len(g.members) == 0 {
		v.State, v.EmptySince = "Empty", g.target.ComputedAt
	} else if g.epoch > g.target.Epoch {
		v.State = "Assigning"
	}
	return v
}

// allTopics returns the topics that the members name or that a resolved regular expression matches.
func (g *Group) allTopics() (names []string) {
	for _, mb := range g.members { //det:ok sorted below
		names = append(names, mb.topics...)
	}
	for _, p := range g.patterns { //det:ok sorted below
		names = append(names, p.topics...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// topicsOf returns the sorted topics that a member subscribes to.
func (g *Group) topicsOf(mb *member) []string {
	if p := g.patterns[mb.regex]; p != nil {
		return sortedSet(slices.Concat(mb.topics, p.topics))
	}
	return mb.topics
}

// AuditState implements core.AuditedGroup.
func (g *Group) AuditState() {
	subscribed, assignors, protocols, regexes := counter{}, counter{}, counter{}, counter{}
	var static, classics, behind, held int
	for _, id := range modern.SortedKeys(g.members) {
		mb := g.members[id]
		g.auditMember(mb)
		for _, name := range mb.topics {
			subscribed[name]++
		}
		if regexes[mb.regex]++; mb.assignor != nil {
			assignors[*mb.assignor]++
		}
		if mb.instanceID != nil {
			static++
		}
		if mb.classic != nil {
			classics++
			for _, name := range sortedSet(mb.classic.names()) {
				protocols[name]++
			}
		}
		if held += len(mb.assigned) + len(mb.revoking); mb.phase != phaseStable || mb.epoch != g.target.Epoch {
			behind++
		}
	}
	for regex, p := range g.patterns { //det:ok only counts
		core.Want(g.id, "the number of members with a regular expression", p.members, regexes[regex])
		_, watched := g.m.patterns[p]
		core.Require(g.id, watched == (p.compiled != nil) && (!p.resolving || g.m.HasJobs()), "a regular expression follows the topics")
		for _, name := range p.topics {
			subscribed[name]++
		}
	}
	core.Want(g.id, "the index of the members",
		[]any{g.subscribed, g.assignors, g.protocols, len(g.static), g.classics, g.behind, len(g.owners)},
		[]any{subscribed, assignors, protocols, static, classics, behind, held})
	core.Want(g.id, "the listing", g.Listing(), g.View().Listing)
}

func (g *Group) auditMember(mb *member) {
	core.Require(g.id, mb.session.Armed(), "a member has a session")
	core.Require(g.id, mb.instanceID == nil || g.static[*mb.instanceID] == mb, "a static member is found by its instance ID")
	core.Require(g.id, mb.regex == "" || g.patterns[mb.regex] != nil, "a regular expression has a pattern")
	for _, set := range [...]owned{mb.assigned, mb.revoking} {
		for i, p := range set {
			core.Require(g.id, g.owners[p.Partition] == mb && (i == 0 || set[i-1].Compare(p.Partition) < 0), "a partition has one owner")
		}
	}
	if mb.classic == nil {
		core.Want(g.id, "the existence of a deadline for a revocation", mb.deadline.Armed(), len(mb.revoking) > 0)
		core.Require(g.id, !mb.syncDeadline.Armed(), "only a classic member must sync")
	}
}

func (p *classicProfile) names() (names []string) {
	for _, protocol := range p.protocols {
		names = append(names, protocol.Name)
	}
	return names
}

// AuditReply compares a description with the group.
func (m *Type) AuditReply(req kmsg.Request, resp kmsg.Response) {
	r, ok := resp.(*kmsg.ConsumerGroupDescribeResponse)
	if !ok {
		return
	}
	ids := req.(*kmsg.ConsumerGroupDescribeRequest).Groups
	core.Want("", "the number of described groups", len(r.Groups), len(ids))
	for i, id := range ids {
		g, got := m.find(id), r.Groups[i]
		if g == nil {
			core.Want(id, "the description", []any{got.Group, got.ErrorCode}, []any{id, kafka.ErrGroupIDNotFound})
			continue
		}
		core.Want(id, "the description", []any{got.Group, got.ErrorCode, got.State, got.Epoch, got.AssignmentEpoch, len(got.Members)},
			[]any{id, 0, g.View().State, g.epoch, g.target.Epoch, len(g.members)})
		for _, one := range got.Members {
			mb := g.members[one.MemberID]
			held := modern.NewAssignment(slices.Concat(mb.assigned.partitions(), mb.revoking.partitions()))
			core.Want(id, "the description of a member",
				[]any{one.InstanceID, one.RackID, one.MemberEpoch, one.ClientID, one.SubscribedTopics, one.SubscribedTopicRegex, one.MemberType == 0, flatten(one.Assignment), flatten(one.TargetAssignment)},
				[]any{mb.instanceID, mb.rack, mb.epoch, mb.clientID, mb.topics, &mb.regex, mb.classic != nil, held.Existing(m.Cluster), g.target.Members[mb.id].Existing(m.Cluster)})
		}
	}
}

func flatten(a kmsg.Assignment) (out modern.Assignment) {
	for _, t := range a.TopicPartitions {
		out = out.Append(t.TopicID, t.Partitions)
	}
	return out
}
