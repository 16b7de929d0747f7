package assign

import (
	"container/heap"
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
)

// uniform spreads the partitions evenly. Its goals, in order of priority, are:
//
//  1. Balance: no partition can move to a subscriber that has at least two partitions fewer than the
//     partition's owner.
//  2. Locality: a member consumes partitions that have a replica in its rack.
//  3. Stickiness: a member keeps its previous partitions.
func uniform(g *Group) []modern.Assignment {
	b := newBoard(g)
	b.keepPrevious()
	b.placeUnowned()
	for b.balance() {
	}
	for b.improveLocality() {
		for b.balance() {
		}
	}
	out := make([]modern.Assignment, len(g.Members))
	for t, owners := range b.owner {
		for p, o := range owners {
			if o != nil {
				out[o.index] = append(out[o.index], modern.Partition{Topic: g.Topics[t].ID, Index: int32(p)})
			}
		}
	}
	for i := range out {
		out[i] = modern.NewAssignment(out[i])
	}
	return out
}

// board is an assignment under construction.
type board struct {
	*Group
	holders []*holder
	classes [][]*class  // for each topic, the classes that subscribe to it
	owner   [][]*holder // by topic and partition
	slot    [][]int     // by topic and partition: the position in the owner's holding
	givers  loadHeap    // during balance: the members that may give, with the highest load first
}

// class is a set of members with the same subscription and rack.
type class struct {
	rack    string
	topics  []int
	members loadHeap // lowest load first
}

// holder is a member with its partitions.
type holder struct {
	index    int
	class    *class
	load     int
	holdings []holding // sorted by topic
	position [2]int    // in class.members and in board.givers, or -1
}

// holding is the part of a topic that one member holds.
type holding struct {
	topic      int
	partitions []int
}

func newBoard(g *Group) *board {
	n := len(g.Topics)
	b := &board{Group: g, classes: make([][]*class, n), owner: make([][]*holder, n), slot: make([][]int, n), givers: loadHeap{descending: 1}}
	for t, topic := range g.Topics {
		b.owner[t], b.slot[t] = make([]*holder, topic.Partitions), make([]int, topic.Partitions)
	}
	byKey := make(map[string]*class)
	var key []byte
	for i, mb := range g.Members {
		key = key[:0]
		for _, t := range mb.Topics {
			key = binary.AppendUvarint(key, uint64(t)+1)
		}
		key = append(append(key, 0), mb.Rack...)
		c := byKey[string(key)]
		if c == nil {
			c = &class{rack: mb.Rack, topics: mb.Topics}
			byKey[string(key)] = c
			for _, t := range mb.Topics {
				b.classes[t] = append(b.classes[t], c)
			}
		}
		h := &holder{index: i, class: c, position: [2]int{-1, -1}}
		b.holders = append(b.holders, h)
		heap.Push(&c.members, h)
	}
	return b
}

func (c *class) subscribes(topic int) bool {
	_, ok := slices.BinarySearch(c.topics, topic)
	return ok
}

// lightest returns the class's member with the fewest partitions.
func (c *class) lightest() *holder { return c.members.list[0] }

// holding returns the member's holding of a topic, which it creates if necessary.
func (h *holder) holding(topic int) *holding {
	i, ok := slices.BinarySearchFunc(h.holdings, topic, func(x holding, t int) int { return x.topic - t })
	if !ok {
		h.holdings = slices.Insert(h.holdings, i, holding{topic: topic})
	}
	return &h.holdings[i]
}

// move makes to the owner of a partition.
func (b *board) move(t, p int, to *holder) {
	if from := b.owner[t][p]; from != nil {
		held := from.holding(t)
		last := held.partitions[len(held.partitions)-1]
		held.partitions[b.slot[t][p]], b.slot[t][last] = last, b.slot[t][p]
		held.partitions = held.partitions[:len(held.partitions)-1]
		b.addLoad(from, -1)
	}
	held := to.holding(t)
	b.owner[t][p], b.slot[t][p] = to, len(held.partitions)
	held.partitions = append(held.partitions, p)
	b.addLoad(to, 1)
}

