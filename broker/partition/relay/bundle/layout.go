package bundle

import (
	"cmp"
	"slices"
)

const (
	// downloadFactor limits a follower's download to a multiple of the bytes that its references name.
	downloadFactor = 2
	// rangesMax is the maximum number of requests with which a follower downloads its part of a bundle.
	rangesMax = 2
)

// Follower identifies one connection of a follower.
type Follower uint64

// Layout is an arrangement of the batches in a bundle's object.
type Layout uint8

const (
	// LayoutWhole stores the content unchanged, and each follower downloads all of it. Version 0.5 knows no other.
	LayoutWhole Layout = iota
	// LayoutSections gives each follower one range, which it shares with followers that need similar batches.
	LayoutSections
)

// entry is a batch or a probe in a bundle.
type entry struct {
	bytes     []byte
	offset    uint32 // in the content
	readers   []*reader
	sections  []*section
	positions []uint32 // of its copies in the object
}

// reader is a follower that has references to a bundle.
type reader struct {
	follower Follower
	entries  []*entry
	need     int // the size of entries
	// ranges and runs describe its download. They are empty until the bundle is cut.
	ranges []Range
	runs   []Run
}

func (r *reader) add(e *entry) {
	r.entries = append(r.entries, e)
	r.need += len(e.bytes)
	e.readers = append(e.readers, r)
}

// section is a part of an object that has one copy of each entry that its readers need.
type section struct {
	readers []*reader
	entries []*entry
	size    int
}

// arrange returns the parts of an object with LayoutSections, and gives each reader one range of it.
func arrange(readers []*reader) (parts [][]byte) {
	position := uint32(0)
	for _, s := range divide(readers) {
		s.sort()
		for _, e := range s.entries {
			e.positions = append(e.positions, position)
			for _, r := range e.readers {
				if slices.Contains(s.readers, r) {
					r.take(0, e, position)
				}
			}
			parts = append(parts, e.bytes)
			position += uint32(len(e.bytes))
		}
	}
	return parts
}

// divide puts each reader into the section that already has most of its bytes, or into a new one. Readers with
// smaller needs come later, so a section that is small enough for its last reader is small enough for all.
func divide(readers []*reader) (sections []*section) {
	byNeed := func(a, b *reader) int { return cmp.Compare(b.need, a.need) }
	for _, r := range slices.SortedStableFunc(slices.Values(readers), byNeed) {
		shared := map[*section]int{}
		for _, e := range r.entries {
			for _, s := range e.sections {
				shared[s] += len(e.bytes)
			}
		}
		var best *section
		for _, s := range sections {
			fits := s.size+r.need-shared[s] <= downloadFactor*r.need
			if fits && shared[s] > shared[best] {
				best = s
			}
		}
		if best == nil {
			best = &section{}
			sections = append(sections, best)
		}
		best.add(r)
	}
	return sections
}

func (s *section) add(r *reader) {
	s.readers = append(s.readers, r)
	for _, e := range r.entries {
		if !slices.Contains(e.sections, s) {
			e.sections = append(e.sections, s)
			s.entries = append(s.entries, e)
			s.size += len(e.bytes)
		}
	}
}

// sort orders the entries by the mean rank of their readers, which shortens the ranges. In a section of two
// readers, the shared entries are then in the middle, and neither reader downloads a byte that it does not need.
func (s *section) sort() {
	ranks := make(map[*entry]float64, len(s.entries))
	for _, e := range s.entries {
		sum, count := 0, 0
		for _, r := range e.readers {
			rank := slices.Index(s.readers, r)
			if rank >= 0 {
				sum += rank
				count++
			}
		}
		ranks[e] = float64(sum) / float64(count)
	}
	slices.SortFunc(s.entries, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(ranks[a], ranks[b]), cmp.Compare(a.offset, b.offset))
	})
}

// take extends one of the reader's ranges to a copy of an entry. An index after the last range adds a range.
func (r *reader) take(index int, e *entry, position uint32) {
	run := Run{Content: e.offset, Range: Range{Offset: position, Length: uint32(len(e.bytes))}}
	if index == len(r.ranges) {
		r.ranges = append(r.ranges, run.Range)
	}
	r.ranges[index] = r.ranges[index].cover(run.Range)
	r.runs = append(r.runs, run)
}

// takeLate adds an entry to the download from an object that is already arranged. It returns false if that would
// exceed the limits of a download. A longer range is preferred, because only requests are billed.
func (r *reader) takeLate(e *entry) bool {
	spare := downloadFactor*(r.need+len(e.bytes)) - int(Upload{Ranges: r.ranges}.Bytes())
	index, position := len(r.ranges), e.positions[0]
	for i, current := range r.ranges {
		for _, at := range e.positions {
			growth := int(current.cover(Range{Offset: at, Length: uint32(len(e.bytes))}).Length - current.Length)
			if growth <= spare {
				spare = growth
				index = i
				position = at
			}
		}
	}
	if index == rangesMax {
		return false
	}
	r.take(index, e, position)
	return true
}

// upload describes the reader's download.
func (r *reader) upload(id ID) Upload {
	slices.SortFunc(r.runs, func(a, b Run) int { return cmp.Compare(a.Content, b.Content) })
	var runs []Run
	for _, run := range r.runs {
		last := len(runs) - 1
		if last >= 0 && runs[last].precedes(run) {
			runs[last].Length += run.Length
		} else {
			runs = append(runs, run)
		}
	}
	return Upload{Bundle: id, Ranges: r.ranges, Runs: runs}
}
