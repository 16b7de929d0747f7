package balance

import "slices"

// chainStartsMax and chainScanMax limit the search for two consecutive leader changes: the
// candidates for the first change, and the replicas that are examined for the second change.
const chainStartsMax, chainScanMax = 32, 256

// election is a leader change.
type election struct {
	part *part
	to   *node
	effect
}

// elections calls visit for the leader changes from and to a node, until visit returns false or
// limit replicas have been examined.
func (m *model) elections(n *node, limit int, visit func(election) bool) {
	for range min(len(n.replicas), limit) {
		if n.cursor++; n.cursor >= len(n.replicas) {
			n.cursor = 0
		}
		p := &m.parts[n.replicas[n.cursor].part]
		from := &m.nodes[p.leader]
		for _, at := range p.on {
			to := &m.nodes[at]
			if to == from || from != n && to != n || !from.balanced || !to.balanced || !p.canLead(to) {
				continue
			}
			if !visit(election{p, to, m.shift(&p.load, from, to, leadership)}) {
				return
			}
		}
	}
}

func (m *model) improveLeaders(focus *node, _ exhausted) bool {
	changed := false
	for range 1 + int(m.mean[leaders])/burstDivisor {
		if !m.changeLeader(focus) {
			break
		}
		changed = true
	}
	return changed || m.chainLeaders(focus)
}

func (m *model) improveLeadersWithData(focus *node, skip exhausted) bool {
	return m.improveLeaders(focus, nil) || m.moveData(focus, leadership, skip)
}

// changeLeader makes the most useful leader change of a sample, and reports whether there is one.
func (m *model) changeLeader(focus *node) bool {
	var best election
	seen, bestScore := 0, 0.0
	m.elections(focus, len(focus.replicas), func(e election) bool {
		if size := m.size(e.part, leadership); e.worth(copyPrice*size) && e.gain/size > bestScore {
			best, bestScore = e, e.gain/size
		}
		seen++
		return best.part == nil || seen < sampleSize
	})
	if best.part != nil {
		m.elect(best.part, best.to)
	}
	return best.part != nil
}

// chainLeaders makes two leader changes that help only together. The second change relieves the
// other node of the first change, so a leadership can pass through a node that is within its band.
func (m *model) chainLeaders(focus *node) bool {
	var starts []election
	m.elections(focus, len(focus.replicas), func(e election) bool {
		starts = append(starts, e)
		return len(starts) < chainStartsMax
	})
	return slices.ContainsFunc(starts, func(first election) bool {
		previous, before := &m.nodes[first.part.leader], m.penalty(focus, leadership)
		middle := first.to
		if middle == focus {
			middle = previous
		}
		m.elect(first.part, first.to)
		finishes := before > 0 && m.penalty(focus, leadership) == 0
		var best election
		m.elections(middle, chainScanMax, func(second election) bool {
			both := effect{first.gain + second.gain, finishes}
			if both.worth(copyPrice*m.size(first.part, leadership)) && (best.part == nil || second.gain > best.gain) {
				best = second
			}
			return true
		})
		if best.part == nil {
			m.elect(first.part, previous)
			return false
		}
		m.elect(best.part, best.to)
		return true
	})
}
