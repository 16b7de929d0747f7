package txn

import (
	"container/heap"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// Machine is the transaction coordinator of one partition of __transaction_state. Create it with
// New. It implements coord.Machine and coord.Sender.
type Machine struct {
	cfg             Config
	maxMessageBytes int

	txns     map[string]*transaction
	in       [states]int // number of transactions by state
	wakes    wakes
	sweepAt  clock.Mono
	sweeping []string // IDs that the current expiry sweep has yet to check
	sends    map[uint64]sent
	sendID   uint64

	now    coord.Times
	topics coord.Cluster
	out    coord.Outcome

	auditor auditor // used only by the simulator
}

var (
	_ coord.Machine = (*Machine)(nil)
	_ coord.Sender  = (*Machine)(nil)
	_ coord.Watcher = (*Machine)(nil)
)

// New returns the coordinator of an empty partition.
func New(cfg Config) (*Machine, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("transaction coordinator: %w", err)
	}
	return &Machine{cfg: cfg, txns: make(map[string]*transaction), sends: make(map[uint64]sent)}, nil
}

// SetMaxMessageBytes implements coord.Machine.
func (m *Machine) SetMaxMessageBytes(n int) { m.maxMessageBytes = n }

// CensusPrefix is the prefix of the names in a Census. It is followed by the transaction State.
const CensusPrefix = "transactions-"

// Census implements coord.Machine.
func (m *Machine) Census() []coord.Count {
	out := make([]coord.Count, 0, states)
	for s := Empty; s < states; s++ {
		out = append(out, coord.Count{What: CensusPrefix + s.String(), N: m.in[s]})
	}
	return out
}

func (m *Machine) begin(t coord.Times, topics coord.Cluster) {
	m.now, m.topics, m.out = t, topics, coord.Outcome{}
}

func (m *Machine) end() coord.Outcome {
	if invariant.Enabled {
		m.auditStep()
	}
	out := m.out
	m.out, m.topics = coord.Outcome{}, nil
	return out
}

// Handle implements coord.Machine.
func (m *Machine) Handle(t coord.Times, topics coord.Cluster, req coord.Request) coord.Outcome {
	m.begin(t, topics)
	m.dispatch(&req)
	return m.end()
}

// dispatch handles a new or held request within the current call.
func (m *Machine) dispatch(req *coord.Request) {
	if invariant.Enabled {
		defer m.auditRequest(req)()
	}
	switch r := req.Body.(type) {
	case *kmsg.InitProducerIDRequest:
		m.handleInit(req, r)
	case *kmsg.AddPartitionsToTxnRequest:
		m.handleAdd(req, r)
	case *kmsg.AddOffsetsToTxnRequest:
		m.handleAddOffsets(req, r)
	case *kmsg.EndTxnRequest:
		m.handleEnd(req, r)
	case *kmsg.DescribeTransactionsRequest:
		m.handleDescribe(req, r)
	case *kmsg.ListTransactionsRequest:
		m.handleList(req, r)
	default:
		m.reply(req, Refuse(req.Body, kafka.ErrUnsupportedVersion))
	}
}

// Writes implements coord.Machine.
func (m *Machine) Writes(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.DescribeTransactionsRequest, *kmsg.ListTransactionsRequest:
		return false
	}
	return true
}

// Deleted implements coord.Machine. A deleted topic needs no markers. The coordinator notices the
// deletion when it next sends them.
func (m *Machine) Deleted([]metaimage.TopicRef) {}

// Loaded implements coord.Machine. It resumes completing transactions and restarts timeouts from
// the start times in the log.
func (m *Machine) Loaded(t coord.Times, topics coord.Cluster) {
	m.begin(t, topics)
	for _, x := range m.txns { //det:ok each transaction is independent
		m.arm(x, t)
	}
	m.sweepAt = t.Mono.Add(m.cfg.ExpirationCheck)
	if invariant.Enabled {
		m.auditLoaded()
	}
	m.end()
}

// arm starts the timers of a loaded transaction. The start time comes from another node's wall
// clock, so the remaining time is capped at the transaction timeout.
func (m *Machine) arm(x *transaction, t coord.Times) {
	switch {
	case x.state == Ongoing && m.precedesRestore(x.producerID):
		x.timeoutAt = t.Mono
	case x.state == Ongoing:
		mark.Hit("txn.loaded-while-open")
		left := min(max(x.startMs+int64(x.timeout)-t.Wall, 0), int64(x.timeout))
		if t.Astray {
			left = int64(x.timeout)
		}
		x.timeoutAt = t.Mono.Add(millis(left))
	case x.state.ending():
		mark.Hit("txn.loaded-while-ending")
		x.unmarked, x.resendAt = slices.Clone(x.partitions), t.Mono
	}
	m.schedule(x)
}

// Tick implements coord.Machine.
func (m *Machine) Tick(t coord.Times, topics coord.Cluster) coord.Outcome {
	m.begin(t, topics)
	if invariant.Enabled {
		defer m.auditTick()()
	}
	for n := 0; n < bound.Of("txn.wakes", wakesPerTickMax, 1, 2) && len(m.wakes) > 0 && m.wakes[0].wakeAt <= t.Mono && m.hasRoom(); n++ {
		m.fire(m.wakes[0])
	}
	m.sweep()
	return m.end()
}

