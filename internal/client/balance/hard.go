package balance

import (
	"cmp"
	"math"
	"slices"
)

const (
	// workMax limits the candidates that one pass examines to make room on full disks.
	workMax = 2_000_000
	// destinationsMax is the number of suitable nodes among which a destination is chosen. The search
	// steps through the nodes by stride, a prime, because neighboring nodes tend to be alike.
	destinationsMax, stride = 20, 1_000_003
	// crowdingWeight makes the less loaded node win among nodes with equal gains.
	crowdingWeight = 0.02
)

// setRackLimits sets the rack limit of each partition to the lowest number that allows a placement.
// A node that is offline or cordoned counts while it holds replicas.
func (m *model) setRackLimits() {
	sizes := make([]int, m.racks)
	for i := range m.nodes {
		if n := &m.nodes[i]; n.balanced || !n.Drain && n.load[replicas] > 0 {
			sizes[n.rack]++
		}
	}
	room := []int{0} // the number of replicas that each limit allows
	for limit := 1; limit <= len(m.nodes); limit++ {
		room = append(room, 0)
		for _, size := range sizes {
			room[limit] += min(size, limit)
		}
	}
	for i := range m.parts {
		p := &m.parts[i]
		limit, exact := slices.BinarySearch(room, len(p.on))
		p.rackLimit, p.rackBound = int32(limit), exact
	}
}

// inRack returns the number of the given nodes that are in a rack, except drained nodes and the
// node with the index skip.
func (m *model) inRack(on []int32, rack, skip int32) (count int32) {
	for _, at := range on {
		if n := &m.nodes[at]; n.rack == rack && at != skip && !n.Drain {
			count++
		}
	}
	return count
}

// misplaced returns the number of replicas that would have to move if p were on the given nodes.
func (m *model) misplaced(p *part, on []int32) (count int) {
	for slot, at := range on {
		if n := &m.nodes[at]; n.Drain || m.inRack(on[:slot], n.rack, -1) >= p.rackLimit {
			count++
		}
	}
	return count
}

// allows reports whether a replica may move, ignoring disk space.
func (m *model) allows(p *part, from, to *node) bool {
	return to.accepts && !slices.Contains(p.on, to.index) && m.inRack(p.on, to.rack, from.index) < p.rackLimit
}

func (n *node) fits(bytes float64) bool { return bytes <= 0 || n.load[disk]+bytes <= n.limit }

func (n *node) overflow() float64 { return max(n.load[disk]-n.limit, 0) }

// destination returns the best node for a replica that must move, and its score. It returns nil if
// the hard goals allow no node.
func (m *model) destination(p *part, from *node) (best *node, bestScore float64) {
	bestScore = math.Inf(-1)
	for i, seen := 0, 0; i < len(m.nodes) && seen < destinationsMax; i++ {
		m.cursor = (m.cursor + stride) % len(m.nodes)
		to := &m.nodes[m.cursor]
		if !to.fits(p.load[disk]) || !m.allows(p, from, to) {
			continue
		}
		score := m.moveEffect(p, from, to).gain - crowdingWeight*m.crowding(p, to, placement)
		if m.wouldCrowd(p, to) {
			score -= m.size(p, placement) // undoing the move would copy the replica again
		} else {
			seen++
		}
		if to.Demoted { // it is probably about to stop
			score -= crowdingWeight * m.size(p, placement)
		}
		if score > bestScore {
			best, bestScore = to, score
		}
	}
	return best, bestScore
}

func (m *model) meetHardGoals(base assignment) {
	var misplaced []*part
	for i := range m.parts {
		if p := &m.parts[i]; !p.fixed && m.misplaced(p, p.on) > 0 {
			misplaced = append(misplaced, p)
		}
	}
	slices.SortFunc(misplaced, largestFirst)
	unmet := false
	for _, p := range misplaced {
		for m.evict(p) {
		}
		unmet = unmet || m.misplaced(p, p.on) > 0
	}
	for i := range m.nodes {
		n := &m.nodes[i]
		m.shed(n, n.limit)
		if n.overflow() > 0 {
			for _, p := range m.partsOf(n) {
				if n.overflow() > 0 && p.load[disk] > 0 && slices.Contains(p.on, n.index) {
					m.force(p, n)
				}
			}
		}
		unmet = unmet || n.overflow() > 0
	}
	if unmet {
		m.searchHard(base)
	}
}

