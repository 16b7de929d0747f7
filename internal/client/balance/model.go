package balance

import (
	"cmp"
	"math"
	"slices"
)

// model is the assignment that the search modifies. Nodes and parts refer to each other by index.
type model struct {
	options Options
	nodes   []node
	parts   []part
	racks   int
	// topicCounts holds the number of replicas of each topic on each node. topicLimits holds the
	// number that a node may have.
	topicCounts, topicLimits []int32
	topicFactors             []int32 // the replication factor of each topic
	bands
	// work is the remaining number of candidates that one pass may examine to make room on a disk.
	work int
	// cursor is the node that the latest search for a destination has examined last.
	cursor int
}

// node is a broker.
type node struct {
	Broker
	index, rack int32
	accepts     bool // the node may receive replicas
	balanced    bool // the soft goals apply
	limit       float64
	// load holds whole numbers, so its sums do not depend on their order.
	load, low, high vector
	replicas        []replica
	cursor          int // the position in replicas at which the next scan starts
}

// replica is an entry in the list of a node.
type replica struct {
	part int32
	// rackBound means that every rack holds its maximum, so the replica can move only within its rack.
	rackBound bool
}

// part is a partition.
type part struct {
	index     int32
	on        []int32 // the node of each replica
	position  []int32 // the index of each replica in the list of its node
	leader    int32   // -1 if no replica can lead
	topic     int32   // -1 if the topic has one partition
	rackLimit int32   // the number of replicas that one rack may hold
	rackBound bool
	fixed     bool
	pinned    bool // a replica in the leader racks can lead, so no other may
	load      vector
	lagging   []int32 // the nodes whose replica is not in the ISR

	source      *Partition
	origin      []int32 // the initial value of on
	firstLeader int32   // the initial value of leader
}

func newModel(c Cluster, o Options) *model {
	o.Tolerance, o.DiskLimit = cmp.Or(o.Tolerance, DefaultTolerance), cmp.Or(o.DiskLimit, DefaultDiskLimit)
	if o.Goals == nil {
		o.Goals = SoftGoals()
	}
	m := &model{options: o, parts: make([]part, len(c.Partitions))}
	index := map[int32]int32{}
	for _, b := range c.Brokers {
		index[b.ID] = m.addNode(b)
	}
	total := 0
	for i := range c.Partitions {
		total += len(c.Partitions[i].Replicas)
	}
	arena := make([]int32, 3*total)
	for i := range c.Partitions {
		source, p := &c.Partitions[i], &m.parts[i]
		n := len(source.Replicas)
		*p = part{index: int32(i), source: source, on: arena[:n], position: arena[n : 2*n], origin: arena[2*n : 3*n]}
		arena = arena[3*n:]
		for slot, id := range source.Replicas {
			if _, known := index[id]; !known {
				index[id] = m.addNode(Broker{ID: id, Offline: true})
			}
			p.on[slot] = index[id]
		}
		m.initPart(p)
	}
	m.indexTopics()
	m.reset()
	return m
}

func (m *model) addNode(b Broker) int32 {
	n := node{Broker: b, index: int32(len(m.nodes)), rack: int32(m.racks), limit: math.Inf(1)}
	if i := slices.IndexFunc(m.nodes, func(other node) bool { return b.Rack != "" && other.Rack == b.Rack }); i >= 0 {
		n.rack = m.nodes[i].rack
	} else {
		m.racks++
	}
	n.balanced = !b.Offline && !b.Drain && !b.Cordoned && !b.Impaired
	n.accepts = n.balanced && (m.options.Destinations == nil || slices.Contains(m.options.Destinations, b.ID))
	if b.CapacityBytes > 0 && !b.Offline {
		n.limit = max(math.Floor(m.options.DiskLimit*float64(b.CapacityBytes))-float64(b.OtherBytes), 0)
	}
	m.nodes = append(m.nodes, n)
	return n.index
}

// initPart sets the load and the leader. The leader is the first replica that can lead, because the
// cluster returns leadership to the preferred replica.
func (m *model) initPart(p *part) {
	source := p.source
	p.load = vector{disk: whole(float64(source.Bytes)), inbound: whole(source.BytesIn), replicas: 1, outbound: whole(source.leaderBytesOut()), leaders: 1}
	p.leader = -1
	for slot, at := range p.on {
		if !source.InSync(source.Replicas[slot]) {
			p.lagging = append(p.lagging, at)
			continue
		}
		better := p.leader < 0 || m.nodes[p.leader].Impaired && !m.nodes[at].Impaired
		if better && source.Leader >= 0 && !m.nodes[at].Offline {
			p.leader = at
		}
	}
	m.pin(p)
	copy(p.origin, p.on)
	p.firstLeader, p.fixed = p.leader, source.Fixed || p.leader < 0
}

