package linearizability

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// shareStep is an operation on one record.
type shareStep struct {
	op *history.Op
	history.ShareRecord
}

// shareLife holds the deliveries and acknowledgements of one record in one group, each by
// invocation time.
type shareLife struct{ fetches, acks []shareStep }

type shareKey struct {
	group string
	part  *partition
	value uint64
}

// checkShares checks share groups that start at the earliest offset and whose offsets are not reset:
//   - A delivered record was appended at that offset.
//   - No record is delivered by a request that starts after its acceptance or rejection was confirmed.
//   - No record is delivered to a second member while the first member holds it.
//   - No record is lost: each is acknowledged or reaches the delivery limit, in time and before the group's start offset passes it.
//   - In an ordered group, no record is delivered before its predecessor is complete.
func checkShares(r *run) {
	lives := map[shareKey]*shareLife{}
	var keys []shareKey
	for _, op := range r.ops {
		if op.Share == nil || op.Outcome == history.OutcomeFailed {
			continue
		}
		p := r.byKey[history.TopicPartition{Topic: op.Topic, Partition: op.Partition}]
		for _, record := range op.Share.Records {
			key := shareKey{op.Share.Group, p, record.Value}
			if lives[key] == nil {
				lives[key], keys = &shareLife{}, append(keys, key)
			}
			if life, step := lives[key], (shareStep{op, record}); op.Kind == history.KindShareAck {
				life.acks = append(life.acks, step)
			} else {
				life.fetches = append(life.fetches, step)
			}
		}
	}
	for _, key := range keys {
		r.shareOrigin(key, lives[key])
		r.shareRedelivery(key, lives[key])
		r.shareHolders(key, lives[key])
	}
	drained := map[string]bool{}
	for _, op := range r.ops {
		if op.Kind == history.KindShareStart && op.OK() {
			r.shareLosses(op, lives)
		}
		if op.Share != nil && op.Outcome != history.OutcomeFailed && !drained[op.Share.Group] {
			drained[op.Share.Group] = true
			r.shareDrained(op.Share.Group, op.Share.Limit, lives)
			if op.Share.Ordered {
				r.shareOrder(op.Share.Group, op.Share.Limit, lives)
			}
		}
	}
}

func (r *run) shareOrigin(key shareKey, life *shareLife) {
	a := r.appends[key.value]
	for _, f := range life.fetches {
		if a == nil || a.part != key.part || a.offset != history.Unknown && a.offset != f.Offset && !r.appendedElsewhere(a) {
			r.violation("share-invented", []*history.Op{f.op}, "group %s received a record at offset %d of %s that was not appended there", key.group, f.Offset, key.part)
			return
		}
	}
}

// appendedElsewhere reports whether a record may be at another offset than the acknowledged one. Its
// attempts may have reached logs that have diverged.
func (r *run) appendedElsewhere(a *appended) bool {
	return a.repeats || a.attempts > 1 && r.excused(a.part, a.part.committed(), a.first.Invoke, r.h.End)
}

// shareRedelivery checks that a confirmed acknowledgement is final. A broker also confirms a late
// acknowledgement of a record that is already complete, which is just as final.
func (r *run) shareRedelivery(key shareKey, life *shareLife) {
	for _, a := range life.acks {
		for _, f := range life.fetches {
			if a.op.OK() && a.Ack.Completes() && f.Offset == a.Offset && f.op.Invoke > a.op.Return && !r.broughtBack(key, a, f) {
				r.violation("share-redelivered", []*history.Op{a.op, f.op}, "group %s received offset %d of %s after its acknowledgement was confirmed", key.group, f.Offset, key.part)
				return
			}
		}
	}
}

// broughtBack reports whether an unclean election may have removed an acknowledged record, and another
// one has restored it before a fetch. The first leader has removed the record's state with the record.
func (r *run) broughtBack(key shareKey, ack, fetch shareStep) bool {
	p, record := key.part, r.appends[key.value]
	if record == nil || !r.excused(p, p.committed(), ack.op.Invoke, fetch.op.Return) {
		return false
	}
	return slices.ContainsFunc(r.events, func(e *history.Event) bool {
		leads := e.Kind == history.EventLeads && e.Lead.Topic == p.topic.Name && e.Partition == p.key.Partition
		return leads && record.first.Invoke < e.At && e.At < fetch.op.Return && e.Lead.End <= ack.Offset
	}) || slices.ContainsFunc(p.appends, func(other *appended) bool { return other != record && other.offset == ack.Offset })
}

