package balance

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// moves returns the differences between the initial and the current assignment. It restores the
// initial assignment, because the reasons describe the cluster before the plan.
func (m *model) moves() []Move {
	result := m.snapshot()
	for i := range m.parts {
		p := &m.parts[i]
		copy(p.on, p.origin)
		p.leader = p.firstLeader
	}
	m.reset()
	var urgent, others []Move
	m.each(result, func(p *part, on []int32, leader int32) {
		if p.fixed || added(p.origin, on) == 0 && leader == p.firstLeader && !m.needsElection(p) {
			return
		}
		arranged := make([]int32, len(on))
		arrange(arranged, on, p.origin)
		move := Move{Topic: p.source.Topic, Partition: p.source.Partition, From: p.source.Replicas, OldLeader: p.source.Leader, NewLeader: m.nodes[leader].ID}
		move.To = append(make([]int32, 0, len(on)), move.NewLeader)
		for _, at := range arranged {
			if at != leader {
				move.To = append(move.To, m.nodes[at].ID)
			}
		}
		move.Bytes = int64(added(p.origin, on)) * int64(p.load[disk])
		if move.Goal, move.Reason = m.reason(p, arranged, &m.nodes[leader]); move.Goal.Hard() {
			urgent = append(urgent, move)
		} else {
			others = append(others, move)
		}
	})
	return append(append([]Move{}, urgent...), others...)
}

// currentLeader returns the node that leads p in the cluster, or nil.
func (m *model) currentLeader(p *part) *node {
	if slot := slices.Index(p.source.Replicas, p.source.Leader); slot >= 0 {
		return &m.nodes[p.origin[slot]]
	}
	return nil
}

// needsElection reports whether leadership must return to the first replica that can lead.
func (m *model) needsElection(p *part) bool {
	current, first := m.currentLeader(p), &m.nodes[p.firstLeader]
	if current == nil || current == first || !p.canLead(first) {
		return false
	}
	wanted := !m.options.HardOnly && m.scale[leaders]+m.scale[outbound] > 0
	return current.Demoted || current.Drain || wanted && (p.pinned || p.firstLeader == p.origin[0])
}

// reason explains a move. Each element of on replaces the element of p.origin at the same position.
func (m *model) reason(p *part, on []int32, leader *node) (Goal, string) {
	var transfers []pair
	for slot, at := range on {
		if at != p.origin[slot] {
			transfers = append(transfers, pair{&m.nodes[p.origin[slot]], &m.nodes[at]})
		}
	}
	if goal, reason := m.hardReason(p, transfers); goal != "" {
		return goal, reason
	}
	for _, between := range transfers {
		if goal, reason := m.softReason(p, between, placement); goal != "" {
			return goal, reason
		}
	}
	first := &m.nodes[p.firstLeader]
	for _, n := range []*node{m.currentLeader(p), first} {
		if n != nil && n != leader && (n.Demoted || n.Drain) {
			return Demote, fmt.Sprintf("broker %d must not lead partitions", n.ID)
		}
	}
	if goal, reason := m.softReason(p, pair{first, leader}, leadership); goal != "" && first != leader {
		return goal, reason
	}
	switch {
	case len(transfers) > 0:
		return Exchange, fmt.Sprintf("compensates for other moves from broker %d or to broker %d", transfers[0].to.ID, transfers[0].from.ID)
	case first != leader:
		return Exchange, fmt.Sprintf("compensates for other leader changes from broker %d or to broker %d", leader.ID, first.ID)
	}
	return Leaders, fmt.Sprintf("broker %d is the preferred leader", leader.ID)
}

func (m *model) hardReason(p *part, transfers []pair) (Goal, string) {
	for _, between := range transfers {
		if from := between.from; from.Drain && from.Offline {
			return Drain, fmt.Sprintf("broker %d is offline", from.ID)
		} else if from.Drain {
			return Drain, fmt.Sprintf("broker %d is being drained", from.ID)
		}
	}
	for _, between := range transfers {
		from := between.from
		if count := m.inRack(p.on, from.rack, -1); count > p.rackLimit {
			return Racks, fmt.Sprintf("rack %s holds %d of the %d replicas", from.Rack, count, len(p.on))
		}
		if from.overflow() > 0 {
			return Capacity, m.fullness(from)
		}
	}
	return "", ""
}

func (m *model) fullness(n *node) string {
	used := (n.load[disk] + float64(n.OtherBytes)) / float64(n.CapacityBytes)
	return fmt.Sprintf("the disks of broker %d are %.0f%% full, and the limit is %.0f%%", n.ID, 100*used, 100*m.options.DiskLimit)
}

// softReason names the band that a transfer helps most. The goal is empty if it helps none.
func (m *model) softReason(p *part, between pair, s span) (Goal, string) {
	var worst *node
	dimension, need := 0, 0.0
	for d, end := s.bounds(); d < end; d++ {
		for i, n := range [...]*node{between.from, between.to} {
			deviation := m.deviation(n, d, n.load[d]) * float64(1-2*i)
			if weighted := deviation * p.load[d] * m.scale[d]; weighted > need {
				worst, dimension, need = n, d, weighted
			}
		}
	}
	if worst != nil {
		return dimensionGoals[dimension], m.imbalance(worst, dimension)
	}
	if from := between.from; s == placement && m.crowded(p, from) {
		return Topics, fmt.Sprintf("broker %d holds %d replicas of the topic, and the limit is %d", from.ID, *m.topicCount(p, from.index), m.topicLimits[p.topic])
	}
	return "", ""
}

