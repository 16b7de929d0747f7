package explore

import (
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
)

// move takes a step. It updates the affected parts and the spent budgets.
func (x *worker) move(s state, by step) (state, outcome) {
	w, i := x.w, by.broker()
	s.spent += needs[by.kind()] &^ of(spentAlters) // only a proposal that changes the metadata spends one
	switch by.kind() {
	case stepAppend:
		value := uint8(s.spent.get(spentAppends))
		by = makeStep(stepAppend, i, int(value))
		return x.one(s, by, func(b *broker) bool { return b.produce(w, value) })
	case stepLag:
		return x.one(s, by, func(b *broker) bool { b.lag(w); return b.status.Leader })
	case stepDelete:
		return x.one(s, by, func(b *broker) bool {
			b.drive(w, func(r *replica.Replica, ready *replica.Ready) { r.DeleteRecords(-1, tokenDelete, ready) })
			return b.status.Leader
		})
	case stepFailWrite:
		return x.one(s, by, func(b *broker) bool { return b.failWrite(w) })
	case stepWrite, stepSync, stepCut, stepLogStart:
		return x.one(s, by, func(b *broker) bool { return b.finish(w, by.kind()) })
	case stepCrash, stepRevert, stepRot, stepReplace, stepStop:
		return x.ended(s, by)
	case stepForget:
		return x.one(s, by, func(b *broker) bool {
			had := b.hint > 0
			b.hint = 0
			return had && !b.up
		})
	case stepRecover:
		return x.one(s, by, func(b *broker) bool {
			if b.up {
				return false
			}
			b.interruptRecovery(w, i)
			return true
		})
	case stepFetch, stepReport, stepHoldFetch, stepHoldResponse, stepHoldReport, stepStream:
		return x.sent(s, by)
	case stepDeliver:
		return x.deliver(s, by)
	case stepAvoid, stepDemote:
		return x.actedOn(s, by)
	}
	return x.decided(s, by)
}

// finish completes a disk operation in progress.
func (b *broker) finish(w *World, kind stepKind) bool {
	k := &b.disk
	if !b.up {
		return false
	}
	var d seglog.Done
	switch {
	case kind == stepWrite && len(k.unwritten) > 0:
		d = k.write(1)
	case kind == stepSync && k.synced < len(k.log) && !k.cutting:
		d = k.sync(w)
	case kind == stepSync && k.cutting && k.before != nil:
		d = k.syncBefore()
	case kind == stepCut && k.cutting:
		d = k.cut()
	case kind == stepLogStart && k.startSynced < k.start:
		k.startSynced = k.start
		d = seglog.Done{Kind: seglog.LogStarted, UpTo: k.start}
	default:
		return false
	}
	b.drive(w, func(r *replica.Replica, ready *replica.Ready) { r.Done(b.times(), d, ready) })
	return true
}

// ended takes a step that ends a process and determines what remains on its disk.
func (x *worker) ended(s state, by step) (state, outcome) {
	w, i := x.w, by.broker()
	// In a Kafka cluster, records without a sync must also survive unless all their copies are lost.
	losesUnsynced := w.Mixed && w.loses() && by.kind() == stepCrash &&
		by.number()/2 < len(x.brokers.get(s.brokers[i]).disk.log)
	if by.kind() == stepRot || by.kind() == stepReplace || losesUnsynced {
		s.spent = s.spent.lose(i)
	}
	return x.one(s, by, func(b *broker) bool {
		k := &b.disk
		if !b.up {
			return false
		}
		switch by.kind() {
		case stepCrash:
			keep := by.number() / 2
			if keep < k.synced || keep > len(k.log) {
				return false
			}
			b.crash(w, keep, by.number()%2 != 0)
		case stepRevert:
			if k.before == nil {
				return false
			}
			k.log = slices.Clone(k.before)
			b.crash(w, len(k.log), false)
		case stepStop:
			b.crash(w, len(k.log), false)
			b.clean = true
		case stepRot:
			if k.synced == 0 {
				return false
			}
			b.crash(w, k.synced-1, true)
		case stepReplace:
			b.halt(w)
			b.disk, b.hint, b.torn, b.sound = disk{dir: k.dir + 1}, 0, false, false
		}
		k.before, k.cutting = nil, false
		return true
	})
}

