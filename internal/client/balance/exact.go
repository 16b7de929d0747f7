package balance

import (
	"cmp"
	"math/bits"
	"slices"
)

// The limits of branch and bound. Greedy steps are least accurate if a broker holds few replicas,
// and those clusters are small enough for it.
const (
	exactNodesMax     = 8
	exactSoftPartsMax = 12
	exactHardPartsMax = 48
	exactStepsMax     = 200_000
)

// score ranks assignments. Lower is better, and earlier fields take precedence.
type score struct {
	misplaced int
	overflow  float64
	demoted   int     // partitions whose leader is demoted or drained
	value     float64 // the penalty plus the price of the changes
}

func (a score) better(b score) bool {
	if c := cmp.Or(cmp.Compare(a.misplaced, b.misplaced), cmp.Compare(a.overflow, b.overflow), cmp.Compare(a.demoted, b.demoted)); c != 0 {
		return c < 0
	}
	return a.value < b.value-epsilon
}

func (a score) plus(b score) score {
	return score{a.misplaced + b.misplaced, a.overflow + b.overflow, a.demoted + b.demoted, a.value + b.value}
}

// choice is a possible state of one partition.
type choice struct {
	on     []int32
	leader int32
	score  score
}

// search is a depth-first search over the choices of all movable partitions.
type search struct {
	*model
	soft      bool    // the soft goals count
	order     []*part // largest first
	base      []choice
	choices   [][]choice // by depth, cheapest first
	remaining []vector   // by depth: the load of the partitions that are not placed yet
	least     []score    // by depth: the sum of their lowest scores
	ceiling   []float64  // by node: the bytes that it may hold
	path      []choice
	best      []choice
	bestScore score
	steps     int
}

// searchHard looks for the cheapest assignment with the fewest violations of hard goals.
func (m *model) searchHard(base assignment) { m.search(base, false, false, exactHardPartsMax) }

// searchSoft looks for the best assignment. Unless forced is true, base is a candidate.
func (m *model) searchSoft(base assignment, forced bool) {
	m.search(base, true, !forced, exactSoftPartsMax)
}

func (m *model) search(base assignment, soft, mayRevert bool, partsMax int) {
	s := &search{model: m, soft: soft, steps: exactStepsMax}
	for i := range m.parts {
		if !m.parts[i].fixed {
			s.order = append(s.order, &m.parts[i])
		}
	}
	if len(m.nodes) > exactNodesMax || len(s.order) > partsMax {
		return
	}
	slices.SortFunc(s.order, largestFirst)
	s.prepare(base)
	current := slices.Clone(s.path)
	s.place(current, -1)
	s.best, s.bestScore = current, s.evaluate(current)
	if mayRevert {
		if unchanged := s.evaluate(s.base); !s.bestScore.better(unchanged) {
			s.best, s.bestScore = s.base, unchanged
		}
	}
	s.descend(0, score{})
	for depth, p := range s.order {
		arrange(p.on, s.best[depth].on, p.origin)
		p.leader = s.best[depth].leader
	}
	m.reset()
}

// arrange copies set to on, so that the nodes that are also in origin keep their positions.
func arrange(on, set, origin []int32) {
	others := without(set, origin)
	for slot, at := range origin {
		if on[slot] = at; !slices.Contains(set, at) {
			on[slot], others = others[0], others[1:]
		}
	}
}

// prepare lists the choices, and sets path to the current assignment.
func (s *search) prepare(base assignment) {
	n := len(s.order)
	s.base, s.path, s.choices = make([]choice, n), make([]choice, n), make([][]choice, n)
	s.remaining, s.least = make([]vector, n+1), make([]score, n+1)
	s.each(base, func(p *part, on []int32, leader int32) {
		if depth := slices.Index(s.order, p); depth >= 0 {
			s.base[depth] = choice{on: on, leader: leader}
			s.base[depth], s.path[depth] = s.choice(depth, on, leader), s.choice(depth, slices.Clone(p.on), p.leader)
			s.choices[depth] = s.choicesOf(depth)
		}
	})
	for depth, p := range slices.Backward(s.order) {
		s.remaining[depth] = s.remaining[depth+1]
		s.remaining[depth].add(&p.load, placement, 1)
		s.remaining[depth].add(&p.load, leadership, 1)
		s.least[depth] = s.least[depth+1].plus(s.choices[depth][0].score)
	}
	for i := range s.nodes {
		s.ceiling = append(s.ceiling, max(s.nodes[i].limit, s.nodes[i].load[disk]))
	}
}

