package balance

import "math"

// The dimensions of a load. Every replica causes the first three, and only leaders cause the last two.
const (
	disk = iota
	inbound
	replicas
	outbound
	leaders
	dimensions
)

// dimensionGoals holds the goal of each dimension.
var dimensionGoals = [dimensions]Goal{Disk, NetworkIn, Replicas, NetworkOut, Leaders}

// span is a range of dimensions.
type span int

const (
	placement span = iota
	leadership
)

func (s span) bounds() (first, end int) {
	if s == placement {
		return disk, outbound
	}
	return outbound, dimensions
}

// vector holds a value for each dimension.
type vector [dimensions]float64

func (v *vector) add(other *vector, s span, sign float64) {
	for d, end := s.bounds(); d < end; d++ {
		v[d] += sign * other[d]
	}
}

const (
	// edgeSlope is the slope of the penalty at the edge of a band.
	edgeSlope = 0.05
	// copyPrice is the penalty that is worth copying the data of an average broker.
	copyPrice = 0.01
	// electionPrice is the penalty that is worth one leader change.
	electionPrice = 1e-7
	// epsilon is the smallest gain that is not a rounding error.
	epsilon = 1e-11
)

// deviation returns the distance of a load from the band, as a fraction of the even share. It is
// negative below the band.
func (m *model) deviation(n *node, d int, load float64) float64 {
	switch {
	case load > n.high[d]:
		return (load - n.high[d]) * m.scale[d]
	case load < n.low[d]:
		return (load - n.low[d]) * m.scale[d]
	}
	return 0
}

// penaltyOf returns the penalty for a deviation. An overloaded broker is worse than an idle broker.
func penaltyOf(deviation float64) float64 {
	if deviation < 0 {
		return -deviation * (edgeSlope - deviation/2)
	}
	return deviation * (edgeSlope + deviation)
}

func (m *model) penalty(n *node, s span) (sum float64) {
	for d, end := s.bounds(); d < end; d++ {
		sum += penaltyOf(m.deviation(n, d, n.load[d]))
	}
	return sum
}

// effect is the effect of a change on the soft goals.
type effect struct {
	gain float64 // the decrease of the penalty
	// finishes means that a node enters a band. Such a change is worth any price.
	finishes bool
}

func (e effect) worth(price float64) bool { return e.gain > epsilon && (e.finishes || e.gain >= price) }

// shift returns the effect of transferring a load between two nodes.
func (m *model) shift(load *vector, from, to *node, s span) (e effect) {
	for d, end := s.bounds(); d < end; d++ {
		fromBefore, fromAfter := m.deviation(from, d, from.load[d]), m.deviation(from, d, from.load[d]-load[d])
		toBefore, toAfter := m.deviation(to, d, to.load[d]), m.deviation(to, d, to.load[d]+load[d])
		e.gain += penaltyOf(fromBefore) - penaltyOf(fromAfter) + penaltyOf(toBefore) - penaltyOf(toAfter)
		e.finishes = e.finishes || fromAfter == 0 && toAfter == 0 && (fromBefore != 0 || toBefore != 0) ||
			fromBefore > 0 && fromAfter == 0 && toAfter <= 0 || toBefore < 0 && toAfter == 0 && fromAfter >= 0
	}
	return e
}

// crowded reports whether a node holds too many replicas of p's topic.
func (m *model) crowded(p *part, n *node) bool {
	return p.topic >= 0 && n.balanced && *m.topicCount(p, n.index) > m.topicLimits[p.topic]
}

// wouldCrowd reports whether a node has no room for another replica of p's topic.
func (m *model) wouldCrowd(p *part, n *node) bool {
	return p.topic >= 0 && n.balanced && *m.topicCount(p, n.index) >= m.topicLimits[p.topic]
}

// topicGain returns the decrease of the topic penalty if a replica moves.
func (m *model) topicGain(p *part, from, to *node) (gain float64) {
	if m.crowded(p, from) {
		gain += m.topicWeight
	}
	if m.wouldCrowd(p, to) {
		gain -= m.topicWeight
	}
	return gain
}

// moveEffect returns the effect of moving a replica on the placement goals.
func (m *model) moveEffect(p *part, from, to *node) effect {
	e, topic := m.shift(&p.load, from, to, placement), m.topicGain(p, from, to)
	return effect{e.gain + topic, e.finishes || topic > 0}
}

// price returns the gain that is worth copying a replica. An empty replica has a price too.
func (m *model) price(p *part) float64 {
	return copyPrice * (p.load[disk]*m.unit[disk] + m.unit[replicas]/10)
}

// size returns the length of a partition's load. The gain divided by the size is highest for the
// partition whose load is proportional to the imbalance.
func (m *model) size(p *part, s span) float64 {
	sum := 0.0
	for d, end := s.bounds(); d < end; d++ {
		sum += p.load[d] * m.unit[d] * p.load[d] * m.unit[d]
	}
	return math.Sqrt(sum)
}

// level returns the load of a node relative to its even share, where zero is even.
func (m *model) level(n *node, d int) float64 {
	if math.IsInf(n.high[d], 1) {
		return 0
	}
	return (n.load[d] - (n.low[d]+n.high[d])/2) * m.scale[d]
}

// crowding returns how loaded a node is in the dimensions that a partition needs.
func (m *model) crowding(p *part, n *node, s span) (sum float64) {
	for d, end := s.bounds(); d < end; d++ {
		sum += p.load[d] * m.scale[d] * m.level(n, d)
	}
	return sum
}
