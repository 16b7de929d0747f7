package explore

// edge is a step that applies to all states that share the parts on which the step depends.
type edge struct {
	step      step
	made      bool // the step was computed, and the following fields hold its result
	none      bool // the step is impossible or changes nothing
	undoes    bool
	lost      uint8 // brokers whose disks lost data
	whole     uint8 // brokers that are intact again
	own       uint32
	other     uint32
	control   uint32
	held      uint32
	violation uint32
	cost      spent
}

// span is a range of edges.
type span struct{ from, to uint32 }

// successor is a state that a step leads to.
type successor struct {
	state
	hash      uint64
	by        step
	violation string
}

// successors returns the states that are one step from s. It may return duplicates. The next call
// reuses the slice.
func (x *worker) successors(s *state) []successor {
	x.arrived = x.arrived[:0]
	left := x.w.left(s.spent)
	hold := x.w.Held > 0 && left.covers(needs[stepHoldFetch])
	for i := range Brokers {
		b := s.brokers[i]
		brokerInfo := &x.brokerInfos[b]
		appends := uint32(0)
		if brokerInfo.leads && left.covers(needs[stepAppend]) {
			appends = uint32(s.spent.get(spentAppends))
		}
		x.follow(s, left, alone, i, i, [4]uint32{appends << 16, b})
		r := &x.controlInfos[s.control]
		if brokerInfo.up {
			x.follow(s, left, learning, i, i, [4]uint32{0, b, x.roleOf(s, i)})
		}
		if r.fenced>>i&1 == 0 || brokerInfo.epoch == r.epochs[i] {
			x.follow(s, left, fencing, i, i, [4]uint32{0, s.control})
		}
		if !brokerInfo.up || brokerInfo.asked {
			x.follow(s, left, ruled, i, i, [4]uint32{0, b, s.control})
		}
		l, asks := x.leaderOf(s, i)
		if asks {
			x.follow(s, left, asking, i, l, [4]uint32{0, b, s.brokers[l]})
		} else {
			l = i
		}
		if hold && (asks || x.brokerInfos[b].asked) {
			x.follow(s, left, holding, i, l, [4]uint32{0, b, s.brokers[l], s.held})
		}
	}
	if s.held != 0 {
		x.deliveries(s, left)
	}
	if x.w.Operator > 0 {
		x.follow(s, left, operated, 0, 0, [4]uint32{0, s.control})
	}
	if x.w.Reported > 0 {
		x.follow(s, left, reported, 0, 0, [4]uint32{0, s.control})
	}
	return x.arrived
}

// deliveries adds the successors that result from delivering delayed messages.
func (x *worker) deliveries(s *state, left spent) {
	for n := range x.helds.get(s.held).messages {
		m := &x.helds.get(s.held).messages[n]
		if m.kind == heldAlter {
			x.follow(s, left, taken, m.from, m.to, [4]uint32{uint32(n) << 16, s.held, s.control})
		} else {
			x.follow(s, left, delivered, m.from, m.to, [4]uint32{uint32(n) << 16, s.held, s.brokers[m.from], s.brokers[m.to]})
		}
	}
}

// follow adds the successors for the steps of a group. The key holds the parts on which those steps
// depend.
func (x *worker) follow(s *state, left spent, g group, i, other int, key [4]uint32) {
	key[0] |= uint32(g) | uint32(i)<<4 | uint32(other)<<8
	at, ok := x.lists.get(&key)
	if !ok {
		at = x.list(s, g, i, int(key[0]>>16))
		x.lists.put(&key, at)
	}
	of := x.spans[at]
	for k := of.from; k < of.to; k++ {
		e := &x.edges[k]
		if !left.covers(needs[e.step.kind()]) {
			continue
		}
		if !e.made {
			x.make(e, s, i, other)
		}
		if !e.none {
			x.arrive(s, e, g, i, other)
		}
	}
}

// list creates the edges of a group.
func (x *worker) list(s *state, g group, i, n int) uint32 {
	of := span{from: uint32(len(x.edges))}
	all := x.w.left(0)
	add := func(by step) {
		if all.covers(needs[by.kind()]) {
			x.edges = append(x.edges, edge{step: by})
		}
	}
	if g == delivered || g == taken {
		add(makeStep(stepDeliver, 0, n))
	} else {
		x.steps(g, s, i, add)
	}
	of.to = uint32(len(x.edges))
	x.spans = append(x.spans, of)
	return uint32(len(x.spans) - 1)
}

// make computes an edge by running the state machines.
func (x *worker) make(e *edge, s *state, i, other int) {
	from := *s
	from.spent &= 15 << (4 * spentAppends) // determines the next value to append
	n, o := x.move(from, e.step)
	e.made, e.none, e.violation = true, o.none, o.violation
	e.own, e.other, e.control, e.held = n.brokers[i], n.brokers[other], n.control, n.held
	e.lost = uint8(n.spent.get(spentLost))
	e.cost = n.spent&^(15<<lostAt) - from.spent
	if n.control != from.control {
		r := x.ruling(from.control, n.control)
		e.whole, e.undoes = r.whole, r.undoes
		e.cost += r.elects
	}
	if n.spent = from.spent; n == from && e.violation == 0 {
		e.none = true // spending a budget without effect reaches no new state
	}
}

// arrive adds the state that an edge leads to, and records what is observable in it.
func (x *worker) arrive(s *state, e *edge, g group, i, other int) {
	x.arrived = append(x.arrived, successor{state: *s, by: e.step})
	n := &x.arrived[len(x.arrived)-1]
	touched := touches[g]
	if touched&touchesBrokers != 0 {
		n.brokers[other], n.brokers[i] = e.other, e.own // in this order: other may be i
	}
	if touched&touchesControl != 0 {
		n.control = e.control
	}
	if touched&touchesHeld != 0 {
		n.held = e.held
	}
	n.spent = (n.spent + e.cost | spent(e.lost)<<lostAt) &^ (spent(e.whole) << lostAt)
	if e.undoes {
		n.past = x.undo(n.past)
	}
	if e.violation != 0 {
		n.violation = *x.violations.get(e.violation - 1)
		return
	}
	for _, j := range [...]int{i, other} {
		if b := n.brokers[j]; b != s.brokers[j] && x.brokerInfos[b].view != x.brokerInfos[s.brokers[j]].view {
			if n.past, n.violation = x.observe(n.past, j, b); n.violation != "" {
				return
			}
		}
	}
	n.hash = n.state.hash()
}