// Deadline implements coord.Machine.
func (m *Machine) Deadline() (clock.Mono, bool) {
	at := m.sweepAt
	if len(m.sweeping) > 0 {
		at = m.now.Mono
	}
	if len(m.wakes) > 0 {
		at = min(at, m.wakes[0].wakeAt)
	}
	return at, true
}

// fire performs the work that is due for a transaction.
func (m *Machine) fire(x *transaction) {
	for len(x.held) > 0 && x.held[0].until <= m.now.Mono {
		req := x.held[0].req
		x.held = slices.Delete(x.held, 0, 1)
		m.reply(&req, Refuse(req.Body, kafka.ErrConcurrentTransactions))
	}
	switch {
	case x.state == Ongoing && x.timeoutAt <= m.now.Mono:
		mark.Hit("txn.timed-out")
		m.emit(TransactionTimedOut{TransactionalID: x.id, ProducerID: x.producerID, Epoch: x.epoch, TimeoutMs: x.timeout})
		m.fence(x)
	case x.state.ending() && x.resendAt != 0 && x.resendAt <= m.now.Mono:
		m.sendMarkers(x)
	}
	m.schedule(x)
}

// schedule updates a transaction's position in the timer heap to its next deadline.
func (m *Machine) schedule(x *transaction) {
	at, wanted := clock.Mono(0), false
	earlier := func(t clock.Mono) {
		if !wanted || t < at {
			at, wanted = t, true
		}
	}
	if len(x.held) > 0 {
		earlier(x.held[0].until)
	}
	if x.state == Ongoing {
		earlier(x.timeoutAt)
	}
	if x.state.ending() && x.resendAt != 0 {
		earlier(x.resendAt)
	}
	x.wakeAt = at
	switch {
	case wanted && x.heapIndex == none:
		heap.Push(&m.wakes, x)
	case wanted:
		heap.Fix(&m.wakes, x.heapIndex)
	case x.heapIndex != none:
		heap.Remove(&m.wakes, x.heapIndex)
	}
}

// sweep removes the transactional IDs that have expired.
func (m *Machine) sweep() {
	if len(m.sweeping) == 0 && m.sweepAt <= m.now.Mono {
		m.sweepAt = m.now.Mono.Add(m.cfg.ExpirationCheck)
		if m.now.Astray {
			return
		}
		for id := range m.txns { //det:ok sorted below
			m.sweeping = append(m.sweeping, id)
		}
		slices.Sort(m.sweeping)
	}
	for n := 0; n < bound.Of("txn.wakes", wakesPerTickMax, 1, 2) && len(m.sweeping) > 0 && m.hasRoom(); n++ {
		x := m.txns[m.sweeping[0]]
		m.sweeping = m.sweeping[1:]
		if x == nil || x.state == Ongoing || x.state.ending() || x.updateMs+m.cfg.IDExpiration.Milliseconds() > m.now.Wall {
			continue
		}
		m.out.Records = append(m.out.Records, coord.Record{Key: appendKey(nil, x.id)})
		mark.Hit("txn.id-expired")
		m.forget(x)
	}
}

func (m *Machine) forget(x *transaction) {
	if x.heapIndex != none {
		heap.Remove(&m.wakes, x.heapIndex)
	}
	m.in[x.state]--
	delete(m.txns, x.id)
}

// create adds a new transactional ID.
func (m *Machine) create(id string) *transaction {
	x := &transaction{
		id: id, producerID: none, epoch: none, lastEpoch: none, previousID: none, nextID: none, startMs: none, heapIndex: none,
	}
	m.txns[id] = x
	m.in[Empty]++
	return x
}

// become changes a transaction's state and adds its record to the outcome.
func (m *Machine) become(x *transaction, s State) {
	m.in[x.state]--
	invariant.Expect(m.in[x.state] >= 0, "the count of transactions in a state is negative")
	m.in[s]++
	x.state, x.updateMs = s, m.now.Wall
	m.out.Records = append(m.out.Records, recordOf(x))
}

// hasRoom reports whether the outcome has room for another transaction record of ordinary size.
func (m *Machine) hasRoom() bool {
	return coord.BatchSize(m.out.Records) <= max(m.maxMessageBytes, coord.BatchBytesMin)/2
}

// reply responds immediately. The response must not expose uncommitted state.
func (m *Machine) reply(req *coord.Request, resp kmsg.Response) {
	resp.SetVersion(req.Body.GetVersion())
	m.out.Immediate = append(m.out.Immediate, coord.Reply{Token: req.Token, Response: resp})
}

// replyCommitted responds after all records produced so far are committed.
func (m *Machine) replyCommitted(req *coord.Request, resp kmsg.Response) {
	resp.SetVersion(req.Body.GetVersion())
	m.out.Replies = append(m.out.Replies, coord.Reply{Token: req.Token, Response: resp})
	m.out.Barrier = true
}

// hold makes a request wait until x has completed.
func (m *Machine) hold(x *transaction, req *coord.Request) {
	if len(x.held) >= bound.Of("txn.held", heldMax, 1, 2) {
		mark.Hit("txn.held-at-bound")
		m.reply(req, Refuse(req.Body, kafka.ErrConcurrentTransactions))
		return
	}
	x.held = append(x.held, held{req: *req, until: m.now.Mono.Add(holdTimeout)})
	m.schedule(x)
}

func (m *Machine) emit(e event.Event) { m.out.Events = append(m.out.Events, e) }

// Refuse implements coord.Machine.
func (m *Machine) Refuse(req kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	return Refuse(req, code)
}
