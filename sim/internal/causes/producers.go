package causes

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// This file has the causes that are in the requests of producers.

// The first versions with which each transaction has its own epoch (KIP-890).
const (
	endTxnBumps      = 5
	produceAdds      = 12
	offsetCommitAdds = 5
)

// produceKeepsOrder is the first version whose batches never overtake a producer's first one.
const produceKeepsOrder = 8

// batchFor returns the first batch of a Produce request for a partition.
func (x *exchange) batchFor(p part) (b kmsg.RecordBatch, ok bool) {
	it, ok := x.itemOf(p)
	ok = ok && x.key == kmsg.Produce && p.index != noIndex && b.ReadFrom(it.field("Records").Bytes()) == nil
	return b, ok
}

// producer is a producer ID and epoch.
type producer struct{ id, epoch int64 }

func producerIn(it item) producer {
	return producer{it.number("ProducerID"), it.number("ProducerEpoch")}
}

func (f *failure) producer() producer {
	if b, ok := f.batchFor(f.part); ok {
		return producer{b.ProducerID, int64(b.ProducerEpoch)}
	}
	return producerIn(f.asked)
}

// ownBatch returns a condition for the Produce requests that have a matching batch of the same producer
// ID for the same partition.
func (f *failure) ownBatch(match func(x *exchange, other, own *kmsg.RecordBatch) bool) func(*exchange) bool {
	own, _ := f.batchFor(f.part)
	return func(x *exchange) bool {
		if x.conn.Client != f.conn.Client {
			return false
		}
		other, ok := x.batchFor(f.part)
		return ok && other.ProducerID == own.ProducerID && match(x, &other, &own)
	}
}

// okFor reports whether the exchange has a response without an error for a partition.
func (x *exchange) okFor(p part) bool {
	return x.resp != nil && !slices.ContainsFunc(x.errors, func(e *failure) bool { return e.index == noIndex || e.same(p) })
}

// producerWas reports whether a condition holds for some state that the leader had of the batch's producer during the request.
func (f *failure) producerWas(holds func(p producerState, own *kmsg.RecordBatch) bool) bool {
	own, ok := f.batchFor(f.part)
	return ok && own.ProducerID >= 0 && slices.ContainsFunc(f.Replicas, func(r *replica) bool {
		if r.Node != f.node || !f.wasOpen(r, f.part, f.sent) || r.States[0].At > f.at {
			return false
		}
		for _, p := range slices.Backward(r.Producers[own.ProducerID]) {
			if p.At <= f.at && holds(p, &own) {
				return true
			}
			if p.At < f.sent {
				return false
			}
		}
		return holds(producerState{}, &own)
	})
}

// producerUnknown holds if the leader has no state for the producer.
func producerUnknown(f *failure) bool {
	return f.producerWas(func(p producerState, _ *kmsg.RecordBatch) bool { return !p.Known })
}

// outOfSequence holds if the batch does not follow the leader's last batch of the producer. A producer
// without state may start at any sequence number, unless it continues a transaction.
func outOfSequence(f *failure) bool {
	return f.producerWas(func(p producerState, own *kmsg.RecordBatch) bool {
		switch {
		case !p.Known:
			return f.txn != "" && own.FirstSequence != 0
		case own.ProducerEpoch > p.Epoch:
			return own.FirstSequence != 0
		}
		return own.ProducerEpoch == p.Epoch && own.FirstSequence != p.NextSequence
	})
}

// markerLost holds if the producer's previous transaction is still open after an unclean election.
func markerLost(f *failure) bool {
	_, lost := f.latestLoss()
	return lost && f.producerWas(func(p producerState, own *kmsg.RecordBatch) bool { return p.Open && own.ProducerEpoch > p.Epoch })
}

// predecessorInDoubt is a further requirement for the causes above. A batch must have a predecessor, and
// the current leader of an intact log must know one that was acknowledged, unless producers expire.
func predecessorInDoubt(f *failure) bool {
	own, _ := f.batchFor(f.part)
	if own.FirstSequence == 0 && !f.since(0, f.byKey[kmsg.Produce], f.ownBatch(precedes)) {
		return false // otherwise the sequence number has wrapped
	}
	_, lost := f.latestLoss()
	return lost || f.acknowledgedBefore(noNode) == nil || deposed(f) || configured("producer.id.expiration.ms")(f)
}

// overtaken holds for a producer's first batch if a later one has overtaken it with an old version (ADR 0129).
func overtaken(f *failure) bool {
	return f.since(0, f.byKey[kmsg.Produce], f.ownBatch(func(x *exchange, other, own *kmsg.RecordBatch) bool {
		if x.version >= produceKeepsOrder || own.FirstSequence != 0 {
			return false
		}
		return other.ProducerEpoch == own.ProducerEpoch && other.FirstSequence > 0 && f.failedElsewhere(x)
	}))
}