// pin gives the leadership to the first replica in the partition's leader racks that can lead, as the
// controller does.
func (m *model) pin(p *part) {
	for _, at := range p.on {
		n := &m.nodes[at]
		healthy := !n.Offline && !n.Demoted && !n.Impaired && !slices.Contains(p.lagging, at)
		if p.leader >= 0 && healthy && slices.Contains(p.source.LeaderRacks, n.Rack) {
			p.leader = at
			p.pinned = true
			return
		}
	}
}

// whole rounds a load to a whole number. An invalid load counts as zero.
func whole(v float64) float64 {
	if !(v > 0) || math.IsInf(v, 1) {
		return 0
	}
	return math.Round(v)
}

func (m *model) indexTopics() {
	sizes, index := map[string]int{}, map[string]int32{}
	for i := range m.parts {
		sizes[m.parts[i].source.Topic]++
	}
	spread := slices.Contains(m.options.Goals, Topics)
	for i := range m.parts {
		p := &m.parts[i]
		if p.topic = -1; !spread || sizes[p.source.Topic] == 1 {
			continue
		}
		if _, known := index[p.source.Topic]; !known {
			index[p.source.Topic] = int32(len(index))
			m.topicFactors = append(m.topicFactors, int32(len(p.on)))
		}
		p.topic = index[p.source.Topic]
	}
	m.topicCounts, m.topicLimits = make([]int32, len(index)*len(m.nodes)), make([]int32, len(index))
}

// reset derives all other state from the assignment. The search that follows does not depend on
// how the assignment was reached.
func (m *model) reset() {
	clear(m.topicCounts)
	for i := range m.nodes {
		n := &m.nodes[i]
		n.load, n.replicas, n.cursor = vector{}, n.replicas[:0], 0
	}
	for i := range m.parts {
		m.count(&m.parts[i], m.parts[i].on, m.parts[i].leader, 1)
	}
	m.setRackLimits()
	for i := range m.parts {
		if p := &m.parts[i]; !p.fixed {
			for slot := range p.on {
				m.list(p, slot)
			}
		}
	}
	m.setBands()
	m.work, m.cursor = workMax, 0
}

// count adds the load of a partition to the given nodes, or subtracts it if sign is -1.
func (m *model) count(p *part, on []int32, leader int32, sign float64) {
	for _, at := range on {
		m.nodes[at].load.add(&p.load, placement, sign)
		if p.topic >= 0 {
			*m.topicCount(p, at) += int32(sign)
		}
	}
	if leader >= 0 {
		m.nodes[leader].load.add(&p.load, leadership, sign)
	}
}

func (m *model) topicCount(p *part, at int32) *int32 {
	return &m.topicCounts[int(p.topic)*len(m.nodes)+int(at)]
}

func (m *model) list(p *part, slot int) {
	n := &m.nodes[p.on[slot]]
	p.position[slot] = int32(len(n.replicas))
	n.replicas = append(n.replicas, replica{p.index, p.rackBound})
}

// move moves a replica. If the replica is the leader, the new replica becomes the leader.
func (m *model) move(p *part, from, to *node) {
	slot := slices.Index(p.on, from.index)
	last := from.replicas[len(from.replicas)-1]
	other := &m.parts[last.part]
	other.position[slices.Index(other.on, from.index)] = p.position[slot]
	from.replicas[p.position[slot]] = last
	from.replicas = from.replicas[:len(from.replicas)-1]

	m.count(p, p.on[slot:slot+1], -1, -1)
	p.on[slot] = to.index
	m.count(p, p.on[slot:slot+1], -1, 1)
	m.list(p, slot)
	if p.leader == from.index {
		m.elect(p, to)
	}
}

func (m *model) elect(p *part, to *node) {
	m.nodes[p.leader].load.add(&p.load, leadership, -1)
	to.load.add(&p.load, leadership, 1)
	p.leader = to.index
}

// canLead reports whether a node that holds a replica may become its leader.
func (p *part) canLead(n *node) bool {
	if p.pinned && !slices.Contains(p.source.LeaderRacks, n.Rack) {
		return false
	}
	return !n.Offline && !n.Demoted && !n.Impaired && !n.Drain && !slices.Contains(p.lagging, n.index)
}

// assignment holds the nodes and then the leader of each partition.
type assignment []int32

func (m *model) snapshot() assignment {
	a := make(assignment, 0, 4*len(m.parts))
	for i := range m.parts {
		a = append(append(a, m.parts[i].on...), m.parts[i].leader)
	}
	return a
}

// each calls f with the entry of each partition.
func (m *model) each(a assignment, f func(p *part, on []int32, leader int32)) {
	for i := range m.parts {
		n := len(m.parts[i].on)
		f(&m.parts[i], a[:n], a[n])
		a = a[n+1:]
	}
}

// matches reports whether the model has the assignment a, ignoring the order of replicas.
func (m *model) matches(a assignment) bool {
	same := true
	m.each(a, func(p *part, on []int32, leader int32) { same = same && leader == p.leader && added(on, p.on) == 0 })
	return same
}

// added returns the number of nodes that are in after but not in before.
func added(before, after []int32) (n int) {
	for _, at := range after {
		if !slices.Contains(before, at) {
			n++
		}
	}
	return n
}
