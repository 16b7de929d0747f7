package consumer

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// reconcile moves a member towards its target. c lists the partitions that the member reports.
// resubscribed is set if the member has just changed its subscription, which the target may not
// reflect yet.
func (g *Group) reconcile(mb *member, c claim, resubscribed bool) {
	waits := mb.reached(g.target.Epoch) || mb.phase == phaseUnrevoked && c.mayInclude(mb.revoking)
	var next progress
	switch {
	case !waits:
		next = g.nextProgress(mb, c)
	case resubscribed:
		mark.Hit("group.resubscribed-while-waiting")
		next = g.withoutUnsubscribed(mb, c)
	default:
		return
	}
	if next.equal(&mb.progress) {
		return
	}
	g.setProgress(mb, next)
	switch {
	case mb.classic != nil:
	case mb.phase == phaseUnrevoked:
		g.m.After(&mb.deadline, core.Millis(mb.rebalanceTimeout))
	default:
		mb.deadline.Stop()
	}
}

// nextProgress returns the next step of a member that has revoked what it had to revoke. The member
// first revokes the partitions outside its target. It then enters the target's epoch and receives
// each partition of its target as soon as the partition has no owner.
func (g *Group) nextProgress(mb *member, c claim) progress {
	target := g.target.Members[mb.id].Filter(g.subscription(mb))
	kept, revoked := mb.assigned.split(target.Contains)
	if len(revoked) > 0 && c.mayInclude(revoked) {
		return progress{epoch: mb.epoch, previousEpoch: mb.epoch, phase: phaseUnrevoked, assigned: kept, revoking: revoked}
	}
	next := progress{epoch: g.target.Epoch, previousEpoch: mb.epoch}
	var granted owned
	for _, p := range target {
		switch owner := g.owners[p]; {
		case kept.contains(p):
		case owner != nil && owner != mb:
			mark.Hit("group.partition-unreleased")
			next.phase = phaseUnreleased
		default:
			granted = append(granted, grant{p, next.epoch})
		}
	}
	next.assigned = union(kept, granted)
	return next
}

// withoutUnsubscribed returns the member's progress without the topics that it has unsubscribed from.
func (g *Group) withoutUnsubscribed(mb *member, c claim) progress {
	next := mb.progress
	kept, revoked := mb.assigned.split(g.subscription(mb))
	if len(revoked) == 0 {
		return next
	}
	next.assigned, next.previousEpoch = kept, mb.epoch
	if revoked = union(revoked, mb.revoking); c.mayInclude(revoked) {
		next.phase, next.revoking = phaseUnrevoked, revoked
	}
	return next
}

// subscription returns a function that reports whether the member subscribes to a partition's topic.
// The function is fast for consecutive partitions of one topic.
func (g *Group) subscription(mb *member) func(modern.Partition) bool {
	var last kafka.UUID
	var subscribed bool
	return func(p modern.Partition) bool {
		if p.Topic != last {
			name, exists := g.m.Cluster.Name(p.Topic)
			_, byName := slices.BinarySearch(mb.topics, name)
			_, byRegex := slices.BinarySearch(g.matched(mb), name)
			last, subscribed = p.Topic, exists && (byName || byRegex)
		}
		return subscribed
	}
}
