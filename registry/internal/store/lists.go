package store

import "slices"

// lists maps keys to lists of rows. Most lists have a single row, which is stored without a
// pointer.
type lists[K comparable] struct {
	single  map[K]rowIndex
	several map[K][]rowIndex
}

func newLists[K comparable]() lists[K] { return lists[K]{map[K]rowIndex{}, map[K][]rowIndex{}} }

// get returns the list for a key. A caller that modifies the list must pass it to set.
func (l lists[K]) get(key K) []rowIndex {
	if p, ok := l.single[key]; ok {
		return []rowIndex{p}
	}
	return l.several[key]
}

func (l lists[K]) set(key K, list []rowIndex) {
	delete(l.single, key)
	delete(l.several, key)
	if len(list) == 1 {
		l.single[key] = list[0]
	} else if len(list) > 1 {
		l.several[key] = list
	}
}

func (l lists[K]) add(key K, p rowIndex) { l.set(key, append(l.get(key), p)) }

func (l lists[K]) remove(key K, p rowIndex) {
	l.set(key, slices.DeleteFunc(l.get(key), func(other rowIndex) bool { return other == p }))
}
