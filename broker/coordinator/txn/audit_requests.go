package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the results of requests against Kafka's TransactionCoordinator, KIP-360 and KIP-890.

// handling is a request with the earlier state of its transactional ID.
type handling struct {
	m        *Machine
	req      *coord.Request
	id       string
	producer coord.Producer
	was      *transaction // a copy, or nil
	records  int          // in the outcome before the request
}

// auditRequest returns the check of a request's result.
func (m *Machine) auditRequest(req *coord.Request) func() {
	h := &handling{m: m, req: req, records: len(m.out.Records)}
	check := func() {}
	switch r := req.Body.(type) {
	case *kmsg.InitProducerIDRequest:
		h.id, h.producer, check = *r.TransactionalID, coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}, func() { h.checkInit(r) }
	case *kmsg.EndTxnRequest:
		h.id, h.producer, check = r.TransactionalID, coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}, func() { h.checkEnd(r) }
	case *kmsg.AddOffsetsToTxnRequest:
		h.id, h.producer, check = r.TransactionalID, coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}, func() { h.checkAddOffsets(r) }
	case *kmsg.AddPartitionsToTxnRequest:
		h.id, h.producer, check = r.TransactionalID, coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}, func() { h.checkAdd(r) }
		if r.Version >= 4 {
			h.id, h.producer = r.Transactions[0].TransactionalID, coord.Producer{ID: r.Transactions[0].ProducerID, Epoch: r.Transactions[0].ProducerEpoch}
		}
	}
	if x := m.txns[h.id]; x != nil {
		h.was = new(*x)
	}
	return check
}

// response returns the response, or nil if the request is held. Only a response that waits for the log may
// report success.
func (h *handling) response() (resp kmsg.Response, committed bool) {
	results := 0
	for i, r := range slices.Concat(h.m.out.Replies, h.m.out.Immediate) {
		if r.Token == h.req.Token {
			resp, committed, results = r.Response, i < len(h.m.out.Replies) && h.m.out.Barrier, results+1
		}
	}
	if x := h.m.txns[h.id]; x != nil && slices.ContainsFunc(x.held, func(o held) bool { return o.req.Token == h.req.Token }) {
		results++
	}
	invariant.Expect(results == 1 && (resp == nil || resp.GetVersion() == h.req.Body.GetVersion()), "transactions: a request does not have exactly one result")
	return resp, committed
}

// expect checks an error code. A held request counts as CONCURRENT_TRANSACTIONS. Versions before fencedFrom
// do not know PRODUCER_FENCED.
func (h *handling) expect(got int16, committed bool, want kafka.ErrorCode, fencedFrom int16) {
	if want == kafka.ErrProducerFenced && h.req.Body.GetVersion() < fencedFrom {
		want = kafka.ErrInvalidProducerEpoch
	}
	if kafka.ErrorCode(got) != want || want == kafka.ErrNone && !committed {
		invariant.Unreachable("transactions: %+v on %+v has the result %d instead of %d (committed: %t)", h.req.Body, h.was, got, want, committed)
	}
}

func (h *handling) expectUnchanged() {
	invariant.Expect(len(h.m.out.Records) == h.records && sameStored(h.was, h.m.txns[h.id]), "transactions: a rejected or repeated request has changed the state")
}

func (h *handling) restored() bool { return 0 <= h.producer.ID && h.producer.ID < h.m.cfg.FencedBelow }

func (h *handling) current() bool {
	return h.producer == coord.Producer{ID: h.was.producerID, Epoch: h.was.epoch}
}

// successor reports whether the request has the producer ID that applies after the completion.
func (h *handling) successor() bool {
	return h.was.nextID != none && h.producer == coord.Producer{ID: h.was.nextID}
}

