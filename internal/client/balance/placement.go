package balance

import (
	"cmp"
	"slices"
)

const (
	// sampleSize is the number of replicas among which a scan chooses. A scan continues beyond that
	// number until it has found a useful move.
	sampleSize = 32
	// partnersMax is the number of nodes with movable replicas that one step tries.
	partnersMax = 12
	// swapPartnersMax and swapSize limit the search for a swap: the nodes, and the replicas of each node.
	swapPartnersMax, swapSize = 6, 32
	// burstDivisor sets the number of moves between one pair of nodes before the next pair is chosen,
	// as a fraction of the replicas of an average node.
	burstDivisor = 400
)

// pair is a source and a destination.
type pair struct{ from, to *node }

// exhausted holds the pairs between which a scan has found no move, in one step of a pass.
type exhausted map[pair]bool

// improve calls try for the node with the highest penalty, until try has failed for all nodes that
// are outside their bands.
func (m *model) improve(s span, try func(*node, exhausted) bool) {
	stuck, skip := make([]bool, len(m.nodes)), exhausted{}
	for {
		var focus *node
		worst := 0.0
		for i := range m.nodes {
			if penalty := m.penalty(&m.nodes[i], s); penalty > worst && !stuck[i] {
				focus, worst = &m.nodes[i], penalty
			}
		}
		if focus == nil {
			return
		}
		stuck[focus.index] = !try(focus, skip)
	}
}

// pairs returns the transfers that can bring a node closer to its bands, most promising first.
func (m *model) pairs(focus *node, s span) []pair {
	type candidate struct {
		pair
		promise float64
	}
	candidates := make([]candidate, 0, len(m.nodes))
	for i := range m.nodes {
		other := &m.nodes[i]
		if other == focus || !other.balanced {
			continue
		}
		give, take := 0.0, 0.0
		for d, end := s.bounds(); d < end; d++ {
			deviation := m.deviation(focus, d, focus.load[d])
			slope := m.level(focus, d) - m.level(other, d)
			give, take = give+max(deviation, 0)*slope, take+min(deviation, 0)*slope
		}
		if give > 0 && other.accepts {
			candidates = append(candidates, candidate{pair{focus, other}, give})
		}
		if take > 0 && focus.accepts {
			candidates = append(candidates, candidate{pair{other, focus}, take})
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(b.promise, a.promise), cmp.Compare(a.from.index, b.from.index), cmp.Compare(a.to.index, b.to.index))
	})
	pairs := make([]pair, len(candidates))
	for i, c := range candidates {
		pairs[i] = c.pair
	}
	return pairs
}

func (m *model) improvePlacement(focus *node, skip exhausted) bool {
	return m.moveData(focus, placement, skip)
}

// moveData moves or swaps replicas to bring a node closer to the bands of a span.
func (m *model) moveData(focus *node, s span, skip exhausted) bool {
	var tried []pair
	for _, between := range m.pairs(focus, s) {
		if len(tried) == partnersMax {
			break
		}
		movable, known := skip[between]
		if !known {
			var moved bool
			if moved, movable = m.burst(between, s); moved {
				return true
			}
			skip[between] = movable
		}
		if movable {
			tried = append(tried, between)
		}
	}
	return slices.ContainsFunc(tried[:min(len(tried), swapPartnersMax)], func(between pair) bool { return m.swap(between, s) })
}

// burst makes a few moves between two nodes. movable reports whether the racks allow any move.
func (m *model) burst(between pair, s span) (moved, movable bool) {
	for range 1 + int(m.mean[replicas])/burstDivisor {
		var p *part
		if p, movable = m.bestMove(between, s); p == nil {
			break
		}
		m.move(p, between.from, between.to)
		moved = true
	}
	return moved, movable
}

// scan calls visit for the replicas that may move between two nodes, ignoring disk space, until
// visit returns false. Each scan starts where the previous scan of the source ended.
func (m *model) scan(between pair, visit func(*part) bool) {
	from, to := between.from, between.to
	for range from.replicas {
		if from.cursor++; from.cursor >= len(from.replicas) {
			from.cursor = 0
		}
		r := from.replicas[from.cursor]
		if r.rackBound && from.rack != to.rack {
			continue
		}
		if p := &m.parts[r.part]; m.allows(p, from, to) && (p.leader != from.index || p.canLead(to)) && !visit(p) {
			return
		}
	}
}

