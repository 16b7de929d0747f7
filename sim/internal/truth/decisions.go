package truth

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file checks what coordinators believe about their own logs and about the partitions of their
// transactions.

// decision is the outcome that a coordinator has chosen for a producer's transaction.
type decision struct {
	producer int64
	epoch    int16
	outcome  outcome
}

// located is a batch with its partition.
type located struct {
	p *partition
	b *batch
}

// checkWrite checks a batch that a leader appends.
func (r *replica) checkWrite(b *batch) {
	p, l := r.p, r.p.ledger
	if b.marker != undecided && b.first != nil && !r.state.ReadOnly { // a mirror copies the markers of its source
		r.checkMarker(b)
	}
	r.checkRemovals(b)
	if p.Topic != transactionsTopic || !r.readable() {
		return
	}
	for i := range b.records {
		switch id, x, ok := transactionOf(&b.records[i]); {
		case !ok:
		case x == nil:
			r.checkExpiry(id, b)
		case x.State == statePrepareCommit, x.State == statePrepareAbort:
			d := decision{x.Producer, x.Epoch, outcomeOf(x)}
			l.decisions[d] = append(l.decisions[d], located{p, b})
		case x.State == stateCompleteCommit, x.State == stateCompleteAbort:
			r.checkCompletion(id, x.Previous, b)
		}
	}
}

const longerThanAnyRun = 24 * time.Hour

// checkExpiry checks that a coordinator removes only a transactional ID that has been idle for long
// enough, and whose transaction has ended.
func (r *replica) checkExpiry(id string, tombstone *batch) {
	cfg := &r.p.ledger.cfg
	r.p.ledger.checks["expiries"]++
	cfg.Expired(id)
	last := findTransaction(tombstone.previous(), id, func(*probe.Transaction) bool { return true })
	if last == nil {
		return
	}
	var state int8
	for i := range last.records {
		if other, x, _ := transactionOf(&last.records[i]); other == id && x != nil {
			state = x.State
		}
	}
	switch idle := tombstone.timestamp - last.timestamp; {
	case state == stateOngoing, state == statePrepareCommit, state == statePrepareAbort:
		r.p.violation("id-removed", "n%d removes the transactional ID %q, whose transaction has not ended", r.Node, id)
	case idle < cmp.Or(cfg.IDExpiration, longerThanAnyRun).Milliseconds():
		r.p.violation("id-removed", "n%d removes the transactional ID %q after only %d ms without a change", r.Node, id, idle)
	}
}

// outcomeOf returns the outcome of a transaction in the given state.
func outcomeOf(x *probe.Transaction) outcome {
	switch x.State {
	case statePrepareCommit, stateCompleteCommit:
		return committed
	case statePrepareAbort, stateCompleteAbort:
		return aborted
	}
	return undecided
}

// checkMarker checks that a marker that ends a transaction carries out a committed decision.
func (r *replica) checkMarker(b *batch) {
	l := r.p.ledger
	l.checks["markers"]++
	if l.forced[decision{b.producer, b.producerEpoch, b.marker}] {
		return
	}
	if slices.ContainsFunc(l.decisions[decision{b.producer, b.producerEpoch, b.marker}], func(at located) bool { return at.p.wasCommitted(at.b) }) {
		return
	}
	if !slices.ContainsFunc(l.partitions, func(p *partition) bool {
		return p.Topic == transactionsTopic && (p.opaque || p.corrupt())
	}) {
		r.p.violation("undecided-marker", "n%d appends the %s marker of producer %d/%d at offset %d, but no coordinator has committed that decision",
			r.Node, b.marker, b.producer, b.producerEpoch, b.base)
	}
}

// checkCompletion checks that no partition is left with a transaction that a coordinator completes.
// Batches that follow the decision may belong to the producer's next transaction.
func (r *replica) checkCompletion(id string, producer int64, completion *batch) {
	l := r.p.ledger
	decided := findTransaction(completion, id, func(x *probe.Transaction) bool { return x.State == statePrepareCommit || x.State == statePrepareAbort })
	if decided == nil || r.p.newest.LeaderEpoch > r.state.LeaderEpoch && !r.p.wasCommitted(decided) { // a replaced coordinator decides nothing
		return
	}
	if r.p.unclean >= 0 || r.p.corrupt() {
		return // the coordinator may have forgotten some partitions
	}
	l.checks["completions"]++
	for _, p := range l.partitions {
		first := p.committed.last().openOf(producer)
		if first == nil || first.serial > decided.serial || first.serial <= p.abandonedAt {
			continue
		}
		mirrored := slices.ContainsFunc(p.replicas, func(r *replica) bool { return r.state.ReadOnly }) // it has the producer IDs of its source
		if !mirrored && !l.cfg.Deleted(p.TopicID) {
			p.violation("completed-without-marker", "n%d completes the transaction of %q, producer %d, but its batch at offset %d has no committed marker", r.Node, id, producer, first.base)
		}
	}
}

