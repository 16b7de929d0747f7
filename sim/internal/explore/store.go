package explore

import "github.com/moldau/moldau/internal/base/invariant"

// state is one state of a world: the numbers of its parts and the spent budgets.
type state struct {
	control uint32
	brokers [Brokers]uint32
	past    uint32
	held    uint32 // delayed messages
	spent   spent
}

// node is a visited state, with its parent and the step from the parent.
type node struct {
	state
	parent uint32
	step   step
}

// nodeChunk is the number of nodes per allocation.
const nodeChunk = 1 << 14

// store holds each visited state once, in the order of discovery. It is a hash table of positions
// in an append-only list.
type store struct {
	slots []uint64 // hash in the high bits, position + 1 in the low bits; 0 is free
	nodes []*[nodeChunk]node
	n     uint32

	touched uint64
}

const positionBits = 32

// hash hashes the numbers of the state's parts. Collisions are resolved by comparing states.
func (s *state) hash() uint64 {
	const k = 0x9E3779B97F4A7C15
	h := (uint64(s.control)<<32 | uint64(s.brokers[0])) * k
	h = (h ^ h>>32 ^ uint64(s.brokers[1])<<32 ^ uint64(s.brokers[2])) * k
	h = (h ^ h>>32 ^ uint64(s.past)<<32 ^ uint64(s.held)) * k
	return h ^ h>>32
}

// at returns the node at a position.
func (st *store) at(position uint32) *node { return &st.nodes[position/nodeChunk][position%nodeChunk] }

// covers reports whether every future of t is also a future of s, because the parts are equal and s
// has spent no more than t.
func (s *state) covers(t *state) bool {
	return s.control == t.control && s.brokers == t.brokers && s.past == t.past && s.held == t.held && s.spent.within(t.spent)
}

// find returns the slot of s or of a state that covers s. If there is none, it returns the free
// slot for s.
func (st *store) find(s *state, hash uint64) (slot *uint64, found bool) {
	if int(st.n)*4 >= len(st.slots)*3 {
		st.grow()
	}
	mask := uint64(len(st.slots) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		v := st.slots[i]
		if v == 0 {
			return &st.slots[i], false
		}
		if v>>positionBits == hash>>positionBits && st.at(uint32(v)-1).covers(s) {
			return &st.slots[i], true
		}
	}
}

// add adds s unless a stored state covers it, and reports whether it did.
func (st *store) add(s *state, hash uint64, parent uint32, by step) bool {
	slot, found := st.find(s, hash)
	if found {
		return false
	}
	if st.n%nodeChunk == 0 {
		st.nodes = append(st.nodes, new([nodeChunk]node))
	}
	*st.at(st.n) = node{state: *s, parent: parent, step: by}
	st.n++
	invariant.Check(st.n != 0, "too many states")
	*slot = hash>>positionBits<<positionBits | uint64(st.n)
	return true
}

// touch prefetches the slots of the given states, so that the cache misses overlap.
func (st *store) touch(list []successor) {
	mask := uint64(len(st.slots) - 1)
	for i := range list {
		st.touched ^= st.slots[list[i].hash&mask]
	}
}

// grow doubles the hash table.
func (st *store) grow() {
	st.slots = make([]uint64, max(1024, 2*len(st.slots)))
	mask := uint64(len(st.slots) - 1)
	for position := range st.n {
		hash := st.at(position).hash()
		i := hash & mask
		for st.slots[i] != 0 {
			i = (i + 1) & mask
		}
		st.slots[i] = hash>>positionBits<<positionBits | uint64(position+1)
	}
}