// shareHolders checks that locks are exclusive. A successful acknowledgement proves that the member
// held the record from its fetch until then, unless the record could already be complete or the
// member could have acquired it again without receiving it.
func (r *run) shareHolders(key shareKey, life *shareLife) {
	for _, a := range life.acks {
		own := slices.IndexFunc(life.fetches, func(f shareStep) bool { return f.op.ID == a.Fetch })
		if !a.op.OK() || own < 0 || life.mayBeComplete(a) || key.part.mayBeDeleted(a) && r.skipped(key, a) {
			continue
		}
		from := life.fetches[own].op
		for _, f := range life.fetches {
			if f.Offset == a.Offset && f.op.Share.Member != a.op.Share.Member && f.op.Invoke > from.Return && f.op.Return < a.op.Invoke && !r.shareFetchedAgain(from, a.op) {
				r.violation("share-two-holders", []*history.Op{from, f.op, a.op}, "two members of group %s held offset %d of %s", key.group, a.Offset, key.part)
				return
			}
		}
	}
}

// mayBeComplete reports whether the record could be complete without the acknowledgement a, before
// a returned.
func (life *shareLife) mayBeComplete(a shareStep) bool {
	return slices.ContainsFunc(life.acks, func(o shareStep) bool { return o.op != a.op && o.Ack.Completes() && o.op.Invoke <= a.op.Return }) ||
		slices.ContainsFunc(life.fetches, func(f shareStep) bool { return f.Count >= a.op.Share.Limit-1 && f.op.Invoke <= a.op.Return })
}

// mayBeDeleted reports whether the log start offset may have passed a record before its acknowledgement
// returned. That is ruled out only by a later operation that shows a lower start.
func (p *partition) mayBeDeleted(a shareStep) bool {
	return p.final.start > a.Offset && !slices.ContainsFunc(p.all(), func(op *history.Op) bool {
		start := logStart(op)
		return op.Invoke >= a.op.Return && start != history.Unknown && start <= a.Offset
	})
}

// skipped reports whether the group had given up a deleted record before its acknowledgement returned. That
// is always possible in a history that does not declare such events.
func (r *run) skipped(key shareKey, a shareStep) bool {
	return !r.declared(history.EventShareSkipped) || slices.ContainsFunc(r.events, func(e *history.Event) bool {
		return e.Kind == history.EventShareSkipped && e.Name == key.group && affects(e, key.part) && e.Offset > a.Offset && e.At <= a.op.Return
	})
}

// shareFetchedAgain reports whether the member of an acknowledgement sent a fetch with an unknown
// result after the given fetch, or along with the acknowledgement.
func (r *run) shareFetchedAgain(fetch, ack *history.Op) bool {
	return slices.ContainsFunc(r.ops, func(op *history.Op) bool {
		return op.Kind == history.KindShareFetch && op.Share != nil && op.Share.Member == ack.Share.Member && !op.OK() && op.Invoke >= fetch.Return && op.Invoke <= ack.Invoke
	})
}

// shareLosses checks that a group has completed each record below the start offset in a response.
func (r *run) shareLosses(start *history.Op, lives map[shareKey]*shareLife) {
	group, p := start.Share.Group, r.byKey[history.TopicPartition{Topic: start.Topic, Partition: start.Partition}]
	if r.shareRewindPending(start, p) {
		return
	}
	for _, record := range p.final.records {
		a := r.appends[record.Value]
		if a == nil || record.Offset >= start.Share.Start {
			continue
		}
		count, complete := r.shareProgress(shareKey{group, p, record.Value}, lives, start.Share.Limit, start.Return)
		if !complete && r.everyLeaderHad(p, a, record.Offset) {
			r.violation("share-lost", []*history.Op{a.first, start}, "group %s has passed offset %d of %s, which was never completed and delivered %d of %d times", group, record.Offset, p, count, start.Share.Limit)
		}
	}
}