// findTransaction returns the last batch up to tip with a matching record of a transactional ID, or
// nil.
func findTransaction(tip *batch, id string, matches func(*probe.Transaction) bool) *batch {
	key := string((&kmsg.TxnMetadataKey{TransactionalID: id}).AppendTo(nil))
	return findRecord(tip, func(_ *batch, r *record) bool {
		if r.key != key {
			return false
		}
		_, x, _ := transactionOf(r)
		return x != nil && matches(x)
	})
}

// findRecord returns the last batch up to tip with a matching record, or nil.
func findRecord(tip *batch, matches func(*batch, *record) bool) *batch {
	for b := tip; b != nil; b = b.previous() {
		for i := range b.records {
			if matches(b, &b.records[i]) {
				return b
			}
		}
	}
	return nil
}

// Responding implements probe.Observer. It checks that the record that a successful response stands
// for is committed.
func (r *observer) Responding(req kmsg.Request, resp kmsg.Response) {
	p := r.p
	p.ledger.mu.Lock()
	defer p.ledger.mu.Unlock()
	if !r.Alive() || !r.readable() {
		return
	}
	r.checkResponse(req, resp)
	r.checkAudience(req, resp)
	tip := r.tip.at(max(r.state.HighWatermark, p.commits[r.state.LeaderEpoch].end) - 1)
	missing := missingOffset(tip, req, resp) + missingTransaction(tip, req, resp)
	p.ledger.checks["responses"]++
	if missing != "" {
		p.violation("response-uncommitted", "n%d responds to %s with success, but no record below its high watermark %d has %s",
			r.Node, kmsg.NameForKey(req.Key()), r.state.HighWatermark, missing)
	}
}

// missingOffset describes an offset that a response confirms and that is not on the path to tip. It
// returns "" if there is none.
func missingOffset(tip *batch, req kmsg.Request, resp kmsg.Response) (missing string) {
	need := func(group string, partition int32, offset, producer int64) {
		if findRecord(tip, func(b *batch, r *record) bool {
			key, value, ok := offsetOf(r)
			return ok && b.producer == producer && !r.tombstone && key.Group == group && key.Partition == partition && value.Offset == offset
		}) == nil {
			missing = fmt.Sprintf("the offset %d of group %q for partition %d", offset, group, partition)
		}
	}
	switch resp := resp.(type) {
	case *kmsg.OffsetCommitResponse:
		req := req.(*kmsg.OffsetCommitRequest)
		for i := range min(len(req.Topics), len(resp.Topics)) {
			for j, p := range req.Topics[i].Partitions {
				if results := resp.Topics[i].Partitions; j < len(results) && results[j].ErrorCode == 0 {
					need(req.Group, p.Partition, p.Offset, noProducer)
				}
			}
		}
	case *kmsg.TxnOffsetCommitResponse:
		req := req.(*kmsg.TxnOffsetCommitRequest)
		for i := range min(len(req.Topics), len(resp.Topics)) {
			for j, p := range req.Topics[i].Partitions {
				if results := resp.Topics[i].Partitions; j < len(results) && results[j].ErrorCode == 0 {
					need(req.Group, p.Partition, p.Offset, req.ProducerID)
				}
			}
		}
	}
	return missing
}

// missingTransaction is like missingOffset for the state of a transactional ID.
func missingTransaction(tip *batch, req kmsg.Request, resp kmsg.Response) (missing string) {
	need := func(id, what string, matches func(*probe.Transaction) bool) {
		if findTransaction(tip, id, matches) == nil {
			missing = fmt.Sprintf("the %s of %q", what, id)
		}
	}
	added := func(id string, producer int64, epoch int16, topic string, index int32) {
		name := topic + "-" + strconv.Itoa(int(index))
		need(id, "partition "+name, func(x *probe.Transaction) bool {
			return x.State == stateOngoing && x.Producer == producer && x.Epoch == epoch && slices.Contains(x.Partitions, name)
		})
	}
	switch resp := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		if id := req.(*kmsg.InitProducerIDRequest).TransactionalID; resp.ErrorCode == 0 && id != nil {
			need(*id, "new epoch", func(x *probe.Transaction) bool { return x.Producer == resp.ProducerID && x.Epoch == resp.ProducerEpoch })
		}
	case *kmsg.EndTxnResponse:
		if req := req.(*kmsg.EndTxnRequest); resp.ErrorCode == 0 {
			need(req.TransactionalID, "decision", func(x *probe.Transaction) bool {
				return x.Producer == req.ProducerID && x.Epoch >= req.ProducerEpoch && outcomeOf(x) != undecided && (outcomeOf(x) == committed) == req.Commit
			})
		}
	case *kmsg.AddPartitionsToTxnResponse:
		req := req.(*kmsg.AddPartitionsToTxnRequest)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					added(req.TransactionalID, req.ProducerID, req.ProducerEpoch, t.Topic, p.Partition)
				}
			}
		}
		for i := range min(len(req.Transactions), len(resp.Transactions)) {
			for _, t := range resp.Transactions[i].Topics {
				for _, p := range t.Partitions {
					if x := &req.Transactions[i]; p.ErrorCode == 0 && resp.ErrorCode == 0 {
						added(x.TransactionalID, x.ProducerID, x.ProducerEpoch, t.Topic, p.Partition)
					}
				}
			}
		}
	}
	return missing
}