func (h *handling) checkInit(r *kmsg.InitProducerIDRequest) {
	was, x, want := h.was, h.m.txns[h.id], kafka.ErrNone
	retry := was != nil && was.lastEpoch != none && h.producer.Epoch == was.lastEpoch &&
		(h.producer == coord.Producer{ID: was.producerID, Epoch: was.epoch - 1} || was.epoch == 0 && h.producer.ID == was.previousID)
	repeats := retry && was.epoch <= h.m.cfg.EpochLast
	newID := was == nil || !repeats && (was.epoch >= h.m.cfg.EpochLast || was.producerID < h.m.cfg.FencedBelow)
	switch {
	case r.TransactionTimeoutMillis < 1 || millis(int64(r.TransactionTimeoutMillis)) > h.m.cfg.TimeoutMax:
		want = kafka.ErrInvalidTransactionTimeout
	case h.restored(), was != nil && h.producer.ID != none && !retry && !h.current() && !h.successor():
		want = kafka.ErrProducerFenced
	case was != nil && was.state == Ongoing:
		h.response()
		invariant.Expect(x.state != Ongoing && (x.epoch > was.epoch || x.producerID != was.producerID), "transactions: InitProducerId has not fenced the producer")
		return
	case was != nil && was.state.ending():
		want = kafka.ErrConcurrentTransactions
	case newID && h.req.ProducerID < 0:
		want = kafka.ErrCoordinatorLoadInProgress
	}
	body, committed := h.response()
	resp, ok := body.(*kmsg.InitProducerIDResponse)
	if !ok {
		resp = &kmsg.InitProducerIDResponse{ErrorCode: int16(kafka.ErrConcurrentTransactions), ProducerID: none, ProducerEpoch: none}
	}
	got := coord.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	if h.expect(resp.ErrorCode, committed, want, 4); want != kafka.ErrNone {
		invariant.Expect(got == coord.Producer{ID: none, Epoch: none}, "transactions: an error response has a producer ID")
		h.expectUnchanged()
		return
	}
	switch {
	case was == nil:
		ok = got.ID == h.req.ProducerID && x.previousID == h.producer.ID
	case newID:
		ok = got == coord.Producer{ID: h.req.ProducerID} && x.previousID == was.producerID
	case repeats:
		ok = got == coord.Producer{ID: was.producerID, Epoch: was.epoch}
	default:
		ok = got == coord.Producer{ID: was.producerID, Epoch: was.epoch + 1}
	}
	ok = ok && got == coord.Producer{ID: x.producerID, Epoch: x.epoch} && x.state == Empty && x.timeout == r.TransactionTimeoutMillis &&
		(x.lastEpoch == h.producer.Epoch || h.producer.ID == none && x.lastEpoch == none) && len(h.m.out.Records) > h.records
	invariant.Check(ok, "transactions: InitProducerId of %v has changed %+v to %+v, and returns %v", h.producer, was, x, got)
}

// endResults holds the results of EndTxn by state, for an abort and for a commit. The second table applies to
// the retries of KIP-890, which have the previous epoch.
var endResults = [2][states][2]kafka.ErrorCode{{
	Empty:          {kafka.ErrInvalidTxnState, kafka.ErrInvalidTxnState},
	PrepareCommit:  {kafka.ErrInvalidTxnState, kafka.ErrConcurrentTransactions},
	PrepareAbort:   {kafka.ErrConcurrentTransactions, kafka.ErrInvalidTxnState},
	CompleteCommit: {kafka.ErrInvalidTxnState, kafka.ErrNone},
	CompleteAbort:  {kafka.ErrNone, kafka.ErrInvalidTxnState},
}, {
	Empty:          {kafka.ErrProducerFenced, kafka.ErrProducerFenced},
	Ongoing:        {kafka.ErrProducerFenced, kafka.ErrProducerFenced},
	PrepareCommit:  {kafka.ErrInvalidTxnState, kafka.ErrConcurrentTransactions},
	PrepareAbort:   {kafka.ErrConcurrentTransactions, kafka.ErrProducerFenced},
	CompleteCommit: {kafka.ErrInvalidTxnState, kafka.ErrNone},
	CompleteAbort:  {kafka.ErrNone, kafka.ErrProducerFenced},
}}

