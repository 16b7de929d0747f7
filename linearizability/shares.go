package linearizability

import (
	"math"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// shareDrainNs is the time after healing, and after its append, within which a share group must
// have completed a record.
const shareDrainNs = 20e9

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
//   - No record is lost: each is acknowledged or reaches the delivery limit.
func checkShares(r *run) {
	lives := map[shareKey]*shareLife{}
	var keys []shareKey
	limits := map[string]int16{}
	var groups []string
	for _, op := range r.ops {
		if op.Share == nil || op.Outcome == history.OutcomeFailed {
			continue
		}
		if _, known := limits[op.Share.Group]; !known {
			limits[op.Share.Group], groups = op.Share.Limit, append(groups, op.Share.Group)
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
	for _, group := range groups {
		r.shareLosses(group, limits[group], lives)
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
		if !a.op.OK() || own < 0 || life.mayBeComplete(a) || key.part.mayBeDeleted(a) {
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

// shareFetchedAgain reports whether the member of an acknowledgement sent a fetch with an unknown
// result after the given fetch, or along with the acknowledgement.
func (r *run) shareFetchedAgain(fetch, ack *history.Op) bool {
	return slices.ContainsFunc(r.ops, func(op *history.Op) bool {
		return op.Kind == history.KindShareFetch && op.Share != nil && op.Share.Member == ack.Share.Member && !op.OK() && op.Invoke >= fetch.Return && op.Invoke <= ack.Invoke
	})
}

// shareLosses checks that the group completed every record for which it had enough time. A delivery
// whose response was lost counts toward the limit, so records may reach it unseen. The members'
// failed fetches of the partition limit how often.
func (r *run) shareLosses(group string, limit int16, lives map[shareKey]*shareLife) {
	healed, end := r.healed(), slices.IndexFunc(r.events, func(e *history.Event) bool { return e.Kind == history.EventClientsEnd })
	if healed == nil || end < 0 || r.events[end].At < healed.At+shareDrainNs {
		r.note("the clients did not run long enough after healing: losses of group %s were not checked", group)
		return
	}
	for _, p := range r.parts {
		backlog := r.shareBacklog(group, p, lives, r.events[end].At)
		for _, a := range p.appends {
			if a.ack == nil || a.acks != -1 || a.returned() > r.events[end].At-shareDrainNs || a.offset >= backlog {
				continue
			}
			if p.final.start > max(a.offset, 0) || r.compacted(p, a, a.offset, r.h.End) && (!p.keptEverywhere(a) || r.becameTiered(p, r.h.End)) {
				continue // a leader may no longer have had the record
			}
			if r.excused(p, p.committed(), a.first.Invoke, r.h.End) && !p.keptEverywhere(a) {
				continue // an unclean election has removed the record
			}
			life := lives[shareKey{group, p, a.sent.Value}]
			if life == nil {
				life = &shareLife{}
			}
			if slices.ContainsFunc(life.acks, func(s shareStep) bool { return s.Ack.Completes() }) {
				continue
			}
			count, since := int16(0), a.first.Invoke
			for _, f := range life.fetches {
				if f.Count > count {
					count, since = f.Count, f.op.Invoke
				}
			}
			if int(count)+r.shareUnseen(group, p, since, healed.At) < int(limit) {
				r.violation("share-lost", []*history.Op{a.ack}, "group %s never completed offset %d of %s, which was delivered %d of %d times", group, a.offset, p, count, limit)
			}
		}
	}
}

// shareBusyNs is the time before the end within which a group that is still busy has received a new record.
const shareBusyNs = 1e9

// shareBacklog returns the first offset that a busy group had no time to complete, or math.MaxInt64.
// Members can be slower than the producers if they fetch one record at a time, or receive new records in
// each second.
func (r *run) shareBacklog(group string, p *partition, lives map[shareKey]*shareLife, end int64) int64 {
	single, last := int64(math.MaxInt64), int64(math.MaxInt64)
	var busy [shareDrainNs / shareBusyNs]bool // by second before the end
	for _, op := range r.ops {
		if op.Kind != history.KindShareFetch || !op.OK() || op.Return <= end-shareDrainNs || op.Share.Group != group ||
			op.Topic != p.key.Topic || op.Partition != p.key.Partition || len(op.Share.Records) == 0 || op.Share.Records[0].Count > 1 {
			continue
		}
		if lives[shareKey{group, p, op.Share.Records[0].Value}].fetches[0].op != op {
			continue // the broker has lost the record's delivery count
		}
		second, first := max(end-op.Return, 0)/shareBusyNs, op.Share.Records[0].Offset
		busy[second] = true
		if second > 0 {
			continue
		}
		last = min(last, first)
		if len(op.Share.Records) == 1 {
			single = min(single, first)
		}
	}
	if slices.Contains(busy[:], false) {
		return single
	}
	return last
}

// keptEverywhere reports whether the final reads and the final scans of all replicas have a record. Replicas
// compact independently.
func (p *partition) keptEverywhere(a *appended) bool {
	isRecord := func(x history.Record) bool { return x.Value == a.sent.Value }
	kept := map[int32]bool{}
	for _, op := range p.scans {
		if op.Read.Final {
			kept[op.Node] = kept[op.Node] || slices.ContainsFunc(op.Read.Records, isRecord)
		}
	}
	return slices.ContainsFunc(p.final.records, isRecord) && !slices.ContainsFunc(p.scans, func(op *history.Op) bool { return op.Read.Final && !kept[op.Node] })
}

// becameTiered reports whether a client may have turned on tiered storage by the given time. The final
// scans of all replicas then include the objects, which hold the log of only one of them.
func (r *run) becameTiered(p *partition, by int64) bool {
	return slices.ContainsFunc(r.alters, func(op *history.Op) bool {
		return op.Config.Resource == "topic/"+p.key.Topic && op.Config.Name == "remote.storage.enable" && op.Config.Value == "true" && op.Invoke <= by
	})
}

// shareUnseen returns the number of fetches with an unknown result that ran between two times.
func (r *run) shareUnseen(group string, p *partition, from, to int64) (n int) {
	for _, op := range r.ops {
		if op.Kind == history.KindShareFetch && op.Outcome == history.OutcomeMaybe && op.Share.Group == group &&
			op.Topic == p.key.Topic && op.Partition == p.key.Partition && op.Invoke <= to && (op.Return >= from-shareDrainNs || op.Return == history.Never) {
			n++
		}
	}
	return n
}