func largestFirst(a, b *part) int {
	return cmp.Or(cmp.Compare(b.load[disk], a.load[disk]), cmp.Compare(a.index, b.index))
}

// partsOf returns the partitions of a node that may move, largest first.
func (m *model) partsOf(n *node) []*part {
	parts := make([]*part, len(n.replicas))
	for i, r := range n.replicas {
		parts[i] = &m.parts[r.part]
	}
	slices.SortFunc(parts, largestFirst)
	return parts
}

// violators returns the nodes whose replica of p is drained or in a rack with too many replicas.
// Drained nodes come first.
func (m *model) violators(p *part) (nodes []*node) {
	for _, at := range slices.Sorted(slices.Values(p.on)) {
		if n := &m.nodes[at]; n.Drain {
			nodes = slices.Insert(nodes, 0, n)
		} else if m.inRack(p.on, n.rack, -1) > p.rackLimit {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// evict moves one misplaced replica of p, and reports whether it found one that can move.
func (m *model) evict(p *part) bool {
	var from, to *node
	violators, bestScore := m.violators(p), math.Inf(-1)
	for _, n := range violators {
		if candidate, score := m.destination(p, n); candidate != nil && score > bestScore && (from == nil || from.Drain == n.Drain) {
			from, to, bestScore = n, candidate, score
		}
	}
	if to != nil {
		m.move(p, from, to)
		return true
	}
	return slices.ContainsFunc(violators, func(n *node) bool { return m.force(p, n) })
}

// step records a move, so that it can be undone.
type step struct {
	part     *part
	from, to *node
}

// force moves a replica to a node that has no room for it, and then moves other replicas off that
// node. It changes nothing if it reports false.
func (m *model) force(p *part, from *node) bool {
	for i := range m.nodes {
		to := &m.nodes[i]
		if m.work <= 0 || p.load[disk] > to.limit || to.overflow() > 0 || !m.allows(p, from, to) {
			continue
		}
		m.move(p, from, to)
		m.work -= len(to.replicas) * len(m.nodes)
		steps := append([]step{{p, from, to}}, m.shed(to, to.limit)...)
		if to.overflow() == 0 {
			return true
		}
		for _, s := range slices.Backward(steps) {
			m.move(s.part, s.to, s.from)
		}
	}
	return false
}

// shed moves replicas off a node until it holds at most the given bytes. It first moves the largest
// replicas that do not exceed the excess, and then the smallest replicas.
func (m *model) shed(n *node, bytes float64) (steps []step) {
	if n.load[disk] <= bytes {
		return nil
	}
	try := func(p *part) {
		if n.load[disk] <= bytes || p.load[disk] == 0 {
			return
		}
		if to, _ := m.destination(p, n); to != nil {
			m.move(p, n, to)
			steps = append(steps, step{p, n, to})
		}
	}
	var larger []*part
	for _, p := range m.partsOf(n) {
		if p.load[disk] <= n.load[disk]-bytes {
			try(p)
		} else {
			larger = append(larger, p)
		}
	}
	for _, p := range slices.Backward(larger) {
		try(p)
	}
	return steps
}

// demote moves leadership off demoted nodes, and off drained nodes whose replica cannot move.
func (m *model) demote() {
	for i := range m.parts {
		p := &m.parts[i]
		if p.fixed || p.canLead(&m.nodes[p.leader]) {
			continue
		}
		var best *node
		bestScore := math.Inf(-1)
		for _, at := range p.on {
			to := &m.nodes[at]
			score := m.shift(&p.load, &m.nodes[p.leader], to, leadership).gain - crowdingWeight*m.crowding(p, to, leadership)
			if !to.balanced {
				score--
			}
			if p.canLead(to) && score > bestScore {
				best, bestScore = to, score
			}
		}
		if best != nil {
			m.elect(p, best)
		}
	}
}
