package causes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file has the causes that are in a coordinator's own state of a group. The checker beliefs compares
// that state with the log.

// roster is a coordinator's groups at a time. It omits the classic groups that are empty or rebalancing.
type roster struct {
	At     time.Duration
	Groups map[string]probe.Group
	Types  map[string]string // of all groups
}

// hold is the time from a coordinator's receipt of a JoinGroup or SyncGroup request until its response.
type hold struct {
	Key           kmsg.Key
	Group, Member string
	From, To      time.Duration
}

// dependsOnGroup reports whether a request may be rejected because of its group's members or type.
func dependsOnGroup(req kmsg.Request) bool {
	switch r := req.(type) {
	case *kmsg.ShareGroupHeartbeatRequest:
		return r.MemberEpoch == 0
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return r.MemberEpoch == 0
	case *kmsg.StreamsGroupHeartbeatRequest:
		return r.MemberEpoch == 0
	}
	return slices.Contains(apis{kmsg.JoinGroup, kmsg.DeleteGroups, kmsg.OffsetDelete, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets}, kmsg.Key(req.Key()))
}

// asksToRejoin reports whether a response has REBALANCE_IN_PROGRESS for a member that has joined.
func asksToRejoin(resp kmsg.Response) bool {
	switch r := resp.(type) {
	case *kmsg.HeartbeatResponse:
		return r.ErrorCode == int16(kafka.ErrRebalanceInProgress)
	case *kmsg.SyncGroupResponse:
		return r.ErrorCode == int16(kafka.ErrRebalanceInProgress)
	}
	return false
}

// recordRoster records the coordinator's groups, if they may decide a request. resp is nil before the response.
func (o *observer) recordRoster(req kmsg.Request, resp kmsg.Response) {
	if o.alive() && (dependsOnGroup(req) || asksToRejoin(resp)) {
		c := o.source.Coordinator()
		o.record(func() { o.replica.Rosters = append(o.replica.Rosters, roster{o.log.stamp(), c.Groups, c.Types}) })
	}
}

// startHold records the receipt of a request that may wait for a rebalance.
func (o *observer) startHold(req kmsg.Request) {
	var group, member string
	switch r := req.(type) {
	case *kmsg.JoinGroupRequest:
		group, member = r.Group, r.MemberID
	case *kmsg.SyncGroupRequest:
		group, member = r.Group, r.MemberID
	default:
		return
	}
	o.record(func() {
		o.held[req] = &hold{kmsg.Key(req.Key()), strings.Clone(group), strings.Clone(member), o.log.stamp(), forever}
		o.replica.Holds = append(o.replica.Holds, o.held[req])
	})
}

func (o *observer) endHold(req kmsg.Request) {
	if h := o.held[req]; h != nil {
		delete(o.held, req)
		o.record(func() { h.To = o.log.stamp() })
	}
}

// hadRoster reports whether a condition holds for some state of the coordinator during the request.
func (f *failure) hadRoster(holds func(roster) bool) bool {
	log := f.log()
	return slices.ContainsFunc(f.Replicas, func(r *replica) bool {
		return r.Node == f.node && r.of(log) && slices.ContainsFunc(r.Rosters, func(s roster) bool { return f.sent <= s.At && s.At <= f.at && holds(s) })
	})
}

// hadGroup is like hadRoster for the request's group.
func (f *failure) hadGroup(holds func(probe.Group) bool) bool {
	return f.hadRoster(func(s roster) bool { return holds(s.Groups[f.group]) })
}

// otherType holds if the group had a type that the request cannot join. Classic members may join a consumer group.
func otherType(f *failure) bool {
	fits := []string{"", groupTypes[f.key]}
	if f.key == kmsg.JoinGroup {
		fits = []string{"", "classic", "consumer"}
	}
	return f.hadRoster(func(s roster) bool { return !slices.Contains(fits, s.Types[f.group]) })
}

func inConsumerGroup(f *failure) bool {
	return f.hadGroup(func(g probe.Group) bool { return g.Type == "consumer" })
}

// mustRejoin holds if a classic member of a consumer group has a step to take, which needs a JoinGroup request.
func mustRejoin(f *failure) bool {
	return f.hadGroup(func(g probe.Group) bool {
		m, known := g.Members[f.member]
		return known && g.Type == "consumer" && (m.Epoch < g.Epoch || len(m.Revoking) > 0 || f.mayReceive(g, m) || f.topicsChanged(g))
	})
}