// bestMove returns the most useful replica of a sample, or nil if no replica is worth its price. It
// skips a move that crowds a topic, because undoing that would copy more data.
func (m *model) bestMove(between pair, s span) (best *part, movable bool) {
	from, to := between.from, between.to
	seen, bestScore := 0, 0.0
	m.scan(between, func(p *part) bool {
		seen++
		if to.fits(p.load[disk]) && !m.wouldCrowd(p, to) && (s == placement || p.leader == from.index) {
			e := m.moveEffect(p, from, to)
			if s == leadership {
				e = withoutLoss(e, m.shift(&p.load, from, to, leadership))
			}
			if e.worth(m.price(p)) {
				if score := e.gain / m.size(p, placement) * m.topicBonus(p, between); score > bestScore {
					best, bestScore = p, score
				}
			}
		}
		return best == nil || seen < sampleSize
	})
	return best, seen > 0
}

// withoutLoss returns the effect on leadership, unless the change is bad for placement.
func withoutLoss(onPlacement, onLeadership effect) effect {
	if onPlacement.gain < 0 {
		return effect{}
	}
	return onLeadership
}

// topicBonus favors a move that also evens out a topic.
func (m *model) topicBonus(p *part, between pair) float64 {
	if p.topic >= 0 && *m.topicCount(p, between.from.index) > *m.topicCount(p, between.to.index)+1 {
		return 1.05
	}
	return 1
}

func (m *model) sample(between pair) (parts []*part) {
	m.scan(between, func(p *part) bool {
		parts = append(parts, p)
		return len(parts) < swapSize
	})
	return parts
}

// swap exchanges two replicas between two nodes, and reports whether it found a useful exchange.
func (m *model) swap(between pair, s span) bool {
	var out, back *part
	bestScore, returning := 0.0, m.sample(pair{between.to, between.from})
	for _, p := range m.sample(between) {
		for _, q := range returning {
			price := m.price(p) + m.price(q)
			if e := m.swapEffect(p, q, between, s); e.worth(price) && e.gain/price > bestScore {
				out, back, bestScore = p, q, e.gain/price
			}
		}
	}
	if out == nil {
		return false
	}
	m.move(out, between.from, between.to)
	m.move(back, between.to, between.from)
	return true
}

func (m *model) swapEffect(p, q *part, between pair, s span) effect {
	from, to := between.from, between.to
	var net vector
	net.add(&p.load, placement, 1)
	net.add(&q.load, placement, -1)
	if !to.fits(net[disk]) || !from.fits(-net[disk]) {
		return effect{}
	}
	e := m.shift(&net, from, to, placement)
	if p.topic != q.topic {
		e.gain += m.topicGain(p, from, to) + m.topicGain(q, to, from)
	}
	if s == placement {
		return e
	}
	if p.leader == from.index {
		net.add(&p.load, leadership, 1)
	}
	if q.leader == to.index {
		net.add(&q.load, leadership, -1)
	}
	return withoutLoss(e, m.shift(&net, from, to, leadership))
}

// spreadTopics moves the smallest replicas off the nodes that hold too much of a topic.
func (m *model) spreadTopics() {
	for i := range m.nodes {
		from := &m.nodes[i]
		var parts []*part
		for _, r := range from.replicas {
			if p := &m.parts[r.part]; m.crowded(p, from) {
				parts = append(parts, p)
			}
		}
		slices.SortFunc(parts, largestFirst)
		for _, p := range slices.Backward(parts) {
			if !m.crowded(p, from) {
				continue
			}
			to, _ := m.destination(p, from)
			if to != nil && !m.wouldCrowd(p, to) && (p.leader != from.index || p.canLead(to)) && m.moveEffect(p, from, to).worth(m.price(p)) {
				m.move(p, from, to)
			}
		}
	}
}

// revertUseless undoes the moves and leader changes that later moves have made unnecessary, largest
// first. It reports whether there were any.
func (m *model) revertUseless() (reverted bool) {
	var changed []*part
	for i := range m.parts {
		if p := &m.parts[i]; p.leader != p.firstLeader || added(p.origin, p.on) > 0 {
			changed = append(changed, p)
		}
	}
	slices.SortFunc(changed, largestFirst)
	for _, p := range changed {
		for slot := range p.on {
			for _, home := range p.origin {
				from, to := &m.nodes[p.on[slot]], &m.nodes[home]
				if !slices.Contains(p.origin, from.index) && m.harmless(p, from, to) {
					m.move(p, from, to)
					reverted = true
				}
			}
		}
		from, to := &m.nodes[p.leader], &m.nodes[p.firstLeader]
		if from != to && slices.Contains(p.on, to.index) && p.canLead(to) && m.shift(&p.load, from, to, leadership).gain >= 0 {
			m.elect(p, to)
			reverted = true
		}
	}
	return reverted
}

// harmless reports whether a move is bad for no goal.
func (m *model) harmless(p *part, from, to *node) bool {
	if !m.allows(p, from, to) || !to.fits(p.load[disk]) || !m.options.HardOnly && m.moveEffect(p, from, to).gain < 0 {
		return false
	}
	return p.leader != from.index || p.canLead(to) && (m.options.HardOnly || m.shift(&p.load, from, to, leadership).gain >= 0)
}