// failedElsewhere reports whether the batch has failed on another connection than the later request.
func (f *failure) failedElsewhere(later *exchange) bool {
	return f.since(0, f.byKey[kmsg.Produce], f.ownBatch(func(x *exchange, other, own *kmsg.RecordBatch) bool {
		same := other.ProducerEpoch == own.ProducerEpoch && other.FirstSequence == own.FirstSequence
		return same && x.conn != later.conn && x.sent <= later.sent && !x.okFor(f.part)
	}))
}

// batchesLost holds if an election may have removed batches of the producer. It ends when the leader acknowledges
// a batch of the producer that was sent after the election.
func batchesLost(f *failure) bool {
	at, lost := f.latestLoss()
	before := f.acknowledgedBefore(f.node)
	return lost && (before == nil || before.sent < at+settle || f.movedSince(f.part, before.sent))
}

func precedes(_ *exchange, other, own *kmsg.RecordBatch) bool {
	return other.ProducerEpoch == own.ProducerEpoch && (other.FirstSequence+other.NumRecords)&math.MaxInt32 == own.FirstSequence
}

// acknowledgedBefore returns the exchange in which a node has acknowledged the preceding batch with acks=all, or nil.
func (f *failure) acknowledgedBefore(node int32) *exchange {
	return f.last(f.byKey[kmsg.Produce], f.ownBatch(func(x *exchange, other, own *kmsg.RecordBatch) bool {
		return precedes(x, other, own) && x.okFor(f.part) && x.asked.number("Acks") == -1 && (node == noNode || x.node == node)
	}))
}

// awaitsMarkers holds if a transactional batch may have to wait for the markers that an unclean election has removed.
func awaitsMarkers(f *failure) bool {
	return tiered(f) && batchesLost(f) && (f.version < 8 || strings.Contains(f.message, "outcomes of transactions"))
}

// retried holds if an idempotent producer has sent the batch before.
func retried(f *failure) bool {
	return f.producer().id >= 0 && f.since(0, f.byKey[kmsg.Produce], f.ownBatch(func(_ *exchange, other, own *kmsg.RecordBatch) bool {
		return other.ProducerEpoch == own.ProducerEpoch && other.FirstSequence == own.FirstSequence
	}))
}

// epochSuperseded holds if the producer has sent a batch with a later epoch.
func epochSuperseded(f *failure) bool {
	return f.since(0, f.byKey[kmsg.Produce], f.ownBatch(func(_ *exchange, other, own *kmsg.RecordBatch) bool { return other.ProducerEpoch > own.ProducerEpoch }))
}

// larger returns the cause that the batch exceeds a size limit. The node may compress it differently.
func larger(limit int64, names ...string) cause {
	return func(f *failure) bool {
		const overheadBytes = 100 // the length, and encryption
		b, _ := f.batchFor(f.part)
		least := f.least(limit, names...)
		return int64(b.Length)+overheadBytes > least || least < limit && configured("compression.type")(f)
	}
}

func compacted(f *failure) bool {
	return slices.ContainsFunc(f.values("cleanup.policy", "log.cleanup.policy"), func(v string) bool { return strings.Contains(v, "compact") })
}

// predatesZstd holds if the request's version does not support Zstandard.
func predatesZstd(f *failure) bool {
	return f.key == kmsg.Fetch && f.version < 10 || f.key == kmsg.Produce && f.version < 7
}

// grant returns the first exchange that gave the producer its ID and epoch, or nil.
func (f *failure) grant() *exchange {
	own := f.producer()
	for _, x := range f.byTxn[f.txn] {
		if x.is(kmsg.InitProducerID, kmsg.EndTxn) && x.ok() && producerIn(x.got) == own {
			return x
		}
	}
	return nil
}

// epochEnded holds if a request, a timeout or an expiry may have ended the epoch of a transactional producer.
// The coordinator's audit verifies the age of a transaction that has timed out.
func epochEnded(f *failure) bool {
	grant, own := f.grant(), f.producer()
	if grant == nil {
		return f.txn != "" && own.id >= 0
	}
	return f.since(grant.sent, f.byTxn[f.txn], func(x *exchange) bool {
		return x != grant && (x.key == kmsg.InitProducerID || x.key == kmsg.EndTxn && x.version >= endTxnBumps && producerIn(x.asked) == own)
	}) || f.logged(grant.sent, "transaction-timed-out", "transactional_id="+f.txn+" ") || f.expiredSince(grant.sent)
}

