package explore

import "github.com/moldau/moldau/broker/partition/replica"

// worker takes steps and memoizes their outcomes by the parts that they involve.
type worker struct {
	w              *World
	controls       parts[control]
	brokers        parts[broker]
	pasts          parts[past]
	helds          parts[held]
	violations     parts[string]
	views          parts[view]
	roles          parts[replica.Role]
	directMessages parts[message] // requests and responses that are not delayed

	memory   index // maps a query to its outcome
	outcomes []outcome
	buf      []byte
	forget   bool // disables memoization, for tests

	controlInfos []controlInfo // indexed like controls
	brokerInfos  []brokerInfo  // indexed like brokers
	seen         [][]uint32    // by past and view: 1 + the resulting past
	leads        [][]uint32    // by past and view: 1 if the leader has all committed data
	healthy      store         // states that are known to converge
	lists        index
	spans        []span
	edges        []edge
	arrived      []successor
}

// query is a step together with the parts on which its outcome depends.
type query struct {
	kind    stepKind
	broker  uint8
	number  uint16
	a, b, c uint32
}

// outcome holds the parts after a step, in the same order as the query.
type outcome struct {
	a, b      uint32
	held      uint32 // the delayed messages, if the step delays one
	violation uint32 // 1 + the number of the violation, or 0
	none      bool   // the step is impossible in this state
}

// newWorker returns a worker for a copy of w that has the defaults.
func newWorker(w World) *worker {
	w.fill()
	return &worker{w: &w}
}

// memoized returns the cached outcome of q, or computes it with work.
func (x *worker) memoized(q query, work func() outcome) outcome {
	key := [4]uint32{uint32(q.kind)<<24 | uint32(q.broker)<<16 | uint32(q.number), q.a, q.b, q.c}
	if i, ok := x.memory.get(&key); ok && !x.forget {
		return x.outcomes[i]
	}
	o := work()
	if !x.forget {
		x.memory.put(&key, uint32(len(x.outcomes)))
		x.outcomes = append(x.outcomes, o)
	}
	return o
}

func (x *worker) putBroker(b *broker) uint32 {
	x.buf = b.encode(x.buf[:0])
	id := x.brokers.put(x.buf, b)
	if int(id) == len(x.brokerInfos) {
		x.brokerInfos = append(x.brokerInfos, x.brokerInfoOf(b))
	}
	return id
}

func (x *worker) putControl(c *control) uint32 {
	id := x.controls.put(c.key, c)
	if int(id) == len(x.controlInfos) {
		x.controlInfos = append(x.controlInfos, x.controlInfoOf(c))
	}
	return id
}

func (x *worker) putRole(r replica.Role) uint32 {
	x.buf = appendRole(x.buf[:0], &r)
	return x.roles.put(x.buf, &r)
}

func (x *worker) putMessage(m *message) uint32 {
	x.buf = m.encode(x.buf[:0])
	return x.directMessages.put(x.buf, m)
}

func (x *worker) putHeld(h *held) uint32 {
	x.buf = h.encode(x.buf[:0])
	return x.helds.put(x.buf, h)
}

func (x *worker) putViolation(text string) uint32 {
	if text == "" {
		return 0
	}
	return 1 + x.violations.put([]byte(text), &text)
}

// initial returns the initial state of the world.
func (x *worker) initial() state {
	c := x.w.first()
	s := state{control: x.putControl(c), past: x.pasts.put((&past{}).encode(nil), &past{}), held: x.putHeld(&held{})}
	for i := range Brokers {
		b := &broker{epoch: incarnation(i, 1), clean: true}
		b.start(x.w, i)
		b.apply(x.w, i, x.w.relevantRole(c.role(b.epoch), idOf(i)))
		s.brokers[i] = x.putBroker(b)
	}
	return s
}

