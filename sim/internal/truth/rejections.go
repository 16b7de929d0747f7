package truth

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file compares the errors of a coordinator with its log. Clients retry these errors, and cannot see
// whether they were true.

// wrongRejection describes an error that the log contradicts, or returns "". before is the tip of the log when
// the request arrived.
func (r *replica) wrongRejection(before *batch, req kmsg.Request, resp kmsg.Response) string {
	for _, id := range Concurrent(req, resp) {
		if !r.wasCompleting(id, before) {
			return fmt.Sprintf("no transaction of %.40q is being completed", id)
		}
	}
	if r.p.Topic != offsetsTopic {
		return ""
	}
	for _, key := range unstable(req, resp) {
		if !r.wasPending(key, before) {
			return fmt.Sprintf("no open transaction has an offset of group %q for %s-%d", key.Group, key.Topic, key.Partition)
		}
	}
	for _, id := range notFound(resp) {
		_, deletes := resp.(*kmsg.DeleteGroupsResponse)
		if g := r.groupThroughout(id, before); len(g.Members) > 0 && (deletes || g.Type == classicGroup) {
			return fmt.Sprintf("the %s group %q has members", g.Type, id)
		}
	}
	return ""
}

// Concurrent returns the transactional IDs for which a coordinator's response has CONCURRENT_TRANSACTIONS.
func Concurrent(req kmsg.Request, resp kmsg.Response) (ids []string) {
	note := func(id string, code int16) {
		if code == kerr.ConcurrentTransactions.Code && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	switch resp := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		note(text(req.(*kmsg.InitProducerIDRequest).TransactionalID), resp.ErrorCode)
	case *kmsg.EndTxnResponse:
		note(req.(*kmsg.EndTxnRequest).TransactionalID, resp.ErrorCode)
	case *kmsg.AddOffsetsToTxnResponse:
		note(req.(*kmsg.AddOffsetsToTxnRequest).TransactionalID, resp.ErrorCode)
	case *kmsg.AddPartitionsToTxnResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				note(req.(*kmsg.AddPartitionsToTxnRequest).TransactionalID, p.ErrorCode)
			}
		}
		for _, x := range resp.Transactions {
			for _, t := range x.Topics {
				for _, p := range t.Partitions {
					note(x.TransactionalID, p.ErrorCode)
				}
			}
		}
	}
	return ids
}

// wasCompleting reports whether a transaction of the ID was decided and not complete at some time since a tip.
func (r *replica) wasCompleting(id string, since *batch) bool {
	decided := findTransaction(r.tip, id, func(x *probe.Transaction) bool { return x.State == statePrepareCommit || x.State == statePrepareAbort })
	if decided == nil || !since.holds(decided) {
		return decided != nil
	}
	return findTransaction(since, id, func(*probe.Transaction) bool { return true }) == decided
}

// unstable returns the offsets for which a response has UNSTABLE_OFFSET_COMMIT. Newer versions omit the topic's name.
func unstable(req kmsg.Request, resp kmsg.Response) (keys []probe.OffsetKey) {
	fetched, ok := resp.(*kmsg.OffsetFetchResponse)
	if !ok {
		return nil
	}
	note := func(group, topic string, partition int32, code int16) {
		if code == kerr.UnstableOffsetCommit.Code {
			keys = append(keys, probe.OffsetKey{Group: group, Topic: topic, Partition: partition})
		}
	}
	for _, t := range fetched.Topics {
		for _, p := range t.Partitions {
			note(req.(*kmsg.OffsetFetchRequest).Group, t.Topic, p.Partition, p.ErrorCode)
		}
	}
	for _, g := range fetched.Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				note(g.Group, t.Topic, p.Partition, p.ErrorCode)
			}
		}
	}
	return keys
}

// wasPending reports whether an open transaction had an offset for a key at some time since a tip.
func (r *replica) wasPending(key probe.OffsetKey, since *batch) bool {
	from := int64(0)
	if since != nil {
		from = since.end
	}
	if since != nil && len(since.open) > 0 {
		from = since.open[0].base
	}
	return slices.ContainsFunc(r.tip.since(from), func(b *batch) bool {
		open := b.first != nil && (!since.holds(b) || since.openOf(b.producer) == b.first)
		return open && slices.ContainsFunc(b.records, func(rec record) bool {
			k, _, ok := offsetOf(&rec)
			return ok && k.Group == key.Group && k.Partition == key.Partition && (key.Topic == "" || k.Topic == key.Topic)
		})
	})
}

// notFound returns the groups for which DescribeGroups or DeleteGroups returns GROUP_ID_NOT_FOUND.
func notFound(resp kmsg.Response) (ids []string) {
	switch resp := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		for _, g := range resp.Groups {
			if g.ErrorCode == kerr.GroupIDNotFound.Code {
				ids = append(ids, g.Group)
			}
		}
	case *kmsg.DeleteGroupsResponse:
		for _, g := range resp.Groups {
			if g.ErrorCode == kerr.GroupIDNotFound.Code {
				ids = append(ids, g.Group)
			}
		}
	}
	return ids
}

// groupThroughout returns a group that has had no record since a tip. Otherwise it returns the zero value.
func (r *replica) groupThroughout(id string, since *batch) probe.Group {
	changed := findRecord(r.tip, func(b *batch, rec *record) bool {
		kind, group, _ := groupKeyOf(rec)
		return since.holds(b) || kind >= recordClassicGroup && group == id
	})
	if changed != nil && !since.holds(changed) {
		return probe.Group{}
	}
	r.p.groups.advance(offsetsTopic, r.tip)
	return r.p.groups.Groups[id]
}

// wrongGrant describes a producer epoch that a coordinator could not raise to fence its producer, or returns "".
func (l *Ledger) wrongGrant(resp kmsg.Response) string {
	epoch := int16(0)
	switch resp := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		epoch = resp.ProducerEpoch
	case *kmsg.EndTxnResponse:
		epoch = resp.ProducerEpoch
	}
	if epoch > l.cfg.ProducerEpochLast {
		return fmt.Sprintf("no epoch is left to fence the epoch %d", epoch)
	}
	return ""
}
