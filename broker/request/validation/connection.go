package validation

import (
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/base/life"
)

// overheadBytes estimates the memory of a waiting batch without its data.
const overheadBytes = 4 << 10

// Connection keeps the batches of one connection in order. Only its reader goroutine may call the methods.
type Connection struct {
	// Gaps is safe for concurrent use.
	Gaps Gaps

	first  kafka.UUID // the first topic
	shared bool       // the connection has carried another topic
	queues []*queue
}

// Submission is an inspected batch that cannot simply be appended.
type Submission struct {
	Check *Check
	// Data is the batch, and Bytes is the memory that it retains.
	Data       []byte
	Bytes      int
	Compressed bool
	// Unpack passes the decompressed records of Data, or of a copy, to use. They are valid during that call.
	Unpack func(data []byte, use func(body []byte))
	// Forward sends the batch to its shard. If refusal is not nil, the shard must not append it. If count is
	// set, Check.Count must follow when the batch is appended, or when the producer receives the refusal.
	Forward func(refusal *batch.Error, count bool)
}

// queue holds the waiting batches of one topic. Its goroutine exits when it is empty.
type queue struct {
	urgency
	topic kafka.UUID
	done  chan struct{}

	mu      sync.Mutex
	waiting []func() // the first is in progress
}

// Arrive notes the topic of a batch. It reports whether earlier batches of that topic are waiting.
func (n *Connection) Arrive(topic kafka.UUID) (behind bool) {
	if !n.shared && n.first != topic {
		n.shared = n.first != kafka.UUID{}
		n.first = topic
		n.Hurry()
	}
	return len(n.queues) > 0 && n.queue(topic) != nil
}

// Hurry shortens the waits of the connection's batches, because another response must follow theirs.
func (n *Connection) Hurry() {
	for _, q := range n.queues {
		q.raise(&q.shared)
	}
}

// queue returns the queue of a topic, or nil if no batch is waiting.
func (n *Connection) queue(topic kafka.UUID) *queue {
	n.queues = slices.DeleteFunc(n.queues, func(q *queue) bool { return q.first() == nil })
	for _, q := range n.queues {
		if q.topic == topic {
			return q
		}
	}
	return nil
}

// Submit forwards a batch after its lookups, its payload checks and the topic's earlier batches. It reports
// whether that is left to another goroutine.
func (n *Connection) Submit(b Submission) (queued bool) {
	c, s := b.Check, b.Check.s
	waits := c.undecided() || c.unchecked
	run := func(u *urgency) {
		c.settle(u, func() { c.reinspect(&b) })
		b.Forward(c.decide(), true)
	}
	if c.undecided() { // the lookups run while earlier batches are checked
		c.poll(c.arrival.at, 0)
	}
	if waits && !c.Enforces() {
		s.countLater(b)
		waits = false
		run = func(*urgency) { b.Forward(nil, false) }
	}
	q := n.queue(c.Partition.Topic)
	if (waits || q != nil) && n.hold(q, b, run) {
		return true
	}
	if q != nil {
		q.raise(&q.full)
		life.Receive(s.cfg.Life, q.done)
	}
	var inline urgency
	inline.full.Store(true)
	run(&inline)
	return false
}

// hold adds a batch to q, or to a new queue if q is nil or has become empty. It returns false if the topic
// has used its share of the memory.
func (n *Connection) hold(q *queue, b Submission, run func(*urgency)) bool {
	s, topic := b.Check.s, b.Check.Partition.Topic
	bytes := min(int64(b.Bytes+overheadBytes), s.held.Share())
	if !s.held.TryTake(topic, bytes) {
		return false
	}
	task := func() {
		defer s.held.Give(topic, bytes)
		run(&q.urgency)
	}
	if q != nil && q.add(task) {
		return true
	}
	q = &queue{topic: topic, done: make(chan struct{}), waiting: []func(){task}}
	q.wake = make(chan struct{}, 1)
	q.shared.Store(n.shared)
	n.queues = append(n.queues, q)
	s.wg.Go(q.drain)
	return true
}

// countLater counts the violations in a copy of a batch, so that the batch itself does not wait.
func (s *Service) countLater(b Submission) {
	c := b.Check
	bytes := min(int64(len(b.Data)+overheadBytes), s.copied.Share())
	if !s.copied.TryTake(c.Partition.Topic, bytes) {
		c.decide()
		c.Count()
		return
	}
	copied := Submission{Data: slices.Clone(b.Data), Compressed: b.Compressed, Unpack: b.Unpack}
	s.wg.Go(func() {
		defer s.copied.Give(c.Partition.Topic, bytes)
		c.settle(&urgency{}, func() { c.reinspect(&copied) })
		c.decide()
		c.Count()
	})
}

func (q *queue) first() func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return nil
	}
	return q.waiting[0]
}

// add appends a task, unless the queue has become empty.
func (q *queue) add(task func()) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return false
	}
	q.waiting = append(q.waiting, task)
	return true
}

func (q *queue) drain() {
	defer close(q.done)
	for task := q.first(); task != nil; task = q.first() {
		task()
		q.mu.Lock()
		q.waiting[0] = nil
		q.waiting = q.waiting[1:]
		q.mu.Unlock()
	}
}
