package streams

import (
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// A record of a stream-stream join can have any number of partners, so its search for them may stop and leave a
// bookmark. Further records of the same step then wait in bookmarks of their own, and the job continues with them in
// order. Bookmarks are in the store of the left side:
//
//	key:   bookmarkTime | 0 for the search that has stopped, or else a sequence number
//	value: see pack; it has the time and the headers of the record, and this value:
//	       side | whether it has matched | key | key of its entry | key of the next partner | value of the record
//
// Without watermarks, each record can close windows, so its search never stops.

const (
	// bookmarkTime is later than every clock, so a bookmark neither expires nor matches.
	bookmarkTime = latest - 1
	// partnersMin is the number of partners that a search visits before it may stop. A bookmark is cheap then.
	partnersMin = 32
)

// search is the search of one record for its partners.
type search struct {
	side       int
	key, value []byte
	at         int64
	entry      []byte // the key of the record in the store of its side; nil for a segment
	next       []byte // the key at which the search continues; empty until it has stopped
	matched    bool
}

// stopsAt reports whether the search stops before the partners in an entry. It has visited the given number so far.
func (x *joinState) stopsAt(s *search, entry []byte, visited int) bool {
	if visited < partnersMin || x.byRecords || !x.searching.Postpone() {
		return false
	}
	s.next = entry
	return true
}

// find passes the partners of a record to match, and then handles the record if it is unmatched.
func (x *joinState) find(s *search, match matcher) {
	own, other := &x.sides[s.side], &x.sides[1-s.side]
	from, to := max(0, s.at-other.reach), s.at+own.reach
	if x.prompt {
		from = max(from, *other.clock-x.retention)
	}
	if other.segments != nil {
		other.segments.probe(s.key, s.next, from, to, match, func(entry []byte, visited int) bool {
			return x.stopsAt(s, entry, visited)
		})
	} else {
		x.probe(s, from, to, match)
	}
	switch {
	case x.searching.Pending():
		x.bookmark(s, 0)
	case s.matched || !own.outer:
	case !x.prompt:
		own.unmatched.Insert(s.entry, stamped(s.at, engine.EncodeHeaders(x.b.heldHeaders(x.task))))
	case own.unmatched != nil && to+x.grace >= *x.clock:
		held := engine.Message{Time: s.at, Value: s.value, Headers: x.b.heldHeaders(x.task)}
		own.unmatched.Insert(s.entry, pack(held))
	default:
		own.end(s.key, s.at, s.value)
	}
}

// probe calls match for the entries of the other side that have the key and a timestamp between from and to.
func (x *joinState) probe(s *search, from, to int64, match matcher) {
	other, first := &x.sides[1-s.side], s.next
	if len(first) == 0 {
		first = versionKey(s.key, from)
	}
	visited := 0
	for partner, v := range other.store.Range(first, versionKey(s.key, max(0, to+1))) {
		if len(partner) != len(s.key)+12 {
			continue
		}
		if x.stopsAt(s, partner, visited) {
			return
		}
		visited++
		if !match(timeAt(v), v[8:]) {
			continue
		}
		s.matched = true
		if other.unmatched != nil && other.unmatched.Get(partner) != nil {
			other.unmatched.Put(partner, nil)
		}
	}
}

// bookmark stores a search. The search that has stopped has the position 0.
func (x *joinState) bookmark(s *search, position uint32) {
	flags := []byte{byte(s.side), 0}
	if s.matched {
		flags[1] = 1
	}
	value := slices.Concat(flags, frame(s.key, nil), frame(s.entry, nil), frame(s.next, s.value))
	key := binary.BigEndian.AppendUint32(versionKey(nil, bookmarkTime), position)
	x.sides[0].store.Put(key, pack(engine.Message{Time: s.at, Value: value, Headers: x.b.heldHeaders(x.task)}))
}

// enqueue stores a record that must wait for a search that has stopped.
func (x *joinState) enqueue(s *search) {
	*x.sequence++
	x.bookmark(s, max(1, uint32(*x.sequence)))
}

// resume continues with the bookmarks.
func (x *joinState) resume(_, _ int64) {
	store, prefix := x.sides[0].store, versionKey(nil, bookmarkTime)
	for full, value := range store.Range(prefix, after(prefix)) {
		if len(full) != len(prefix)+4 {
			continue
		}
		held := unpack(value)
		s := &search{side: int(held.Value[0]), matched: held.Value[1] == 1, at: held.Time}
		rest := held.Value[2:]
		s.key, rest, _ = unframe(rest) // the task has written these lengths
		s.entry, rest, _ = unframe(rest)
		s.next, s.value, _ = unframe(rest)
		store.Put(full, nil)
		held.Key, held.Value = s.key, s.value
		x.task.Release(held, func() {
			match := x.sides[s.side].matcher(s.key, s.at, s.value)
			if len(s.next) == 0 {
				x.add(s, match)
			} else {
				x.find(s, match)
			}
		})
		if x.searching.Pending() || x.searching.Postpone() {
			return
		}
	}
}
