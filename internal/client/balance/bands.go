package balance

import (
	"math"
	"slices"
)

// floors holds the deviations that are too small to justify a move, whatever the tolerance.
var floors = vector{disk: 1 << 20, inbound: 10 << 10, outbound: 10 << 10}

// topicSlack is the factor by which a broker may exceed its share of a topic, plus one replica.
const topicSlack = 1.25

// bands holds the factors that make the dimensions comparable.
type bands struct {
	mean vector // the average load of a node
	unit vector // converts a load to a fraction of the average
	// scale equals unit for the selected goals, and is zero for the other goals.
	scale       vector
	topicWeight float64 // the penalty for each replica above the limit of its topic
	// smallRack is a node whose rack must carry more than its even share, or nil.
	smallRack *node
}

// shares reports whether a node receives an even share of a dimension.
func (n *node) shares(d int) bool { return n.balanced && (d < outbound || !n.Demoted) }

func (m *model) setBands() {
	m.smallRack = nil
	bound := m.rackBoundLoads()
	for d := range dimensions {
		total, count := 0.0, 0.0
		for i := range m.nodes {
			n := &m.nodes[i]
			if n.balanced || n.Drain {
				total += n.load[d]
			}
			if n.shares(d) {
				count++
			}
		}
		m.mean[d] = total / max(count, 1)
		m.unit[d], m.scale[d] = 1/max(m.mean[d], floors[d]/DefaultTolerance, 1), 0
		if slices.Contains(m.options.Goals, dimensionGoals[d]) {
			m.scale[d] = m.unit[d]
		}
		for i, share := range m.shares(d, total, bound) {
			m.setBand(&m.nodes[i], d, share)
		}
	}
	m.setTopicLimits()
}

func (m *model) setBand(n *node, d int, share float64) {
	n.low[d], n.high[d] = math.Inf(-1), math.Inf(1)
	if !n.shares(d) || m.scale[d] == 0 {
		return
	}
	slack := max(share*m.options.Tolerance, floors[d])
	n.low[d], n.high[d] = math.Ceil(share-slack), math.Floor(share+slack)
	if d == replicas || d == leaders {
		n.low[d], n.high[d] = min(n.low[d], math.Floor(share)), max(n.high[d], math.Ceil(share))
	}
}

// rackBoundLoads returns the load of each rack's balanced nodes that cannot leave the rack.
func (m *model) rackBoundLoads() []vector {
	loads := make([]vector, m.racks)
	for i := range m.parts {
		p := &m.parts[i]
		for _, at := range p.on {
			if n := &m.nodes[at]; p.rackBound && n.balanced && m.inRack(p.on, n.rack, -1) <= p.rackLimit {
				loads[n.rack].add(&p.load, placement, 1)
			}
		}
	}
	return loads
}

// weights returns the relative share of each node. Disk shares are proportional to the capacities,
// if all of them are known.
func (m *model) weights(d int) []float64 {
	known := d == disk && !slices.ContainsFunc(m.nodes, func(n node) bool { return n.balanced && n.CapacityBytes <= 0 })
	weights := make([]float64, len(m.nodes))
	for i := range m.nodes {
		if n := &m.nodes[i]; n.shares(d) && known {
			weights[i] = float64(n.CapacityBytes)
		} else if n.shares(d) {
			weights[i] = 1
		}
	}
	return weights
}

// shares divides a load among the nodes. A rack whose bound load exceeds its band keeps that load,
// and the other racks divide the rest. Otherwise the search would pursue bands that it cannot reach.
func (m *model) shares(d int, total float64, bound []vector) []float64 {
	shares, rackWeights, free := m.weights(d), make([]float64, m.racks), 0.0
	for i, w := range shares {
		rackWeights[m.nodes[i].rack] += w
		free += w
	}
	levels := make([]float64, m.racks) // the load per weight of the racks that keep their load
	for again := m.scale[d] > 0; again; {
		again = false
		for rack, w := range rackWeights {
			if levels[rack] == 0 && w > 0 && w < free && bound[rack][d] > (1+m.options.Tolerance)*total*w/free+floors[d] {
				levels[rack], total, free, again = bound[rack][d]/w, total-bound[rack][d], free-w, true
			}
		}
	}
	for i := range shares {
		if n := &m.nodes[i]; levels[n.rack] > 0 && n.balanced {
			shares[i], m.smallRack = shares[i]*levels[n.rack], n
		} else if free > 0 {
			shares[i] *= total / free
		}
	}
	return shares
}

func (m *model) setTopicLimits() {
	m.topicWeight = 2 * edgeSlope * m.unit[replicas]
	for t := range m.topicLimits {
		total, count := 0.0, 0.0
		for i, held := range m.topicCounts[t*len(m.nodes) : (t+1)*len(m.nodes)] {
			if m.nodes[i].balanced || m.nodes[i].Drain {
				total += float64(held)
			}
			if m.nodes[i].balanced {
				count++
			}
		}
		// Kafka's own round-robin placement exceeds the share by up to the replication factor.
		share := total / max(count, 1)
		m.topicLimits[t] = max(int32(share*topicSlack)+1, int32(math.Ceil(share))+m.topicFactors[t]-1)
	}
}