// sent takes a step that delivers or delays a message between brokers.
func (x *worker) sent(s state, by step) (state, outcome) {
	w, i := x.w, by.broker()
	leader, ok := x.leaderOf(&s, i)
	if !ok {
		return s, outcome{none: true}
	}
	if by.kind() == stepFetch {
		return x.fetched(s, i, leader)
	}
	return x.pair(s, by, leader, func(b, l *broker, h *held) (*held, bool) {
		m := b.request(i)
		m.to = leader
		switch by.kind() {
		case stepStream:
			return l.startStream(w, m, h)
		case stepHoldFetch:
			return h.with(m), true
		case stepHoldResponse:
			m.kind, m.from, m.to = heldResponse, leader, i
			m.response = l.serve(w, m.position, m.ask)
			return h.with(m), true
		}
		if m.position, ok = b.report(i); !ok {
			return h, false
		}
		if by.kind() == stepReport {
			l.takeReport(w, m.position)
			return h, true
		}
		m.kind, m.ask = heldReport, replica.Ask{}
		return h.with(m), true
	})
}

// fetched takes a step that consists of a fetch and its response. There are few distinct requests
// and responses, so the two brokers are memoized separately.
func (x *worker) fetched(s state, i, leader int) (state, outcome) {
	b, l := s.brokers[i], s.brokers[leader]
	request := x.memoized(query{kind: askRequest, broker: uint8(i), a: b}, func() outcome {
		m := x.brokers.get(b).request(i)
		return outcome{a: x.putMessage(&m)}
	})
	served := x.memoized(query{kind: stepFetch, broker: uint8(leader), a: l, b: request.a}, func() outcome {
		l, m := x.brokers.get(l).clone(), *x.directMessages.get(request.a)
		m.response = l.serve(x.w, m.position, m.ask)
		return outcome{violation: x.putViolation(l.violation), a: x.putBroker(l), b: x.putMessage(&m)}
	})
	taken := x.memoized(query{kind: askTake, broker: uint8(i), a: b, b: served.b}, func() outcome {
		b := x.brokers.get(b).clone()
		b.receive(x.w, x.directMessages.get(served.b).response)
		return outcome{violation: x.putViolation(b.violation), a: x.putBroker(b)}
	})
	s.brokers[leader], s.brokers[i] = served.a, taken.a
	return s, outcome{violation: max(served.violation, taken.violation)}
}

// deliver delivers a delayed message.
func (x *worker) deliver(s state, by step) (state, outcome) {
	w, h := x.w, x.helds.get(s.held)
	if by.number() >= len(h.messages) {
		return s, outcome{none: true}
	}
	m := &h.messages[by.number()]
	rest := h.without(by.number())
	if m.kind == heldAlter {
		at := makeStep(stepDeliver, m.from, by.number())
		q := query{kind: at.kind(), broker: 255, number: uint16(at), b: s.control, c: s.held}
		o := x.memoized(q, func() outcome {
			c, _ := w.alter(x.controls.get(s.control), m.from, m.epoch, &m.proposal)
			return outcome{b: x.putControl(c), held: x.putHeld(rest)}
		})
		if o.b != s.control {
			s.spent = s.spent.plus(spentAlters)
		}
		s.control, s.held = o.b, o.held
		return s, o
	}
	follower, leader := m.from, m.to
	if m.kind == heldResponse || m.kind == heldStream {
		follower, leader = m.to, m.from
	}
	return x.pair(s, makeStep(stepDeliver, follower, by.number()), leader, func(b, l *broker, _ *held) (*held, bool) {
		there := b.up && b.epoch == m.epoch
		switch {
		case m.kind == heldResponse && there:
			b.receive(w, m.response)
		case m.kind == heldFetch && l.up:
			response := l.serve(w, m.position, m.ask)
			if there {
				b.receive(w, response)
			}
		case m.kind == heldStream && l.up:
			return l.continueStream(w, *m, h, rest), true
		case m.kind == heldReport && l.up:
			l.takeReport(w, m.position)
		}
		return rest, true
	})
}