// next returns the state after a step and the contract violation during the step, if any. ok is
// false if the step is impossible.
func (x *worker) next(s state, by step) (n state, violation string, ok bool) {
	n, o := x.move(s, by)
	if o.none {
		return s, "", false
	}
	if o.violation != 0 {
		return n, *x.violations.get(o.violation - 1), true
	}
	if n.control != s.control {
		r := x.ruling(s.control, n.control)
		n.spent = n.spent&^(spent(r.whole)<<lostAt) + r.elects
		if r.undoes {
			n.past = x.undo(n.past)
		}
	}
	for i := range Brokers {
		if n.brokers[i] == s.brokers[i] {
			continue
		}
		if n.past, violation = x.observe(n.past, i, n.brokers[i]); violation != "" {
			return n, violation, true
		}
	}
	return n, x.check(&n), true
}

// one takes a step that involves one broker.
func (x *worker) one(s state, by step, do func(b *broker) bool) (state, outcome) {
	i := by.broker()
	o := x.memoized(query{kind: by.kind(), broker: uint8(i), number: uint16(by.number()), a: s.brokers[i]}, func() outcome {
		b := x.brokers.get(s.brokers[i]).clone()
		if !do(b) {
			return outcome{none: true}
		}
		return outcome{violation: x.putViolation(b.violation), a: x.putBroker(b)}
	})
	s.brokers[i] = o.a
	return s, o
}

// ruled takes a step that involves the controller and a broker.
func (x *worker) ruled(s state, by step, do func(c *control, b *broker) (*control, bool)) (state, outcome) {
	i := by.broker()
	o := x.memoized(query{kind: by.kind(), broker: uint8(i), number: uint16(by.number()), a: s.brokers[i], b: s.control}, func() outcome {
		b := x.brokers.get(s.brokers[i]).clone()
		c, ok := do(x.controls.get(s.control), b)
		if !ok {
			return outcome{none: true}
		}
		return outcome{violation: x.putViolation(b.violation), a: x.putBroker(b), b: x.putControl(c)}
	})
	s.brokers[i], s.control = o.a, o.b
	return s, o
}

// pair takes a step that involves the step's broker, another broker and the delayed messages.
func (x *worker) pair(s state, by step, other int, do func(b, other *broker, h *held) (*held, bool)) (state, outcome) {
	i := by.broker()
	q := query{kind: by.kind(), broker: uint8(i)<<4 | uint8(other), number: uint16(by.number()), a: s.brokers[i], b: s.brokers[other]}
	if by.kind() != stepReport {
		q.c = s.held
	}
	o := x.memoized(q, func() outcome {
		b, l := x.brokers.get(s.brokers[i]).clone(), x.brokers.get(s.brokers[other]).clone()
		h := x.helds.get(s.held)
		after, ok := do(b, l, h)
		if !ok {
			return outcome{none: true}
		}
		o := outcome{a: x.putBroker(b), b: x.putBroker(l), held: s.held}
		if after != h {
			o.held = x.putHeld(after)
		}
		if o.violation = x.putViolation(b.violation); o.violation == 0 {
			o.violation = x.putViolation(l.violation)
		}
		return o
	})
	s.brokers[other] = o.b
	s.brokers[i] = o.a // last: other may be i
	if by.kind() != stepReport && !o.none {
		s.held = o.held
	}
	return s, o
}

// leaderOf returns the broker that follower i fetches from. ok is false unless that broker is up.
func (x *worker) leaderOf(s *state, i int) (leader int, ok bool) {
	leader = int(x.brokerInfos[s.brokers[i]].leader)
	return leader, leader >= 0 && x.brokerInfos[s.brokers[leader]].up
}

// report returns a follower's report of its durable end offset, if it has one.
func (b *broker) report(i int) (replica.Position, bool) {
	p, ok := b.r.Report()
	p.Broker, p.BrokerEpoch = idOf(i), b.epoch
	return p, ok
}

// produce appends the next value.
func (b *broker) produce(w *World, value uint8) bool {
	if !b.up || !b.status.Leader {
		return false
	}
	batch, data := entry{value: value}.batchAt(0)
	p := replica.Produce{Batch: batch, Data: data, Acks: replica.AcksLeader, Token: tokenProduce, LeaderEpoch: replica.NoEpoch}
	if w.AcksAll {
		p.Acks = replica.AcksAll
	}
	end := b.disk.assignedEnd()
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) { r.Produce(b.times(), p, ready) })
	return b.disk.assignedEnd() > end || b.violation != ""
}
