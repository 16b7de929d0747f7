package controller

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// electAny elects a leader according to C1. It tries these candidates in order:
//
//  1. The ISR, and then the ELR, in replica order. The replicas in the topic's leader racks come first.
//  2. The replica with the longest log, if the topic has durability os, there is no clean
//     candidate, and the last known leader is back. The election waits for that replica.
//  3. The live replica with the longest log, if unclean is true.
//
// Without a candidate the partition has no leader. A replica whose directory is offline is not
// elected, because that would discard its log, unless an operator requests the election and there
// is no other candidate.
func (c *change) electAny(unclean bool) {
	if b, ok := c.candidate(c.isr); ok {
		c.lead(b)
		return
	}
	if b, ok := c.candidate(c.elr); ok && !c.out.Out(guard.C1ELR) {
		mark.Hit("controller.elected-from-elr")
		c.lead(b)
		return
	}
	if b, ok := c.candidate(c.replicas); ok && c.out.Out(guard.C1Clean) {
		c.lead(b)
		return
	}
	clean := len(c.isr)+len(c.elr) > 0
	if !clean && c.policy.durability == kafka.DurabilityOS && !c.out.Out(guard.C1LastKnown) && len(c.lastKnown) > 0 && c.live(c.lastKnown[0]) && !c.dirOffline(c.lastKnown[0]) {
		if b, ok := c.uncleanCandidate(func(b int32) bool { return !c.dirOffline(b) }); ok && c.live(b) {
			c.leadUnclean(b)
			return
		}
	}
	unclean = unclean && (c.byOperator || !c.awaitsLogEnds())
	if unclean && (c.byOperator || !c.awaitsDownload()) {
		there := func(b int32) bool { return c.live(b) && !c.dirOffline(b) }
		b, ok := c.uncleanCandidate(there)
		if !ok && c.byOperator {
			b, ok = c.uncleanCandidate(c.live)
		}
		if ok {
			c.leadUnclean(b)
			return
		}
	}
	if c.leader != metaimage.NoLeader {
		if clean && !c.evicted {
			c.lastKnown = []int32{c.leader}
		}
		mark.Hit("controller.leaderless")
		c.leader, c.elected = metaimage.NoLeader, true
	}
}

// candidate returns the first electable replica that is in members. A shunned one comes last.
func (c *change) candidate(members []int32) (best int32, found bool) {
	for _, b := range c.electionOrder() {
		if !slices.Contains(members, b) || !c.electable(b) {
			continue
		}
		if !c.shunned(b) {
			return b, true
		}
		if !found {
			best = b
			found = true
		}
	}
	return best, found
}

// electable reports whether a member can be elected cleanly. Its broker and its directory must be
// online. A marked member is electable only if all other members of the ISR and the ELR, including
// offline ones, are also marked and none has a longer log.
func (c *change) electable(b int32) bool {
	if !c.live(b) || c.dirOffline(b) {
		return false
	}
	own, marked := c.doubtOf(b)
	if !marked || c.out.Out(guard.S5Marked) {
		return true
	}
	for _, members := range [][]int32{c.isr, c.elr} {
		for _, other := range members {
			if other == b {
				continue
			}
			theirs, marked := c.doubtOf(other)
			if !marked || compareEnds(theirs, own) > 0 {
				return false
			}
		}
	}
	return true
}

func compareEnds(a, b metarecord.DoubtfulReplica) int {
	return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.End, b.End))
}

// lead makes b the leader in a clean election. b joins the ISR, and its mark is removed.
func (c *change) lead(b int32) {
	c.isr, c.elr = with(c.isr, b), without(c.elr, b)
	c.unmark(b)
	c.leader, c.elected, c.lastKnown = b, true, nil
	c.updateELR()
}

// leadUnclean makes b the leader although its log may be missing committed records. The logs of the
// other replicas no longer count.
func (c *change) leadUnclean(b int32) {
	if c.dirOffline(b) {
		c.move(b) // it starts with an empty log
	}
	mark.Hit("controller.elected-unclean")
	c.isr, c.elr, c.lastKnown, c.doubtful = []int32{b}, nil, nil, nil
	c.leader, c.elected, c.recovery = b, true, metaimage.Recovering
}

// uncleanCandidate returns the replica with the highest last epoch and log end offset among those
// that may lead. A tie goes to the last known leader, then to a live replica, then to the first.
// The last known leader has no other advantage, because its log may be the one that was lost.
func (c *change) uncleanCandidate(may func(broker int32) bool) (best int32, found bool) {
	var bestEnd metarecord.DoubtfulReplica
	for _, b := range c.replicas {
		if !may(b) {
			continue
		}
		end := c.logEndOf(b)
		order := compareEnds(end, bestEnd)
		if !found || order > 0 || order == 0 && c.prefer(b, best) {
			best, bestEnd, found = b, end, true
		}
	}
	return best, found
}

// logEndOf returns the end of a replica's log according to its broker's registration.
func (c *change) logEndOf(b int32) metarecord.DoubtfulReplica {
	if e, ok := c.endOf(b); ok {
		return metarecord.DoubtfulReplica{LastEpoch: e.LastEpoch, End: e.End}
	}
	if d, ok := c.doubtOf(b); ok {
		return d
	}
	return metarecord.DoubtfulReplica{LastEpoch: -1, End: -1}
}

// prefer reports whether b wins a tie against a replica with the same log end.
func (c *change) prefer(b, other int32) bool {
	if last := slices.Contains(c.lastKnown, b); last != slices.Contains(c.lastKnown, other) {
		return last
	}
	return c.live(b) && !c.live(other)
}

// mayTakeOver reports whether a preferred leader election may choose a replica.
func (c *change) mayTakeOver(b int32) bool {
	return slices.Contains(c.isr, b) && c.electable(b) && !c.shunned(b)
}
