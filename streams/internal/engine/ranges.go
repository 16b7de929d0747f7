package engine

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"
)

// The number of entries in one read doubles within these limits, because a caller may need only the
// first entry of a long range.
const rangeStepMin, rangeStep = 8, 256

// ranges orders the keys that a store added since the last commit. It sorts them lazily, when a
// range is requested. It omits the keys that were deleted again, because a session gets a new key
// with each record.
type ranges struct {
	byKey  sorted
	keyed  int    // number of Store.touched that byKey covers
	byTime sorted // index keys of the windows that are not in the committed state
	timed  int    // number of Store.touched that are in byTime or waiting
	// waiting holds the windows that no range has covered yet. None of them starts before earliest.
	waiting  []*cell
	earliest int64
	// pages caches the most recently read parts of the committed index. Windows read at two
	// positions: where they close and where they expire.
	pages [2]page
}

// page holds all committed entries with from <= key < to.
type page struct {
	from, to []byte
	entries  []Entry
}

// Range yields the entries with from <= key < to. The store may be modified during the iteration,
// but a key that is added then may be omitted.
func (s *Store) Range(from, to []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		if s.whole && s.cells.len == 0 {
			return
		}
		bounds := append(append(make([]byte, 0, 2+len(from)+len(to)), dataPrefix), from...)
		start, end := slices.Clip(bounds), append(append(bounds[len(bounds):], dataPrefix), to...)
		if to == nil {
			end[0]++
		}
		r := &s.ranges
		for ; r.keyed < len(s.touched); r.keyed++ {
			c := s.touched[r.keyed]
			if c.keyed = true; !c.stored && c.value != nil {
				r.byKey.put(c.local, nil)
			}
		}
		merge(start, end, &r.byKey, s.read, func(e Entry) bool {
			c, _ := s.lookUp(e.Key[1:])
			if c != nil {
				e.Value = c.value
			}
			return e.Value == nil || yield(e.Key[1:], e.Value)
		})
	}
}

// reorder updates the orders for a key that is not in the committed state, and that gets or loses
// its value.
func (s *Store) reorder(c *cell, has bool) {
	r := &s.ranges
	if c.keyed && has {
		r.byKey.put(c.local, nil)
	} else if c.keyed {
		r.byKey.remove(c.local)
	}
	if c.untimed && has {
		c.untimed = false
		s.wait(c)
	}
}

// wait adds a new window to those that orderByTime has yet to sort.
func (s *Store) wait(c *cell) {
	r := &s.ranges
	if at := int64(binary.BigEndian.Uint64(s.Spec.Kind.timeOf(c.key()))); len(r.waiting) == 0 || at < r.earliest {
		r.earliest = at
	}
	r.waiting = append(r.waiting, c)
}

// Until yields the keys of a window store with from <= time < to, in time order.
func (s *Store) Until(from, to int64) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if max(0, from) < to {
			s.scanIndex(indexFrom(from), to, func(indexKey []byte) bool { return yield(indexKey[9:]) })
		}
	}
}

// scanIndex calls f for the keys of the time index from first on whose time is before to, until f returns false.
func (s *Store) scanIndex(first []byte, to int64, f func(indexKey []byte) bool) {
	s.orderByTime(to)
	merge(first, indexFrom(to), &s.ranges.byTime, s.readIndex, func(e Entry) bool {
		c, _ := s.lookUp(e.Key[9:])
		if c != nil {
			s.last = c // the caller reads or deletes the window
		}
		return (c != nil && c.value == nil) || f(e.Key)
	})
}

func indexFrom(at int64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 9), indexPrefix), uint64(max(0, at)))
}

// orderByTime ensures that byTime contains the new windows whose time is before to.
func (s *Store) orderByTime(to int64) {
	r, kind := &s.ranges, s.Spec.Kind
	for ; r.timed < len(s.touched); r.timed++ {
		if c := s.touched[r.timed]; !c.stored {
			s.wait(c)
		}
	}
	if len(r.waiting) == 0 || r.earliest >= to {
		return
	}
	keys := make([][]byte, 0, len(r.waiting))
	for _, c := range r.waiting {
		if c.untimed = c.value == nil; !c.untimed {
			keys = append(keys, kind.index(c.key()))
		}
	}
	sortByKey(keys, func(key []byte) []byte { return key }) // sorted keys are cheap to insert
	for _, key := range keys {
		r.byTime.put(key, nil)
	}
	r.waiting = r.waiting[:0]
}

// read returns a page of the committed state that starts at from and ends no later than to.
func (s *Store) read(from, to []byte, step int) page {
	entries, err := s.base.Range(from, to, step)
	s.task.must(err)
	if len(entries) == step {
		to = append(bytes.Clone(entries[step-1].Key), 0)
	}
	return page{from, to, entries}
}

// readIndex is read for the time index. It reads ahead, because the next record usually needs the
// following entries.
func (s *Store) readIndex(from, to []byte, _ int) page {
	pages := &s.ranges.pages
	covers := func(p *page) bool { return bytes.Compare(p.from, from) <= 0 && bytes.Compare(from, p.to) < 0 }
	if !covers(&pages[0]) {
		pages[0], pages[1] = pages[1], pages[0]
	}
	if !covers(&pages[0]) {
		pages[0] = s.read(from, []byte{indexPrefix + 1}, rangeStep)
	}
	p := pages[0]
	if bytes.Compare(p.to, to) < 0 {
		to = p.to
	}
	first, _ := slices.BinarySearchFunc(p.entries, from, compareKey)
	n, _ := slices.BinarySearchFunc(p.entries[first:], to, compareKey)
	return page{from, to, p.entries[first : first+n]}
}

// merge calls f for the committed entries and the touched keys with from <= key < to, until f
// returns false. It visits each key once, in key order.
func merge(from, to []byte, touched *sorted, read func(from, to []byte, step int) page, f func(Entry) bool) {
	var few [4]Entry // saves the allocation for most ranges
	for step := rangeStepMin; bytes.Compare(from, to) < 0; step = min(2*step, rangeStep) {
		p := read(from, to, step)
		below, above := p.entries, few[:0]
		touched.scan(from, p.to, func(e Entry) bool { above = append(above, e); return len(above) <= step })
		if len(above) > step { // the page ends before the last of these keys
			p.to, above = above[step].Key, above[:step]
			n, _ := slices.BinarySearchFunc(below, p.to, compareKey)
			below = below[:n]
		}
		for len(below) > 0 || len(above) > 0 {
			order := -1
			if len(above) == 0 {
				order = 1
			} else if len(below) > 0 {
				order = bytes.Compare(above[0].Key, below[0].Key)
			}
			var e Entry
			if order <= 0 {
				e, above = above[0], above[1:]
			}
			if order >= 0 {
				e, below = below[0], below[1:]
			}
			if !f(e) {
				return
			}
		}
		from = p.to
	}
}