// idAbsent holds if no producer has initialized the transactional ID, or a coordinator has removed it since.
func idAbsent(f *failure) bool {
	initialized := f.last(f.byTxn[f.txn], func(x *exchange) bool { return x.key == kmsg.InitProducerID && x.ok() })
	return initialized == nil || f.expiredSince(initialized.sent)
}

// expiredSince reports whether a coordinator has removed the transactional ID. The checker beliefs verifies that it was idle.
func (f *failure) expiredSince(from time.Duration) bool {
	return slices.ContainsFunc(f.Expiries, func(l line) bool { return l.Text == f.txn && from <= l.At && l.At <= f.at })
}

// notInTransaction holds unless the producer has added the partition since it last tried to end a
// transaction. For EndTxn, any partition counts. Newer versions of a write add their partition.
func notInTransaction(f *failure) bool {
	if f.txn == "" || f.key == kmsg.Produce && f.version >= produceAdds || f.key == kmsg.TxnOffsetCommit && f.version >= offsetCommitAdds {
		return false
	}
	added := f.last(f.byTxn[f.txn], func(x *exchange) bool {
		switch req := x.req.(type) {
		case *kmsg.AddPartitionsToTxnRequest:
			return x.ok() && slices.ContainsFunc(req.Topics, func(t kmsg.AddPartitionsToTxnRequestTopic) bool {
				return f.key == kmsg.EndTxn || f.key == kmsg.Produce && t.Topic == f.topic && slices.Contains(t.Partitions, f.index)
			})
		case *kmsg.AddOffsetsToTxnRequest:
			return x.ok() && (f.key == kmsg.EndTxn || req.Group == f.group)
		}
		return x.ok() && f.key == kmsg.EndTxn && x.is(kmsg.Produce, kmsg.TxnOffsetCommit)
	})
	return added == nil || f.since(added.sent, f.byTxn[f.txn], endsTransaction)
}

func endsTransaction(x *exchange) bool { return x.is(kmsg.EndTxn, kmsg.InitProducerID) }

// completing holds if a coordinator has reported during the request that the ID's transaction is being completed.
// The checker beliefs compares that report with the coordinator's log.
func completing(f *failure) bool {
	from := f.verifiedFrom()
	return slices.ContainsFunc(f.Completing, func(l line) bool { return l.Text == f.txn && from <= l.At && l.At <= f.at })
}

// verifiedFrom returns the time from which the coordinator may have decided the request. A write shares the
// verification of an earlier write that is still waiting on the same node.
func (f *failure) verifiedFrom() time.Duration {
	for _, x := range f.byTxn[f.txn] {
		if f.is(txnWrites...) && x.key == f.key && x.node == f.node && x.sent < f.sent && x.until > f.sent {
			return x.sent
		}
	}
	return f.sent
}

// offsetPending holds if a transaction has tried to commit an offset for the partition. The checker beliefs requires
// that the transaction is still open in the coordinator's log.
func offsetPending(f *failure) bool {
	return f.since(0, f.byGroup[f.group], func(commit *exchange) bool {
		_, named := commit.itemOf(f.part)
		return commit.key == kmsg.TxnOffsetCommit && named
	})
}

// siblingFailed holds if another part of the request has a different error.
func siblingFailed(f *failure) bool {
	return slices.ContainsFunc(f.errors, func(e *failure) bool { return e.code != f.code })
}

// codeSince holds the first request version that knows an error code (KIP-588, KIP-890).
var codeSince = map[kafka.ErrorCode]map[kmsg.Key]int16{
	kafka.ErrProducerFenced: {kmsg.InitProducerID: 4, kmsg.AddPartitionsToTxn: 2, kmsg.AddOffsetsToTxn: 2, kmsg.EndTxn: 2},
	kafka.ErrTransactionAbortable: {
		kmsg.Produce: 11, kmsg.InitProducerID: 5, kmsg.AddPartitionsToTxn: 4, kmsg.AddOffsetsToTxn: 4, kmsg.EndTxn: 4, kmsg.TxnOffsetCommit: 4,
	},
	kafka.ErrUnknownTopicID:     {kmsg.Produce: 13, kmsg.Fetch: 13, kmsg.OffsetCommit: 10, kmsg.TxnOffsetCommit: 6},
	kafka.ErrOffsetNotAvailable: {kmsg.ListOffsets: 5},
	kafka.ErrKafkaStorageError:  {kmsg.Fetch: 6},
	kafka.ErrMemberIDRequired:   {kmsg.JoinGroup: 4},
}

// versionKnowsCode reports whether Kafka's clients of the request's version know the error code.
func (f *failure) versionKnowsCode() bool { return f.version >= codeSince[f.code][f.key] }
