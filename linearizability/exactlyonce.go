package linearizability

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// checkTransactions compares the results of transactions with the requests and responses of their
// producers. Each transaction must be atomic, and each input record must be processed exactly once.
// A producer may get a fatal error only if it was replaced or its transaction timed out.
func checkTransactions(r *run) {
	if !r.transactional {
		return
	}
	x := &exactlyOnce{run: r, txns: map[string]*transaction{}, visible: map[*partition]map[int64]bool{}}
	for _, op := range r.ops {
		x.add(op)
	}
	for _, p := range r.parts {
		x.findVisible(p)
	}
	x.findFetched()
	x.atomic()
	x.once()
	x.skipped()
	x.fenced()
	x.closed()
}

// transaction holds the operations of one transaction.
type transaction struct {
	name             string
	began            int64
	writes           []*history.Op
	ends             []*history.Op // operations that may have ended it
	commit           *history.Op   // the acknowledged commit
	offsets          []*history.Op
	seen, hidden     *history.Op // a write that is visible as committed, and a write that is not
	seenBy, hiddenBy *history.Op // the final reads
	read             bool        // some client read its records or offsets as committed; compaction may have removed all of it since
}

// committed reports whether the transaction is known to be committed.
func (t *transaction) committed() bool { return t.commit != nil || t.seen != nil || t.read }

// exactlyOnce is the state of the transactions checker.
type exactlyOnce struct {
	*run
	txns    map[string]*transaction
	names   []string                      // in the order of their first operations
	visible map[*partition]map[int64]bool // offsets returned by the final read_committed read; nil if that read did not reach the end
}

func (x *exactlyOnce) get(name string) *transaction {
	t := x.txns[name]
	if t == nil {
		t = &transaction{name: name, began: never}
		x.txns[name], x.names = t, append(x.names, name)
	}
	return t
}

func (x *exactlyOnce) add(op *history.Op) {
	switch {
	case op.Produce != nil && op.Produce.Txn != "":
		t := x.get(op.Produce.Txn)
		t.writes, t.began = append(t.writes, op), min(t.began, op.Invoke)
	case op.Txn != nil && op.Kind != history.KindEndTxn:
		t := x.get(op.Txn.Txn)
		t.began = min(t.began, op.Invoke)
	case op.Txn != nil:
		t := x.get(op.Txn.Txn)
		if op.Outcome != history.OutcomeFailed {
			t.ends = append(t.ends, op)
		}
		if op.OK() && op.Txn.Commit {
			t.commit = op
		}
	case op.Kind == history.KindCommitOffset && op.Offset.Txn != "":
		t := x.get(op.Offset.Txn)
		t.offsets = append(t.offsets, op)
	}
}

// findVisible determines which writes to a partition are visible as committed at the end.
func (x *exactlyOnce) findVisible(p *partition) {
	found, by, end := map[int64]bool{}, (*history.Op)(nil), int64(-1)
	for _, op := range p.reads {
		if !op.Read.Committed {
			continue
		}
		for _, record := range op.Read.Records {
			if a := x.appends[record.Value]; a != nil && a.first.Produce.Txn != "" {
				x.get(a.first.Produce.Txn).read = true
			}
		}
		if !op.Read.Final {
			continue
		}
		by = op
		if _, high := covered(op, true); high > end {
			end = high
		}
		for _, record := range op.Read.Records {
			found[record.Offset] = true
		}
	}
	if by == nil || !p.final.complete || end < p.final.end || x.excused(p, p.committed(), 0, x.h.End) {
		return
	}
	x.visible[p] = found
	// Each replica compacts on its own, so a leader change between the final reads may restore a record.
	moved := slices.ContainsFunc(p.reads, func(op *history.Op) bool {
		return op.Kind == history.KindFetch && op.Read.Final && op.OK() && op.Node != by.Node
	})
	for i := range p.final.records {
		record := &p.final.records[i]
		a := x.appends[record.Value]
		switch {
		case a == nil || a.first.Produce.Txn == "":
		case found[record.Offset]:
			t := x.get(a.first.Produce.Txn)
			t.seen, t.seenBy = a.first, by
		case moved && x.compacted(p, a, record.Offset, by.Return):
		default:
			t := x.get(a.first.Produce.Txn)
			t.hidden, t.hiddenBy = a.first, by
		}
	}
}

