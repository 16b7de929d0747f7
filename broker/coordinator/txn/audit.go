package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the log, the timers and the markers of the coordinator. Only the simulator runs the audits.

// auditAllEvery is the number of steps between two audits of all transactional IDs.
const auditAllEvery = 16

// auditor holds the state of the audits.
type auditor struct {
	shadow *Machine // has replayed all records
	steps  int
}

func (m *Machine) blank() *Machine { return &Machine{cfg: m.cfg, txns: map[string]*transaction{}} }

// sameStored reports whether two transactions agree in all fields that a load must restore.
func sameStored(a, b *transaction) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.id == b.id && a.state == b.state && a.producerID == b.producerID && a.epoch == b.epoch && a.lastEpoch == b.lastEpoch &&
		a.previousID == b.previousID && a.nextID == b.nextID && a.timeout == b.timeout && a.startMs == b.startMs && a.updateMs == b.updateMs &&
		a.version == b.version && slices.Equal(a.partitions, b.partitions)
}

// auditLoaded checks the timers that a load has started, and starts the shadow.
func (m *Machine) auditLoaded() {
	m.auditor = auditor{shadow: m.blank()}
	for id, x := range m.txns { //det:ok each transaction is independent
		invariant.Expect(m.auditor.shadow.Replay(recordOf(x), 0) == nil, "transactions: a record cannot be decoded")
		elapsed := min(max(m.now.Wall-x.startMs, 0), int64(x.timeout))
		switch {
		case x.producerID < m.cfg.FencedBelow:
			elapsed = int64(x.timeout)
		case m.now.Astray:
			elapsed = 0
		}
		invariant.Check(x.state != Ongoing || x.timeoutAt == m.now.Mono.Add(millis(int64(x.timeout)-elapsed)), "transactions: %s is loaded with a wrong timeout", id)
		invariant.Check(!x.state.ending() || slices.Equal(x.unmarked, x.partitions) && x.resendAt <= m.now.Mono, "transactions: %s does not resume its markers", id)
	}
	invariant.Expect(m.sweepAt == m.now.Mono.Add(m.cfg.ExpirationCheck), "transactions: the first sweep has a wrong time")
}

// auditStep replays the records of a step, both after the earlier records and as a compacted log, and
// compares the results with the live state.
func (m *Machine) auditStep() {
	shadow, compacted := m.auditor.shadow, m.blank()
	var written []string
	for _, rec := range m.out.Records {
		var k kmsg.TxnMetadataKey
		invariant.Expect(k.ReadFrom(rec.Key) == nil, "transactions: a key cannot be decoded")
		was := transaction{state: states}
		if x := shadow.txns[k.TransactionalID]; x != nil {
			was = *x
		}
		invariant.Expect(shadow.Replay(rec, 0) == nil && compacted.Replay(rec, 0) == nil, "transactions: a record cannot be decoded")
		m.auditTransition(&was, shadow.txns[k.TransactionalID])
		written = append(written, k.TransactionalID)
	}
	for _, id := range written {
		invariant.Expect(sameStored(m.txns[id], compacted.txns[id]) || !sameStored(m.txns[id], shadow.txns[id]), "transactions: a compacted log restores another state")
		m.auditID(id)
	}
	for _, s := range m.out.Sends {
		m.auditSend(s)
	}
	at, _ := m.Deadline()
	due := m.sweepAt
	if len(m.sweeping) > 0 {
		due = m.now.Mono
	}
	for i, x := range m.wakes {
		due = min(due, x.wakeAt)
		invariant.Expect(x.heapIndex == i && m.txns[x.id] == x && m.wakes[(i-1)/2].wakeAt <= x.wakeAt, "transactions: the timer heap is corrupt")
		m.auditID(x.id)
	}
	invariant.Expect(at == due && len(shadow.txns) == len(m.txns) && shadow.in == m.in, "transactions: the deadline or a count is wrong")
	if m.auditor.steps++; m.auditor.steps%auditAllEvery == 1 {
		var in [states]int
		for id, x := range m.txns { //det:ok only checks and sums
			in[x.state]++
			m.auditID(id)
		}
		invariant.Expect(in == m.in, "transactions: the counts by state are wrong")
	}
}