// mayReceive reports whether no member owns some partition to which a member subscribes.
func (f *failure) mayReceive(g probe.Group, m probe.Member) bool {
	var owned []probe.Partition
	for _, other := range g.Members { //det:ok only searched
		owned = slices.Concat(owned, other.Assigned, other.Revoking)
	}
	return f.sees(func(img *metaimage.Image) bool {
		for name := range strings.SplitSeq(m.Subscription, ",") {
			t := img.TopicByName(name)
			for index := int32(0); t != nil && t.Partition(index) != nil; index++ {
				if !slices.Contains(owned, probe.Partition{TopicID: t.ID, Index: index}) {
					return true
				}
			}
		}
		return false
	})
}

// topicsChanged reports whether the partitions or replicas of the group's topics have changed since the member joined.
func (f *failure) topicsChanged(g probe.Group) bool {
	joined, layouts := cmp.Or(f.lastOfMember((*exchange).joins), f.exchange), map[string]bool{}
	differs := func(img *metaimage.Image) bool {
		layouts[layoutOf(img, g)] = true
		return len(layouts) > 1
	}
	return f.saw(joined.node, f.horizonOf(joined.node, joined.sent), joined.at, differs) || f.saw(f.node, f.horizon(), f.at, differs)
}

// layoutOf describes the topics that the members of a group name or own.
func layoutOf(img *metaimage.Image, g probe.Group) string {
	var lines []string
	for name, t := range img.Topics() {
		for _, m := range g.Members { //det:ok sorted below
			owns := slices.ContainsFunc(m.Assigned, func(p probe.Partition) bool { return p.TopicID == t.ID })
			if !owns && !slices.Contains(strings.Split(m.Subscription, ","), name) {
				continue
			}
			for index, p := range t.Partitions() {
				lines = append(lines, fmt.Sprint(t.ID, index, p.Replicas))
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// rebalanceEnd returns the end of the last rebalance that the coordinator has started up to a time, or 0.
// A load ends a rebalance, unless that load has started it.
func (f *failure) rebalanceEnd(to time.Duration) time.Duration {
	group := "group=" + f.group + " "
	started := f.latest("group-rebalance-started", f.node, to, group)
	if started == 0 {
		return 0
	}
	loaded := started
	if started == f.latest("group-rebalance-started", f.node, to, group, "reason=loaded ") {
		loaded = f.nextLoad(started)
	}
	end := f.nextLoad(loaded)
	for _, kind := range []string{"group-stable", "group-emptied", "group-migrated", "group-deleted"} {
		end = min(end, f.next(kind, f.node, started, group))
	}
	return end
}

// nextLoad returns when the coordinator first loaded the group after a time.
func (f *failure) nextLoad(after time.Duration) time.Duration {
	log, first := f.log(), forever
	for _, r := range f.Replicas {
		i := slices.IndexFunc(r.Loads, func(at time.Duration) bool { return at > after })
		if r.Node == f.node && r.of(log) && i >= 0 {
			first = min(first, r.Loads[i])
		}
	}
	return first
}

// notEmpty holds if the group had a member during the request, or was a classic group in a rebalance.
func notEmpty(f *failure) bool {
	return f.hadGroup(func(g probe.Group) bool { return len(g.Members) > 0 || g.Type == "" && f.rebalanceEnd(f.at) >= f.sent })
}

// instanceHeld holds if another member had the instance ID during the request, and had not released it.
func instanceHeld(f *failure) bool {
	const released = -2 // the epoch of a static member that has left
	return f.hadGroup(func(g probe.Group) bool {
		for id, m := range g.Members { //det:ok the result is a disjunction
			if m.Instance == f.instance && id != f.member && m.Epoch != released {
				return true
			}
		}
		return false
	})
}

// heldUntil returns until when the coordinator has held the request for a rebalance, or 0.
func (f *failure) heldUntil() (until time.Duration) {
	for _, r := range f.Replicas {
		for _, h := range r.Holds {
			if r.Node == f.node && h.Key == f.key && h.Group == f.group && h.Member == f.member && f.sent <= h.From && h.From <= f.at {
				end := min(h.To, f.at)
				until = max(until, min(end, f.rebalanceEnd(end)))
			}
		}
	}
	return until
}
