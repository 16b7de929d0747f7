package causes

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// This file has the causes that are in the logs of partitions, and in fetch sessions.

func (r *replica) of(p part) bool { return p.same(part{r.Topic, r.TopicID, r.Index}) }

// wasOpen reports whether a replica belongs to a partition, and was not closed before a time.
func (c *checker) wasOpen(r *replica, p part, from time.Duration) bool {
	return r.of(p) && len(r.States) > 0 && (r.Closed == 0 || r.Closed >= from) && c.next("end", r.Node, r.States[0].At) >= from
}

// hadState reports whether a condition holds for some state of a node's replica between two times. For
// noNode, any replica counts.
func (c *checker) hadState(node int32, p part, from, to time.Duration, holds func(state) bool) bool {
	for _, r := range c.Replicas {
		if node != noNode && r.Node != node || !c.wasOpen(r, p, from) {
			continue
		}
		for i := sort.Search(len(r.States), func(i int) bool { return r.States[i].At > to }) - 1; i >= 0; i-- {
			if holds(r.States[i]) {
				return true
			}
			if r.States[i].At < from {
				break
			}
		}
	}
	return false
}

// epochAt returns the leader epoch of a node's replica at a time, or -1.
func (c *checker) epochAt(node int32, p part, at time.Duration) int32 {
	epoch := int32(-1)
	c.hadState(node, p, at, at, func(s state) bool {
		epoch = s.LeaderEpoch
		return true
	})
	return epoch
}

// replicaWas is like hadState for the replica that has handled the request.
func (f *failure) replicaWas(holds func(state) bool) bool {
	return f.hadState(f.node, f.part, f.sent, f.at, holds)
}

// incarnation returns the partition with the ID that its topic has, because names are reused.
func (f *failure) incarnation() part {
	p := f.part
	f.saw(f.node, f.at, f.at, func(m *metaimage.Image) bool {
		if t := p.topicIn(m); t != nil {
			p.id = t.ID
		}
		return true
	})
	return p
}

// fetched returns the request's item for the partition. In a fetch session, an earlier request may have it.
func (f *failure) fetched() item {
	it, ok := f.itemOf(f.part)
	if id := f.asked.number("SessionID"); !ok && id > 0 {
		f.last(f.byKey[kmsg.Fetch], func(x *exchange) bool {
			earlier, ok := x.itemOf(f.part)
			if ok = ok && x.conn.Client == f.conn.Client && x.got.number("SessionID") == id; ok {
				it = earlier
			}
			return ok
		})
	}
	return it
}

func (f *failure) offset() int64 { return f.fetched().number("FetchOffset", "Offset") }

// belowStart holds if the offset is neither in the replica's log nor in the object store.
func belowStart(f *failure) bool {
	offset := f.offset()
	root := func(holds func(start, end int64) bool, without bool) bool {
		return f.sees(func(m *metaimage.Image) bool {
			if p := f.in(m); p != nil && p.Root != nil && p.Root.Tiered {
				return holds(p.Root.Start, p.Root.End)
			}
			return without
		})
	}
	return root(func(start, _ int64) bool { return offset < start }, false) ||
		f.replicaWas(func(s state) bool { return offset < s.Start }) && root(func(_, end int64) bool { return offset >= end }, true)
}

// beyondEnd holds if the offset is above the replica's log end offset.
func beyondEnd(f *failure) bool {
	offset := f.offset()
	return f.replicaWas(func(s state) bool { return offset > s.End })
}

// epochNotInLog holds if the replica's log may have neither the request's last fetched epoch nor a later one.
func epochNotInLog(f *failure) bool {
	epoch := f.fetched().number("LastFetchedEpoch")
	return epoch >= 0 && f.replicaWas(func(s state) bool { return !s.Leading || epoch > int64(s.LeaderEpoch) })
}

// aboveHighWatermark holds if the replica does not know that the offset is committed.
func aboveHighWatermark(f *failure) bool {
	offset := f.offset()
	return f.replicaWas(func(s state) bool { return offset > s.HighWatermark })
}

// neverCommitted holds if no consumer can have reached the offset by reading the current log. A loss of records
// starts a new log, in the latest leader epoch that any replica has reached once the nodes have recovered.
func neverCommitted(f *failure) bool {
	offset, p := f.offset(), f.incarnation()
	var since time.Duration
	var epoch int32
	if at, lost := f.latestLoss(); lost {
		since = at + recovery
		f.hadState(noNode, p, at, since, func(s state) bool {
			epoch = max(epoch, s.LeaderEpoch)
			return false
		})
	}
	return f.sent < since || !f.hadState(noNode, p, since, f.sent, func(s state) bool {
		return s.Leading && s.LeaderEpoch >= epoch && s.HighWatermark >= offset
	})
}

// stateLost holds if the coordinator's log may have lost the member or the producer. That ends for those that
// this node has accepted since, once the nodes have recovered.
func stateLost(f *failure) bool {
	at, lost := f.about(f.log()).latestLoss()
	if !lost {
		return false
	}
	accepted := f.lastOfMember((*exchange).joins)
	if accepted == nil && f.group == "" {
		accepted = f.grant()
	}
	return accepted == nil || accepted.node != f.node || accepted.sent <= at+recovery
}

// latestLoss returns when the partition last had an unclean election, or a replica had to start again.
func (f *failure) latestLoss() (at time.Duration, lost bool) {
	for _, kind := range []string{"unclean-leader-elected", "unclean-leader", "lost-log-begun-anew"} {
		at = max(at, f.latest(kind, noNode, f.at, f.attributes()))
	}
	return at, at > 0
}