func (b *board) addLoad(h *holder, n int) {
	h.load += n
	heap.Fix(&h.class.members, h.position[0])
	if h.position[1] >= 0 {
		heap.Fix(&b.givers, h.position[1])
	}
}

// keepPrevious gives each member those of its previous partitions that it may keep.
func (b *board) keepPrevious() {
	index := make(map[kafka.UUID]int, len(b.Topics))
	for t, topic := range b.Topics {
		index[topic.ID] = t
	}
	for i, h := range b.holders {
		for _, p := range b.Members[i].Previous {
			t, ok := index[p.Topic]
			if ok && p.Index >= 0 && int(p.Index) < len(b.owner[t]) && b.owner[t][p.Index] == nil && h.class.subscribes(t) {
				b.move(t, int(p.Index), h)
			}
		}
	}
}

// placeUnowned gives each partition without an owner to the subscriber with the fewest partitions.
// Topics with few subscribers come first, because they have the fewest choices.
func (b *board) placeUnowned() {
	order, subscribers := make([]int, len(b.Topics)), make([]int, len(b.Topics))
	for t := range order {
		order[t] = t
		for _, c := range b.classes[t] {
			subscribers[t] += c.members.Len()
		}
	}
	slices.SortStableFunc(order, func(s, t int) int { return subscribers[s] - subscribers[t] })
	for _, t := range order {
		for p, o := range b.owner[t] {
			if o != nil || subscribers[t] == 0 {
				continue
			}
			best := b.classes[t][0].lightest()
			for _, c := range b.classes[t][1:] {
				if h := c.lightest(); h.load < best.load || h.load == best.load && b.local(t, p, h) && !b.local(t, p, best) {
					best = h
				}
			}
			b.move(t, p, best)
		}
	}
}

// balance moves partitions from the members with the most partitions to the subscribers with the
// fewest. It reports whether it moved a partition.
func (b *board) balance() (moved bool) {
	for _, h := range b.holders {
		heap.Push(&b.givers, h)
	}
	for b.givers.Len() > 0 {
		from := b.givers.list[0]
		held, to := b.receiver(from)
		if to == nil {
			heap.Pop(&b.givers)
			continue
		}
		b.move(held.topic, b.pick(held, from, to), to)
		moved = true
	}
	return moved
}

// receiver returns the member that should get one of from's partitions, and the holding to take the
// partition from. It prefers the largest holding, which spreads each topic over the members.
func (b *board) receiver(from *holder) (best *holding, to *holder) {
	for i := range from.holdings {
		held := &from.holdings[i]
		if len(held.partitions) == 0 {
			continue
		}
		for _, c := range b.classes[held.topic] {
			h := c.lightest()
			if h.load+2 <= from.load && (to == nil || h.load < to.load || h.load == to.load && len(held.partitions) > len(best.partitions)) {
				best, to = held, h
			}
		}
	}
	return best, to
}

// loadHeap is a heap of members, ordered by load and then by index.
type loadHeap struct {
	list       []*holder
	descending int // 1 if the highest load is first, else 0; it also selects holder.position
}

func (q *loadHeap) Len() int { return len(q.list) }

func (q *loadHeap) Less(i, j int) bool {
	a, b := q.list[i], q.list[j]
	if a.load == b.load {
		return a.index < b.index
	}
	return a.load < b.load == (q.descending == 0)
}

func (q *loadHeap) Swap(i, j int) {
	q.list[i], q.list[j] = q.list[j], q.list[i]
	q.list[i].position[q.descending], q.list[j].position[q.descending] = i, j
}

func (q *loadHeap) Push(x any) {
	h := x.(*holder)
	h.position[q.descending] = len(q.list)
	q.list = append(q.list, h)
}

func (q *loadHeap) Pop() any {
	h := q.list[len(q.list)-1]
	q.list, h.position[q.descending] = q.list[:len(q.list)-1], -1
	return h
}
