// Package pmap implements a persistent ordered map as a B+ tree whose versions share all unchanged
// nodes. A Map is an immutable value. An Editor builds the next version and copies each node at
// most once, regardless of the number of changes.
//
// Maps are safe for concurrent reads. An Editor is not safe for concurrent use. Iteration is in key
// order, so it is deterministic.
//
// Invariants:
//   - All leaves have the same depth.
//   - Keys ascend within a node and from node to node.
//   - In an inner node, keys[i] is at most every key under kids[i], and greater than every key
//     under kids[i-1].
//   - No node other than the root is empty.
package pmap

import "iter"

// nodeItemsMax is the maximum number of entries in a leaf and of children in an inner node. After a
// deletion, two neighbors with at most nodeItemsMerge items in total are merged.
const (
	nodeItemsMax   = 32
	nodeItemsMerge = 16
)

// Map is one version of a map. Create the first version with New. The zero Map has no ordering and
// can only be read, as an empty map.
type Map[K, V any] struct {
	compare func(a, b K) int
	root    *node[K, V] // nil when empty
	height  int         // inner levels above the leaves
	n       int
}

type owner struct{ _ byte }

type node[K, V any] struct {
	owner *owner // the Editor that may change the node in place
	keys  []K
	vals  []V           // leaf
	kids  []*node[K, V] // inner
}

// New returns an empty map ordered by compare, which must be a pure function.
func New[K, V any](compare func(a, b K) int) Map[K, V] { return Map[K, V]{compare: compare} }

// View returns the same version without the methods that change it.
func (m Map[K, V]) View() View[K, V] { return View[K, V](m) }

// Len returns the number of entries.
func (m Map[K, V]) Len() int { return m.n }

// Same reports in constant time whether two maps are the same version.
func (m Map[K, V]) Same(o Map[K, V]) bool { return m.root == o.root }

// Get returns the value at k.
func (m Map[K, V]) Get(k K) (v V, ok bool) { return m.View().Get(k) }

// All yields the entries in order.
func (m Map[K, V]) All() iter.Seq2[K, V] { return m.View().All() }

// From yields the entries at and above k, in order.
func (m Map[K, V]) From(k K) iter.Seq2[K, V] { return m.View().From(k) }

// View is a Map without the methods that change it. A conversion turns it into a Map again.
//
// Store a View in a type that many packages use. Each of those packages compiles all methods of the
// generic types that it can reach, and a Map reaches the large Editor. For that reason, no method of
// View may refer to Map or Editor.
type View[K, V any] Map[K, V]

// Len returns the number of entries.
func (m View[K, V]) Len() int { return m.n }

// Same reports in constant time whether two maps are the same version.
func (m View[K, V]) Same(o View[K, V]) bool { return m.root == o.root }

// Get returns the value at k.
func (m View[K, V]) Get(k K) (v V, ok bool) {
	n := m.root
	if n == nil {
		return v, false
	}
	for n.kids != nil {
		n = n.kids[childOf(m.compare, n, k)]
	}
	if i, found := search(m.compare, n.keys, k); found {
		return n.vals[i], true
	}
	return v, false
}

// All yields the entries in order.
func (m View[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		if m.root != nil {
			walk(m.root, yield)
		}
	}
}

// From yields the entries at and above k, in order.
func (m View[K, V]) From(k K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		if m.root != nil {
			walkFrom(m.compare, m.root, k, yield)
		}
	}
}

func walk[K, V any](n *node[K, V], yield func(K, V) bool) bool {
	for _, kid := range n.kids {
		if !walk(kid, yield) {
			return false
		}
	}
	for i := range n.vals {
		if !yield(n.keys[i], n.vals[i]) {
			return false
		}
	}
	return true
}

func walkFrom[K, V any](compare func(a, b K) int, n *node[K, V], k K, yield func(K, V) bool) bool {
	if n.kids != nil {
		i := childOf(compare, n, k)
		if !walkFrom(compare, n.kids[i], k, yield) {
			return false
		}
		for _, kid := range n.kids[i+1:] {
			if !walk(kid, yield) {
				return false
			}
		}
		return true
	}
	i, _ := search(compare, n.keys, k)
	for ; i < len(n.keys); i++ {
		if !yield(n.keys[i], n.vals[i]) {
			return false
		}
	}
	return true
}

// search returns the index of k in keys, or the index at which it would be inserted.
func search[K any](compare func(a, b K) int, keys []K, k K) (int, bool) {
	lo, hi := 0, len(keys)
	for lo < hi {
		mid := (lo + hi) / 2
		c := compare(keys[mid], k)
		if c == 0 {
			return mid, true
		}
		if c < 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo, false
}

// childOf returns the index of the child that covers k.
func childOf[K, V any](compare func(a, b K) int, n *node[K, V], k K) int {
	i, found := search(compare, n.keys, k)
	if !found && i > 0 {
		i--
	}
	return i
}