// epochUnsettled holds if the leader's high watermark is below the start of its epoch (KIP-207).
func epochUnsettled(f *failure) bool {
	return f.replicaWas(func(s state) bool { return !s.Leading || s.HighWatermark < s.EpochStart })
}

func truncating(f *failure) bool { return f.replicaWas(func(s state) bool { return s.Truncating }) }

// behindTier holds if an elected replica does not lead yet, because its log may not continue the objects of
// its tiered partition. It must first read the state at their end from the object store.
func behindTier(f *failure) bool {
	return partitionIs(func(p *metaimage.Partition) bool {
		return p.Root != nil && f.replicaWas(func(s state) bool { return !s.Leading && (s.Recovering || s.End < p.Root.Next()) })
	})(f)
}

// hadBacklog reports whether a replica had a number of uncommitted appends since a time. For noNode, any replica counts.
func (f *failure) hadBacklog(node int32, from time.Duration, appends int) bool {
	return f.hadState(node, f.part, from, f.at, func(s state) bool { return s.Leading && s.Backlog >= appends })
}

// queueLen returns the number of uncommitted appends at which a replica may reject the next.
func (c *checker) queueLen() int {
	return min(cmp.Or(c.bounds["replica.acks-waiting"], math.MaxInt), cmp.Or(c.bounds["replica.outstanding"], math.MaxInt))
}

// queueFull holds if a coordinator's log has had as many uncommitted appends as its queue can hold.
func queueFull(f *failure) bool { return f.hadBacklog(f.node, f.sent, f.queueLen()) }

// queueBusy is like queueFull for the partitions of clients. Their retries and deletions also fill the queue.
func queueBusy(f *failure) bool {
	return f.queueLen() < math.MaxInt && (f.hadBacklog(f.node, f.sent, 1) || f.since(f.sent, f.byKey[kmsg.DeleteRecords], func(x *exchange) bool { return x.node == f.node }))
}

// awaitsJoin holds if the leader has waited during the request for a follower that joins the ISR.
func awaitsJoin(f *failure) bool {
	return slices.ContainsFunc(f.Replicas, func(r *replica) bool { return r.Node == f.node && r.of(f.part) && anyWithin(r.Joins, f.sent, f.at) })
}

func anyWithin(times []time.Duration, from, to time.Duration) bool {
	return slices.ContainsFunc(times, func(at time.Duration) bool { return from <= at && at <= to })
}

// tiered holds if the partition has records in the object store.
func tiered(f *failure) bool {
	return partitionIs(func(p *metaimage.Partition) bool { return p.Root != nil })(f)
}

// remote holds if the offset is not on the replica's disk. A lookup has no offset.
func remote(f *failure) bool {
	offset := f.offset()
	return tiered(f) && f.replicaWas(func(s state) bool { return offset < s.Start })
}

// rootReplaced holds if the partition has had a new root during the request, or the node's root is
// outdated. The runs delete the objects of an old root within a millisecond.
func rootReplaced(f *failure) bool {
	return f.saw(f.node, f.sent, f.sent, func(own *metaimage.Image) bool {
		p, newest := f.in(own), f.in(f.newestAt(f.at))
		return p == nil || newest == nil || p.Root != nil && newest.Root != nil && newest.Root.Sequence > p.Root.Sequence
	})
}

// shortened holds if the replica has removed the request's offset, or has truncated its log, during the request.
func shortened(f *failure) bool {
	offset := f.offset()
	var later *state
	return f.replicaWas(func(s state) bool {
		changed := s.Truncating || later != nil && (max(s.Start, offset) < later.Start || s.End > later.End)
		later = &s
		return changed
	})
}

// changingDirectory holds if the replica has just moved to another log directory.
func changingDirectory(f *failure) bool {
	return f.since(0, f.byKey[kmsg.AlterReplicaLogDirs], func(x *exchange) bool {
		_, named := x.itemOf(part{topic: f.topic, index: noIndex})
		return x.node == f.node && named
	}) && slices.ContainsFunc(f.Replicas, func(r *replica) bool {
		return r.Node == f.node && r.of(f.part) && r.Closed >= f.horizon() && r.Closed <= f.at+settle
	})
}

// truncatingInMove holds if an elected replica cannot lead yet, because its truncation is not durable (rule
// F3). A move between log directories holds back that truncation while it pauses the replica, which no event shows.
func truncatingInMove(f *failure) bool {
	started := f.latest("log-dir-move-started", f.node, f.at, f.attributes())
	ended := min(f.next("log-dir-move-completed", f.node, started, f.attributes()), f.next("log-dir-move-abandoned", f.node, started, f.attributes()))
	return truncating(f) && started > f.latest("start", f.node, f.sent) && ended >= f.horizon()
}

// unopened holds if the node's process has recently stalled, has failed to create the replica, and has not created it since.
func unopened(f *failure) bool {
	started := f.latest("start", f.node, f.sent)
	failed := f.latest("replica-not-opened", f.node, f.at, f.attributes())
	made := f.next("replica-made", f.node, failed, f.attributes())
	if made == forever && f.hadState(f.node, f.part, f.sent, f.sent, func(state) bool { return true }) {
		return false // a later assignment has created it
	}
	return failed > started && made > f.sent && f.affected(f.node, max(started, f.sent-recovery), stalled)
}

// sessionUse returns the latest response of the node in the request's fetch session, or nil.
func (f *failure) sessionUse() *exchange {
	id := f.asked.number("SessionID")
	return f.last(f.byKey[kmsg.Fetch], func(x *exchange) bool { return x.node == f.node && x.got.number("SessionID") == id })
}

// sessionLost holds if the node's current process has not created the fetch session.
func sessionLost(f *failure) bool {
	use := f.sessionUse()
	return use == nil || f.affected(f.node, use.sent, down)
}