// decided takes a step that involves the controller.
func (x *worker) decided(s state, by step) (state, outcome) {
	w, i, before := x.w, by.broker(), s.control
	switch by.kind() {
	case stepHoldAlter:
		return x.pair(s, by, i, func(b, _ *broker, h *held) (*held, bool) { return x.holdAlter(b, i, h) })
	case stepLearn:
		return x.learned(s, by)
	case stepFence, stepUnfence:
		return x.fenced(s, by)
	}
	s, o := x.ruled(s, by, func(c *control, b *broker) (*control, bool) {
		switch by.kind() {
		case stepRestart:
			if b.up {
				return c, false
			}
			return w.restart(c, i, b), true
		case stepAlter, stepLoseResponse:
			return x.alter(c, i, b, by.kind() == stepLoseResponse)
		case stepElect:
			return w.elect(c, false), true
		case stepElectUnclean:
			return w.elect(c, true), c.part.Leader == metaimage.NoLeader
		case stepReassign:
			return w.reassign(c), true
		case stepSetMinISR:
			return w.setMinISR(c, by.number()), c.minISR() != by.number()
		}
		invariant.Unreachable("step of kind %d", by.kind())
		return c, false
	})
	if s.control != before && !o.none && (by.kind() == stepAlter || by.kind() == stepLoseResponse) {
		s.spent = s.spent.plus(spentAlters)
	}
	return s, o
}

// learned takes a step in which a broker applies its role from the latest metadata.
func (x *worker) learned(s state, by step) (state, outcome) {
	i := by.broker()
	role := x.roleOf(&s, i)
	o := x.memoized(query{kind: stepLearn, broker: uint8(i), a: s.brokers[i], b: role}, func() outcome {
		b := x.brokers.get(s.brokers[i]).clone()
		if !b.up {
			return outcome{none: true}
		}
		b.apply(x.w, i, *x.roles.get(role))
		return outcome{violation: x.putViolation(b.violation), a: x.putBroker(b)}
	})
	s.brokers[i] = o.a
	return s, o
}

// roleOf returns the role of a running broker in the latest metadata.
func (x *worker) roleOf(s *state, i int) uint32 {
	if r := &x.controlInfos[s.control]; x.brokerInfos[s.brokers[i]].epoch == r.epochs[i] {
		return r.roles[i]
	}
	return x.putRole(x.w.relevantRole(x.controls.get(s.control).role(x.brokers.get(s.brokers[i]).epoch), idOf(i)))
}

// fenced takes a step in which the controller fences or unfences a broker.
func (x *worker) fenced(s state, by step) (state, outcome) {
	i, fence := by.broker(), by.kind() == stepFence
	if r := &x.controlInfos[s.control]; r.fenced>>i&1 != 0 == fence || !fence && x.brokerInfos[s.brokers[i]].epoch != r.epochs[i] {
		return s, outcome{none: true}
	}
	o := x.memoized(query{kind: by.kind(), broker: uint8(i), b: s.control}, func() outcome {
		return outcome{b: x.putControl(x.w.heartbeat(x.controls.get(s.control), i, fence))}
	})
	s.control = o.b
	return s, o
}

// alter sends the oldest proposal. The response is delivered or lost.
func (x *worker) alter(c *control, i int, b *broker, lost bool) (*control, bool) {
	if !b.up || len(b.asked) == 0 {
		return c, false
	}
	p := b.asked[0]
	b.asked = slices.Clone(b.asked[1:])
	c, result := x.w.alter(c, i, b.epoch, &p)
	if lost {
		result = replica.ProposalResult{Attempt: p.Attempt, Unanswered: true}
	}
	b.proposalDone(x.w, result)
	return c, true
}

// holdAlter delays the oldest proposal, and its sender times out.
func (x *worker) holdAlter(b *broker, i int, h *held) (*held, bool) {
	if !b.up || len(b.asked) == 0 {
		return h, false
	}
	p := b.asked[0]
	b.asked = slices.Clone(b.asked[1:])
	b.proposalDone(x.w, replica.ProposalResult{Attempt: p.Attempt, Unanswered: true})
	p.Attempt = 0
	return h.with(message{kind: heldAlter, from: i, to: i, epoch: b.epoch, proposal: p}), true
}