// auditTransition checks two consecutive records of an ID against Kafka's TransactionState and KIP-890. The
// state of was is states if the ID is new, and is is nil for a tombstone.
func (m *Machine) auditTransition(was, is *transaction) {
	idle := was.state == Empty || was.state == CompleteCommit || was.state == CompleteAbort
	if is == nil {
		invariant.Expect(idle && m.now.Wall-was.updateMs >= m.cfg.IDExpiration.Milliseconds(), "transactions: an ID in use has expired")
		return
	}
	ok, same := is.updateMs == m.now.Wall, is.producerID == was.producerID && is.timeout == was.timeout
	switch is.state {
	case Empty:
		ok = ok && (idle || was.state == states) && len(is.partitions) == 0 && is.startMs == none && is.epoch >= 0 && is.epoch <= m.cfg.EpochLast && is.nextID == none
	case Ongoing:
		ok = ok && same && is.epoch == was.epoch && is.has(was.partitions) && is.lastEpoch == none &&
			(idle && is.startMs == m.now.Wall || was.state == Ongoing && is.startMs == was.startMs && len(is.partitions) > len(was.partitions))
	case PrepareCommit, PrepareAbort:
		ok = ok && same && slices.Equal(is.partitions, was.partitions) && (is.version == 0 && is.epoch == was.epoch || is.version == 2 && is.epoch == min(was.epoch, m.cfg.EpochLast)+1) &&
			(was.state == Ongoing && is.startMs == was.startMs || idle && is.state == PrepareAbort && is.startMs == m.now.Wall) && (is.nextID == none || is.epoch > m.cfg.EpochLast)
	default:
		producer := coord.Producer{ID: was.producerID, Epoch: was.epoch}
		if was.nextID != none {
			producer = coord.Producer{ID: was.nextID}
		}
		follows := was.state.ending()
		if was.state == CompleteAbort && was.epoch > m.cfg.EpochLast { // a timeout in the last epoch
			follows = is.producerID != was.producerID
			producer = coord.Producer{ID: is.producerID}
		}
		ok = ok && follows && (was.state == PrepareCommit) == (is.state == CompleteCommit)
		ok = ok && len(is.partitions) == 0 && producer == coord.Producer{ID: is.producerID, Epoch: is.epoch}
		ok = ok && is.previousID == was.producerID && is.nextID == none
	}
	if !ok {
		invariant.Unreachable("transactions: %+v is followed by %+v", *was, *is)
	}
}

// auditID checks that an ID has no unwritten changes, and that its timers and markers match its state.
func (m *Machine) auditID(id string) {
	x := m.txns[id]
	if logged := m.auditor.shadow.txns[id]; !sameStored(x, logged) {
		invariant.Unreachable("transactions: %+v is loaded as %+v", x, logged)
	}
	if x == nil {
		return
	}
	var timers []clock.Mono
	for _, h := range x.held {
		timers = append(timers, h.until)
		invariant.Expect(h.until <= m.now.Mono.Add(holdTimeout), "transactions: a request is held for too long")
	}
	switch {
	case x.state == Ongoing:
		timers = append(timers, x.timeoutAt)
	case x.resendAt != 0:
		timers = append(timers, x.resendAt)
		invariant.Expect(x.resendAt <= m.now.Mono.Add(resendAfterMax), "transactions: markers are retried too late")
	}
	invariant.Expect(len(timers) == 0 && x.heapIndex == none || len(timers) > 0 && x.heapIndex != none && x.wakeAt == slices.Min(timers), "transactions: a timer is wrong")
	if !x.state.ending() {
		invariant.Expect(len(x.held)+len(x.unmarked)+x.marking == 0 && x.resendAt == 0, "transactions: work is left after the completion")
		return
	}
	pending, requests := slices.Clone(x.unmarked), 0
	for _, s := range m.sends { //det:ok sorted below
		if s.id == id {
			pending, requests = append(pending, s.partitions...), requests+1
		}
	}
	slices.SortFunc(pending, comparePartitions)
	invariant.Expect(requests == x.marking && (requests > 0) == (x.resendAt == 0), "transactions: markers are either in flight or waiting for a retry")
	invariant.Expect(x.has(pending) && len(slices.Compact(slices.Clone(pending))) == len(pending), "transactions: a marker is pending twice, or for another partition")
}