// findFetched finds the transactions whose commit had an unknown outcome, and whose offsets a client
// fetched. Those offsets may be the only evidence, because compaction may remove all records.
func (x *exactlyOnce) findFetched() {
	fetched := map[string]bool{} // by metadata, which is unique to a commit
	for _, op := range x.ops {
		if op.Kind == history.KindFetchOffset && op.OK() && op.Offset.Metadata != "" {
			fetched[op.Offset.Metadata] = true
		}
	}
	for _, name := range x.names {
		t := x.txns[name]
		if t.hidden == nil && slices.ContainsFunc(t.ends, func(end *history.Op) bool { return end.Txn.Commit }) &&
			slices.ContainsFunc(t.offsets, func(op *history.Op) bool { return fetched[op.Offset.Metadata] }) {
			t.read = true
		}
	}
}

// atomic checks that either all or none of a transaction's records are visible as committed. If the
// commit was acknowledged, all must be visible.
func (x *exactlyOnce) atomic() {
	for _, name := range x.names {
		t := x.txns[name]
		switch {
		case t.hidden == nil:
		case t.seen != nil:
			x.violation("torn-transaction", append([]*history.Op{t.seen, t.hidden, t.seenBy, t.hiddenBy}, t.ends...), "transaction %s is only partly committed", name)
		case t.commit != nil:
			x.violation("commit-undone", []*history.Op{t.commit, t.hidden, t.hiddenBy}, "transaction %s was committed, but its records are not visible", name)
		}
	}
}

// once checks that the input ranges of committed transactions are adjacent in each partition that a
// group consumes, so that each record takes effect exactly once.
func (x *exactlyOnce) once() {
	type source struct {
		group string
		part  history.TopicPartition
	}
	bySource := map[source][]*history.Op{}
	var sources []source
	for _, name := range x.names {
		t := x.txns[name]
		for _, op := range t.offsets {
			at := source{op.Offset.Group, history.TopicPartition{Topic: op.Topic, Partition: op.Partition}}
			if !t.committed() {
				continue
			}
			if bySource[at] == nil {
				sources = append(sources, at)
			}
			bySource[at] = append(bySource[at], op)
		}
	}
	for _, at := range sources {
		ops, p := bySource[at], x.byKey[at.part]
		if p == nil || !p.final.complete {
			continue
		}
		slices.SortStableFunc(ops, func(a, b *history.Op) int {
			return cmp.Or(cmp.Compare(a.Offset.From, b.Offset.From), cmp.Compare(a.Offset.Value, b.Offset.Value))
		})
		for i := 1; i < len(ops); i++ {
			before, op := ops[i-1], ops[i]
			switch {
			case p.final.any(op.Offset.From, before.Offset.Value):
				x.violation("effect-twice", []*history.Op{before, op}, "%s: offsets %d to %d were processed by two committed transactions, %s and %s",
					p, op.Offset.From, before.Offset.Value, before.Offset.Txn, op.Offset.Txn)
			case p.final.any(before.Offset.Value, op.Offset.From):
				x.violation("effect-never", []*history.Op{before, op}, "%s: offsets %d to %d were not processed by any committed transaction, but later offsets were",
					p, before.Offset.Value, op.Offset.From)
			}
		}
	}
}

// any reports whether the log has a record in [from, to).
func (f *finalLog) any(from, to int64) bool {
	i, _ := f.index(from)
	return from < to && i < len(f.records) && f.records[i].Offset < to
}

// skipped checks that a read_committed read returns every committed record before its next
// position, unless the replica may have compacted that record.
func (x *exactlyOnce) skipped() {
	for _, p := range x.parts {
		visible := x.visible[p]
		if visible == nil {
			continue
		}
		for _, op := range p.reads {
			if !op.Read.Committed || op.Read.Final {
				continue
			}
			low, high := covered(op, false)
			got := map[int64]bool{}
			for _, record := range op.Read.Records {
				got[record.Offset] = true
			}
			i, _ := p.final.index(max(low, 0))
			for ; i < len(p.final.records) && p.final.records[i].Offset < high; i++ {
				offset, a := p.final.records[i].Offset, x.appends[p.final.records[i].Value]
				if visible[offset] && !got[offset] && !x.compacted(p, a, offset, op.Return) {
					x.violation("skipped-read", []*history.Op{op}, "%s: offset %d is committed, but a read from %d to %d omitted it", p, offset, low, high)
					break
				}
			}
		}
	}
}