// endResult returns the result that an EndTxn request must have, and whether it decides a transaction.
func (h *handling) endResult(r *kmsg.EndTxnRequest) (code kafka.ErrorCode, decides bool) {
	was, bumps, column, last := h.was, r.Version >= 5, 0, h.m.cfg.EpochLast
	if r.Commit {
		column = 1
	}
	switch {
	case h.id == "":
		return kafka.ErrInvalidRequest, false
	case was == nil:
		return kafka.ErrInvalidProducerIDMapping, false
	case h.restored():
		return kafka.ErrProducerFenced, false
	case bumps && h.successor():
		return kafka.ErrConcurrentTransactions, false
	case bumps && (h.producer == coord.Producer{ID: was.producerID, Epoch: was.epoch - 1} || was.epoch == 0 && h.producer == coord.Producer{ID: was.previousID, Epoch: last}):
		code = endResults[1][was.state][column]
		replacesID := code == kafka.ErrNone && was.epoch > last
		if was.version < 2 {
			return kafka.ErrProducerFenced, false
		}
		if replacesID && h.req.ProducerID < 0 {
			return kafka.ErrCoordinatorLoadInProgress, false
		}
		return code, replacesID
	case h.producer.ID != was.producerID:
		return kafka.ErrInvalidProducerIDMapping, false
	case !h.current(), bumps && was.state.ending() && r.Commit:
		return kafka.ErrProducerFenced, false
	case !bumps:
		return endResults[0][was.state][column], was.state == Ongoing
	case was.state.ending():
		return kafka.ErrConcurrentTransactions, false
	case was.state != Ongoing && r.Commit:
		return kafka.ErrInvalidTxnState, false
	case was.epoch >= last && h.req.ProducerID < 0:
		return kafka.ErrCoordinatorLoadInProgress, false
	}
	return kafka.ErrNone, true
}

func (h *handling) checkEnd(r *kmsg.EndTxnRequest) {
	want, decides := h.endResult(r)
	body, committed := h.response()
	resp, ok := body.(*kmsg.EndTxnResponse)
	if !ok {
		resp = &kmsg.EndTxnResponse{ErrorCode: int16(kafka.ErrConcurrentTransactions), ProducerID: none, ProducerEpoch: none}
	}
	h.expect(resp.ErrorCode, committed, want, 2)
	next := coord.Producer{ID: none, Epoch: none}
	switch {
	case want != kafka.ErrNone || r.Version < 5:
	case !decides:
		next = coord.Producer{ID: h.was.producerID, Epoch: h.was.epoch}
	case h.was.epoch < h.m.cfg.EpochLast:
		next = coord.Producer{ID: h.was.producerID, Epoch: h.was.epoch + 1}
	default:
		next = coord.Producer{ID: h.req.ProducerID}
	}
	invariant.Expect(next == coord.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}, "transactions: EndTxn returns a wrong producer ID or epoch")
	if !decides {
		h.expectUnchanged()
		return
	}
	x := h.m.txns[h.id]
	invariant.Expect(x.state > Ongoing && r.Commit == (x.state == PrepareCommit || x.state == CompleteCommit) && (x.version == 2) == (r.Version >= 5), "transactions: EndTxn has stored another decision")
}

// addResult returns the result of a request that adds or verifies existing partitions.
func (h *handling) addResult() kafka.ErrorCode {
	switch {
	case h.id == "":
		return kafka.ErrInvalidRequest
	case h.restored():
		return kafka.ErrProducerFenced
	case h.was == nil, h.producer.ID != h.was.producerID && !h.successor():
		return kafka.ErrInvalidProducerIDMapping
	case !h.current() && !h.successor():
		return kafka.ErrProducerFenced
	case h.was.state.ending():
		return kafka.ErrConcurrentTransactions
	}
	return kafka.ErrNone
}