// shareProgress returns the highest delivery count of a record, and whether it may be complete. A delivery
// whose response was lost counts toward the limit, so the fetches that failed by the given time count too.
func (r *run) shareProgress(key shareKey, lives map[shareKey]*shareLife, limit int16, by int64) (count int16, complete bool) {
	life, since := cmp.Or(lives[key], &shareLife{}), r.appends[key.value].first.Invoke
	for _, f := range life.fetches {
		if f.Count > count {
			count, since = f.Count, f.op.Invoke
		}
	}
	if count == 0 && r.maybeAborted(r.appends[key.value]) { // the default isolation level skips it
		return 0, true
	}
	acknowledged := slices.ContainsFunc(life.acks, func(s shareStep) bool { return s.Ack.Completes() })
	return count, acknowledged || int(count)+r.shareUnseen(key.group, key.part, since, by) >= int(limit)
}

// shareRewindPending reports whether a start offset may describe records that an unclean election has
// replaced. The new leader corrects it before its first delivery.
func (r *run) shareRewindPending(start *history.Op, p *partition) bool {
	var delivered int64
	for _, op := range r.ops {
		if op.Kind == history.KindShareFetch && sameQueue(op, start.Share.Group, p) && len(op.Share.Records) > 0 && op.Return < start.Invoke {
			delivered = op.Invoke
		}
	}
	return r.excused(p, Expectation{Kept: true, LostBy: []history.EventKind{history.EventUnclean}}, delivered, r.h.End)
}

// sameQueue reports whether a share operation is for a group and a partition.
func sameQueue(op *history.Op, group string, p *partition) bool {
	return op.Share.Group == group && op.Topic == p.key.Topic && op.Partition == p.key.Partition
}

// everyLeaderHad reports whether no replica can have deleted or compacted a record of the final log.
func (r *run) everyLeaderHad(p *partition, a *appended, offset int64) bool {
	if (&retention{run: r, p: p}).deleted(locatedRecord{offset, a}, r.h.End) {
		return false // a leader may have applied a DeleteRecords request that its successor never learned of
	}
	scanned := slices.ContainsFunc(p.scans, func(op *history.Op) bool { return op.Read.Final })
	if (!scanned || r.becameTiered(p, r.h.End)) && r.compacted(p, a, offset, r.h.End) {
		return false // no final scan shows which replicas have compacted it
	}
	return p.keptEverywhere(a)
}

// keptEverywhere reports whether the final scans of all replicas have a record. Replicas delete and compact
// independently.
func (p *partition) keptEverywhere(a *appended) bool {
	isRecord := func(x history.Record) bool { return x.Value == a.sent.Value }
	kept := map[int32]bool{}
	for _, op := range p.scans {
		if op.Read.Final {
			kept[op.Node] = kept[op.Node] || slices.ContainsFunc(op.Read.Records, isRecord)
		}
	}
	return !slices.ContainsFunc(p.scans, func(op *history.Op) bool { return op.Read.Final && !kept[op.Node] })
}

// becameTiered reports whether a client may have turned on tiered storage by the given time. The final
// scans of all replicas then include the objects, which hold the log of only one of them.
func (r *run) becameTiered(p *partition, by int64) bool {
	return slices.ContainsFunc(r.alters, func(op *history.Op) bool {
		return op.Config.Resource == "topic/"+p.key.Topic && op.Config.Name == "remote.storage.enable" && op.Config.Value == "true" && op.Invoke <= by
	})
}

// shareLateMax is the time within which an abandoned fetch reaches its broker.
const shareLateMax = 20e9

// shareUnseen returns the number of fetches with an unknown result that ran between two times.
func (r *run) shareUnseen(group string, p *partition, from, to int64) (n int) {
	for _, op := range r.ops {
		if op.Kind == history.KindShareFetch && op.Outcome == history.OutcomeMaybe && sameQueue(op, group, p) &&
			op.Invoke <= to && (op.Return >= from-shareLateMax || op.Return == history.Never) {
			n++
		}
	}
	return n
}