// imbalance describes the deviation of a node from its even share.
func (m *model) imbalance(n *node, d int) string {
	prefix := "broker " + strconv.Itoa(int(n.ID))
	if d == replicas || d == leaders {
		noun := [dimensions]string{replicas: " has a replica count of ", leaders: " has a leader count of "}[d]
		return prefix + noun + strconv.Itoa(int(n.load[d])) + ", and its even share is " + strconv.FormatFloat((n.low[d]+n.high[d])/2, 'f', -1, 64)
	}
	percent, direction := 100*(n.load[d]/max((n.low[d]+n.high[d])/2, 1)-1), "% more"
	if percent < 0 {
		direction = "% less"
	}
	verb := [dimensions]string{disk: " stores ", inbound: " receives ", outbound: " sends "}[d]
	return prefix + verb + strconv.Itoa(int(math.Round(math.Abs(percent)))) + direction + " than its even share"
}

// violation counts the replicas of one broker that violate one goal for one cause.
type violation struct {
	goal    Goal
	broker  int32
	cause   string
	example *Partition
	count   int
}

// unmet explains the goals that the current assignment violates.
func (m *model) unmet() []Unmet {
	hard, soft := []Unmet{}, []Unmet{}
	for _, v := range m.violations() {
		subject := fmt.Sprintf("%s-%d", v.example.Topic, v.example.Partition)
		if v.count > 1 {
			subject += fmt.Sprintf(" and %d more", v.count-1)
		}
		u := Unmet{v.goal, v.broker, fmt.Sprintf("cannot move %s off broker %d: %s", subject, v.broker, v.cause)}
		switch v.goal {
		case Racks:
			u.Reason = fmt.Sprintf("cannot spread %s over more racks: %s", subject, v.cause)
		case Demote:
			u.Reason = fmt.Sprintf("broker %d still leads %s: %s", v.broker, subject, v.cause)
			soft = append(soft, u)
			continue
		}
		hard = append(hard, u)
	}
	for i := range m.nodes {
		n := &m.nodes[i]
		if n.overflow() > 0 && !n.Drain {
			hard = append(hard, Unmet{Capacity, n.ID, m.fullness(n) + ": no other broker can take more of its replicas"})
		}
		for d := range dimensions {
			if !m.options.HardOnly && m.deviation(n, d, n.load[d]) != 0 {
				soft = append(soft, Unmet{dimensionGoals[d], n.ID, m.imbalance(n, d) + ": no allowed move is worth its cost"})
			}
		}
	}
	if n := m.smallRack; n != nil && n.Rack != "" && !m.options.HardOnly {
		soft = append(soft, Unmet{UnequalRacks, n.ID, fmt.Sprintf("the brokers of rack %s carry more than others, because each rack holds the same replicas: give the racks equal numbers of brokers", n.Rack)})
	}
	return append(hard, soft...)
}

func (m *model) violations() []*violation {
	var list []*violation
	index := map[violation]*violation{}
	add := func(goal Goal, n *node, p *part, cause string) {
		key := violation{goal: goal, broker: n.ID, cause: cause}
		if index[key] == nil {
			index[key] = &violation{goal, n.ID, cause, p.source, 0}
			list = append(list, index[key])
		}
		index[key].count++
	}
	for i := range m.parts {
		p := &m.parts[i]
		for slot, at := range p.on {
			if n := &m.nodes[at]; n.Drain {
				add(Drain, n, p, m.obstacle(p, n))
			} else if m.inRack(p.on[:slot], n.rack, -1) >= p.rackLimit {
				add(Racks, n, p, m.obstacle(p, n))
			}
		}
		leader := m.currentLeader(p)
		if !p.fixed {
			leader = &m.nodes[p.leader]
		}
		if leader != nil && leader.Demoted {
			add(Demote, leader, p, cmp.Or(p.immovable(), "no other replica can lead"))
		}
	}
	return list
}

// immovable returns the reason why a partition is fixed, or "".
func (p *part) immovable() string {
	switch {
	case p.leader < 0:
		return "the partition has no leader to copy from"
	case p.fixed:
		return "the partition is excluded or is already being reassigned"
	}
	return ""
}

// obstacle returns the reason why a replica cannot move.
func (m *model) obstacle(p *part, from *node) string {
	if p.fixed {
		return p.immovable()
	}
	cause := fmt.Sprintf("the replication factor is %d, and every broker that may receive replicas already has one", len(p.on))
	for i := range m.nodes {
		if to := &m.nodes[i]; m.allows(p, from, to) {
			return fmt.Sprintf("no suitable broker has room below the disk limit of %.0f%%", 100*m.options.DiskLimit)
		} else if to.accepts && !slices.Contains(p.on, to.index) {
			cause = "every broker that may receive it is in a rack that already has its share of the replicas"
		}
	}
	return cause
}