// auditSend checks a WriteTxnMarkers request against its transaction and the metadata.
func (m *Machine) auditSend(send coord.Send) {
	s, req := m.sends[send.ID], send.Body.(*kmsg.WriteTxnMarkersRequest)
	x := m.txns[s.id]
	invariant.Expect(x != nil && x.state.ending() && m.out.Barrier && req.Version == 2 && len(req.Markers) == 1, "transactions: markers are sent without a committed decision")
	one := &req.Markers[0]
	var list []partition
	for i, t := range one.Topics {
		invariant.Expect(i == 0 || one.Topics[i-1].Topic != t.Topic, "transactions: a request repeats a topic")
		for _, p := range t.Partitions {
			list = append(list, partition{t.Topic, p})
			invariant.Expect(m.topics.Leader(t.Topic, p) == send.To && send.To >= 0, "transactions: a marker is not sent to the leader")
		}
	}
	invariant.Expect(len(list) > 0 && slices.Equal(list, s.partitions) && one.ProducerID == x.producerID && one.ProducerEpoch == x.epoch &&
		one.Committed == (x.state == PrepareCommit) && one.CoordinatorEpoch == m.now.LeaderEpoch && one.TransactionVersion == x.version, "transactions: a marker is wrong")
}

// auditAnswered returns the check that exactly the partitions without a confirmation still need their marker.
func (m *Machine) auditAnswered(id uint64, resp kmsg.Response) func() {
	s := m.sends[id]
	x := m.txns[s.id]
	invariant.Expect(x != nil && x.state.ending(), "transactions: a marker has outlived its transaction")
	left, others := slices.Concat(x.unmarked, s.partitions), x.marking-1
	if r, ok := resp.(*kmsg.WriteTxnMarkersResponse); ok && len(r.Markers) > 0 {
		for _, t := range r.Markers[0].Topics {
			for _, p := range t.Partitions {
				if code := kafka.ErrorCode(p.ErrorCode); code == kafka.ErrNone || code == kafka.ErrInvalidProducerEpoch {
					left = slices.DeleteFunc(left, func(o partition) bool { return o == partition{t.Topic, p.Partition} })
				}
			}
		}
	}
	epoch, state := x.epoch, x.state
	return func() {
		if len(left)+others > 0 {
			invariant.Expect(x.state == state && x.epoch == epoch && slices.Equal(x.unmarked, left), "transactions: the unconfirmed markers are wrong")
			invariant.Expect(others > 0 || x.resendAt >= m.now.Mono.Add(resendAfter), "transactions: markers are retried without a backoff")
		} else {
			invariant.Expect(len(x.unmarked) == 0 || x.epoch != epoch || x.state != state, "transactions: a confirmed marker is sent again")
		}
	}
}

// auditTick returns the check that a Tick does the work that is due, and no other work.
func (m *Machine) auditTick() func() {
	var first *transaction
	var running []*transaction
	for _, x := range m.wakes {
		if x.state == Ongoing && x.timeoutAt > m.now.Mono {
			running = append(running, x)
		}
	}
	if len(m.wakes) > 0 && m.wakes[0].wakeAt <= m.now.Mono {
		first = m.wakes[0]
	}
	unchecked, sweepAt := slices.Clone(m.sweeping), m.sweepAt
	if len(unchecked) == 0 && sweepAt <= m.now.Mono {
		sweepAt = m.now.Mono.Add(m.cfg.ExpirationCheck)
		for id := range m.txns { //det:ok the order does not affect the checks
			if !m.now.Astray {
				unchecked = append(unchecked, id)
			}
		}
	}
	return func() {
		invariant.Expect(first == nil || first.heapIndex == none || first.wakeAt > m.now.Mono, "transactions: a timer has not fired")
		invariant.Expect(!slices.ContainsFunc(running, func(x *transaction) bool { return x.state != Ongoing }), "transactions: a transaction was aborted before its timeout")
		invariant.Expect(m.sweepAt == sweepAt && (len(m.sweeping) < len(unchecked) || len(m.sweeping) == 0 || first != nil), "transactions: a sweep is stalled or has a wrong time")
		for _, id := range unchecked {
			if x := m.txns[id]; x != nil && x.heapIndex == none && x.marking == 0 && m.now.Wall-x.updateMs >= m.cfg.IDExpiration.Milliseconds() {
				invariant.Expect(slices.Contains(m.sweeping, id), "transactions: a sweep has kept an expired ID")
			}
		}
	}
}