// closed checks transactions whose end bumped the producer's epoch. Each partition of such a
// transaction must have moved past the old epoch, so that it rejects late batches.
func (x *exactlyOnce) closed() {
	type producerAt struct {
		part history.TopicPartition
		id   int64
	}
	known := map[producerAt]*history.Event{}
	for _, e := range x.events {
		if e.Kind == history.EventProducer && e.Producer != nil {
			known[producerAt{history.TopicPartition{Topic: e.Topic, Partition: e.Partition}, e.Producer.ID}] = e
		}
	}
	for _, name := range x.names {
		t := x.txns[name]
		i := slices.IndexFunc(t.ends, func(end *history.Op) bool { return end.OK() && end.Producer != nil })
		if i < 0 {
			continue
		}
		for _, op := range t.writes {
			key := history.TopicPartition{Topic: op.Topic, Partition: op.Partition}
			p, state := x.byKey[key], known[producerAt{key, op.Produce.ProducerID}]
			if state != nil && op.OK() && state.Producer.Epoch <= op.Produce.ProducerEpoch && x.visible[p] != nil && !p.markerMayBeGone(op, state.Node) {
				x.violation("epoch-not-closed", []*history.Op{op, t.ends[i]}, "%s ends with producer %d at epoch %d, although transaction %s closed that epoch", p, op.Produce.ProducerID, state.Producer.Epoch, name)
				return
			}
		}
	}
}

// markerMayBeGone reports whether a node may have compacted the marker that follows a write. A marker
// remains for as long as any record of its transaction does.
func (p *partition) markerMayBeGone(write *history.Op, node int32) bool {
	_, read := p.final.at(write.Produce.BaseOffset)
	return p.topic.Compacted && (read == nil || read.Node != node)
}

// fatalCodes are the errors that are fatal for a transactional producer: INVALID_PRODUCER_EPOCH,
// INVALID_TXN_STATE, INVALID_PRODUCER_ID_MAPPING and PRODUCER_FENCED. Newer versions receive
// TRANSACTION_ABORTABLE instead of INVALID_TXN_STATE.
var fatalCodes = []int16{47, 48, 49, 90, 120}

const concurrentTransactions = 51

// fenced checks that a producer gets a fatal error only if another producer took over its
// transactional ID, that ID expired, or its transaction timed out.
func (x *exactlyOnce) fenced() {
	owner, inits := map[int64]*history.Op{}, map[string][]*history.Op{}
	for _, op := range x.ops {
		if op.Producer == nil || op.Producer.TransactionalID == "" {
			continue
		}
		// A renewal does not replace a producer. An init that gets CONCURRENT_TRANSACTIONS has
		// already fenced the previous producer.
		if op.Kind == history.KindInitProducerID && !op.Producer.Renewal && (op.Outcome != history.OutcomeFailed || op.Code == concurrentTransactions) {
			inits[op.Producer.TransactionalID] = append(inits[op.Producer.TransactionalID], op)
		}
		if op.OK() && owner[op.Producer.ID] == nil {
			owner[op.Producer.ID] = op
		}
	}
	for _, op := range x.ops {
		if op.Kind == history.KindInitProducerID && op.Producer != nil && op.Producer.Renewal && slices.Contains(fatalCodes, op.Code) &&
			!x.replaced(op, inits[op.Producer.TransactionalID]) && !x.forgotten(op, inits[op.Producer.TransactionalID]) {
			x.violation("fenced-for-nothing", []*history.Op{op}, "the coordinator rejected a recovering producer with code %d, although no other producer replaced it", op.Code)
		}
	}
	for _, name := range x.names {
		t := x.txns[name]
		for _, op := range slices.Concat(t.writes, x.rejectedEnds(name)) {
			if !slices.Contains(fatalCodes, op.Code) {
				continue
			}
			producer := producerOf(op)
			by := owner[producer.id]
			if by == nil {
				continue
			}
			if x.byFormerLeader(op) || x.forgotten(op, inits[by.Producer.TransactionalID]) {
				continue
			}
			timedOut := x.expired(op, t.began, inits[by.Producer.TransactionalID]) && x.abortedByTimer(producer, op.Return)
			if !timedOut && !x.replaced(op, inits[by.Producer.TransactionalID]) {
				x.violation("fenced-for-nothing", append([]*history.Op{op}, t.ends...), "%s rejected transaction %s with code %d, although its producer was neither replaced nor timed out", x.target(op), name, op.Code)
			}
		}
	}
}