// expectAdded checks that the transaction has exactly its earlier partitions and the added ones.
func (h *handling) expectAdded(list []partition) {
	x, timeoutAt := h.m.txns[h.id], h.was.timeoutAt
	if h.was.state != Ongoing {
		timeoutAt = h.m.now.Mono.Add(millis(int64(x.timeout)))
	}
	all := slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(h.was.partitions, list)), comparePartitions))
	invariant.Expect(x.state == Ongoing && slices.Equal(x.partitions, all) && x.timeoutAt == timeoutAt, "transactions: wrong partitions or a wrong timeout after an addition")
}

func (h *handling) checkAddOffsets(r *kmsg.AddOffsetsToTxnRequest) {
	want, got := h.addResult(), int16(kafka.ErrConcurrentTransactions)
	index := h.m.topics.Keeps(kafka.OffsetsTopicName, r.Group)
	if want == kafka.ErrNone && index < 0 {
		want = kafka.ErrCoordinatorNotAvailable
	}
	body, committed := h.response()
	if resp, ok := body.(*kmsg.AddOffsetsToTxnResponse); ok {
		got = resp.ErrorCode
	}
	if h.expect(got, committed, want, 2); want == kafka.ErrNone {
		h.expectAdded([]partition{{kafka.OffsetsTopicName, index}})
	} else {
		h.expectUnchanged()
	}
}

func (h *handling) checkAdd(r *kmsg.AddPartitionsToTxnRequest) {
	body, committed := h.response()
	resp, ok := body.(*kmsg.AddPartitionsToTxnResponse)
	if !ok {
		invariant.Expect(r.Version < 4 && h.addResult() == kafka.ErrConcurrentTransactions, "transactions: AddPartitionsToTxn is held without a reason")
		h.expectUnchanged()
		return
	}
	asked, answered, codes := addedPartitions(r, resp)
	invariant.Expect(slices.Equal(asked, answered), "transactions: the AddPartitionsToTxn response has other partitions than the request")
	verify := r.Version >= 4 && r.Transactions[0].VerifyOnly
	unknown := func(p partition) bool {
		return !verify && (p.index < 0 || int(p.index) >= h.m.topics.Partitions(p.topic))
	}
	result := h.addResult()
	if slices.ContainsFunc(asked, unknown) {
		result = kafka.ErrOperationNotAttempted
	}
	for i, p := range asked {
		want := result
		if unknown(p) {
			want = kafka.ErrUnknownTopicOrPartition
		} else if verify && want == kafka.ErrNone && !slices.Contains(h.was.partitions, p) {
			want = kafka.ErrTransactionAbortable
		}
		h.expect(codes[i], committed, want, 2)
	}
	if result == kafka.ErrNone && !verify {
		h.expectAdded(asked)
	} else {
		h.expectUnchanged()
	}
}

// addedPartitions returns the partitions of a request, and the partitions and error codes of its response.
func addedPartitions(r *kmsg.AddPartitionsToTxnRequest, resp *kmsg.AddPartitionsToTxnResponse) (asked, answered []partition, codes []int16) {
	topics := slices.Clone(r.Topics)
	for i, one := range r.Transactions {
		invariant.Expect(resp.Transactions[i].TransactionalID == one.TransactionalID, "transactions: a response names another transactional ID")
		for _, t := range one.Topics {
			topics = append(topics, kmsg.AddPartitionsToTxnRequestTopic(t))
		}
		for _, t := range resp.Transactions[i].Topics {
			for _, p := range t.Partitions {
				answered, codes = append(answered, partition{t.Topic, p.Partition}), append(codes, p.ErrorCode)
			}
		}
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			asked = append(asked, partition{t.Topic, p})
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			answered, codes = append(answered, partition{t.Topic, p.Partition}), append(codes, p.ErrorCode)
		}
	}
	return asked, answered, codes
}