func (s *search) choice(depth int, on []int32, leader int32) choice {
	p, base := s.order[depth], s.base[depth]
	c := choice{on, leader, score{misplaced: s.misplaced(p, on), value: float64(added(base.on, on)) * s.price(p)}}
	if leader != base.leader {
		c.score.value += electionPrice
	}
	if s.soft && !p.canLead(&s.nodes[leader]) {
		c.score.demoted = 1
	}
	return c
}

// choicesOf returns the states of a partition that violate no more hard goals than its current state.
func (s *search) choicesOf(depth int) (choices []choice) {
	p := s.order[depth]
	for mask := range uint(1) << len(s.nodes) {
		on, valid := s.subset(p, mask)
		if !valid {
			continue
		}
		for _, leader := range s.leadersOf(p, on) {
			if c := s.choice(depth, on, leader); c.score.misplaced <= s.path[depth].score.misplaced {
				choices = append(choices, c)
			}
		}
	}
	if len(choices) == 0 {
		return []choice{s.path[depth]}
	}
	slices.SortStableFunc(choices, func(a, b choice) int {
		return cmp.Or(cmp.Compare(a.score.misplaced, b.score.misplaced), cmp.Compare(a.score.demoted, b.score.demoted), cmp.Compare(a.score.value, b.score.value))
	})
	return choices
}

// subset returns the nodes of a mask, and whether p may move to them. Soft goals do not remove
// replicas from the nodes that are exempt from them.
func (s *search) subset(p *part, mask uint) (on []int32, valid bool) {
	if bits.OnesCount(mask) != len(p.on) {
		return nil, false
	}
	for i := range s.nodes {
		n := &s.nodes[i]
		chosen, held := mask>>i&1 == 1, slices.Contains(p.on, n.index)
		if chosen && !held && !n.accepts || s.soft && held && !chosen && !n.balanced && !n.Drain {
			return nil, false
		}
		if chosen {
			on = append(on, n.index)
		}
	}
	for _, at := range on { // a new replica must not exceed the limit of its rack
		if !slices.Contains(p.on, at) && s.inRack(on, s.nodes[at].rack, -1) > p.rackLimit {
			return nil, false
		}
	}
	return on, true
}

// leadersOf returns the possible leaders of p if it is on the given nodes.
func (s *search) leadersOf(p *part, on []int32) (leaders []int32) {
	if slices.Contains(on, p.leader) {
		if leaders = []int32{p.leader}; !s.soft || !s.nodes[p.leader].balanced {
			return leaders
		}
	}
	for _, at := range on {
		n := &s.nodes[at]
		if !s.soft && !slices.Contains(p.on, at) {
			return []int32{at} // a later step replaces a demoted leader
		}
		if s.soft && at != p.leader && n.balanced && p.canLead(n) {
			leaders = append(leaders, at)
		}
	}
	return leaders
}

func (s *search) place(choices []choice, sign float64) {
	for depth, c := range choices {
		s.count(s.order[depth], c.on, c.leader, sign)
	}
}

// evaluate returns the score of a complete assignment. No movable partition may be placed.
func (s *search) evaluate(choices []choice) (sum score) {
	for _, c := range choices {
		sum = sum.plus(c.score)
	}
	s.place(choices, 1)
	defer s.place(choices, -1)
	return sum.plus(s.bound(len(choices)))
}

// bound returns a lower bound for the overflow and the penalty of all assignments that complete the
// partitions placed so far. It is exact at the full depth.
func (s *search) bound(depth int) (b score) {
	for i := range s.nodes {
		n := &s.nodes[i]
		b.overflow += n.overflow()
		if !s.soft || !n.balanced {
			continue
		}
		for d := range dimensions {
			b.value += penaltyOf(max(s.deviation(n, d, n.load[d]), 0) + min(s.deviation(n, d, n.load[d]+s.remaining[depth][d]), 0))
		}
		for t, limit := range s.topicLimits {
			b.value += s.topicWeight * float64(max(s.topicCounts[t*len(s.nodes)+i]-limit, 0))
		}
	}
	return b
}

func (s *search) descend(depth int, sofar score) {
	s.steps--
	lowest := sofar.plus(s.least[depth]).plus(s.bound(depth))
	if !lowest.better(s.bestScore) {
		return
	}
	if depth == len(s.order) {
		s.best, s.bestScore = slices.Clone(s.path), lowest
		return
	}
	p := s.order[depth]
	for _, c := range s.choices[depth] {
		full := slices.ContainsFunc(c.on, func(at int32) bool { return s.nodes[at].load[disk]+p.load[disk] > s.ceiling[at] })
		if full || s.steps <= 0 {
			continue
		}
		s.path[depth] = c
		s.count(p, c.on, c.leader, 1)
		s.descend(depth+1, sofar.plus(c.score))
		s.count(p, c.on, c.leader, -1)
	}
}