func (x *exactlyOnce) target(op *history.Op) string {
	if op.Produce != nil {
		return x.name(history.TopicPartition{Topic: op.Topic, Partition: op.Partition})
	}
	return "the coordinator"
}

func (x *exactlyOnce) rejectedEnds(name string) (ops []*history.Op) {
	for _, op := range x.ops {
		if op.Kind == history.KindEndTxn && op.Txn.Txn == name && slices.Contains(fatalCodes, op.Code) {
			ops = append(ops, op)
		}
	}
	return ops
}

func producerOf(op *history.Op) producerEpoch {
	if op.Produce != nil {
		return producerEpoch{op.Produce.ProducerID, op.Produce.ProducerEpoch}
	}
	return producerEpoch{op.Txn.ProducerID, op.Txn.ProducerEpoch}
}

// byFormerLeader reports whether a batch was rejected by a replaced leader, which may have missed a
// marker.
func (x *exactlyOnce) byFormerLeader(op *history.Op) bool {
	return op.Produce != nil && x.staleLeader(x.byKey[history.TopicPartition{Topic: op.Topic, Partition: op.Partition}], op.Node, op.Return)
}

// replaced reports whether another producer may have initialized the transactional ID after the
// operation's client did. A request without a response may arrive at any later time.
func (x *exactlyOnce) replaced(op *history.Op, inits []*history.Op) bool {
	own := -1
	for i, init := range inits {
		if init.Client == op.Client && init.OK() && init.Return <= op.Invoke {
			own = i
		}
	}
	for i, init := range inits {
		unanswered := !init.OK() && init.Code == 0
		if i != own && init.Invoke <= op.Return && (own < 0 || unanswered || init.Return >= inits[own].Invoke) {
			return true
		}
	}
	return false
}

// forgotten reports whether the transactional ID may have expired after the operation's client
// initialized it.
func (x *exactlyOnce) forgotten(op *history.Op, inits []*history.Op) bool {
	for _, init := range slices.Backward(inits) {
		if init.Client == op.Client && init.OK() && init.Return <= op.Invoke {
			return slices.ContainsFunc(x.events, func(e *history.Event) bool {
				return e.Kind == history.EventIDExpired && e.Name == init.Producer.TransactionalID && init.Invoke <= e.At && e.At <= op.Return
			})
		}
	}
	return false
}

// expired reports whether a transaction may have timed out. Clocks may run fast, and a new
// coordinator measures the timeout from a timestamp that another clock produced.
func (x *exactlyOnce) expired(op *history.Op, began int64, inits []*history.Op) bool {
	var behindMs, aheadMs int64
	for _, e := range x.events {
		if e.Kind == history.EventClock && e.At <= op.Return {
			behindMs, aheadMs = max(behindMs, -e.SkewMs), max(aheadMs, e.SkewMs)
		}
	}
	ageMs := (op.Return-began)/1e6 + behindMs + aheadMs
	return slices.ContainsFunc(inits, func(init *history.Op) bool {
		return init.Producer.ExpiresNs > 0 && ageMs*10 >= init.Producer.ExpiresNs/1e6*8
	})
}

// abortedByTimer reports whether a coordinator may have aborted a transaction of a producer's epoch by
// the given time. That is always possible in a history that does not declare the timeouts.
func (x *exactlyOnce) abortedByTimer(by producerEpoch, at int64) bool {
	return !x.declared(history.EventTxnTimedOut) || slices.ContainsFunc(x.events, func(e *history.Event) bool {
		return e.Kind == history.EventTxnTimedOut && e.At <= at && by == producerEpoch{e.Producer.ID, e.Producer.Epoch}
	})
}
