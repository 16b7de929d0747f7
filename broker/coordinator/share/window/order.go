package window

import (
	"cmp"
	"hash/fnv"
	"math"
	"slices"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/shareapi"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// This file tracks the keys of a group that is ordered by key (ADR 0158). Nothing in it is stored. To the
// runs, a record that waits for its key is an available record.

// KeysMax is the number of incomplete records at which an ordered window admits no further record.
const KeysMax = 50_000

// OrderRules holds the settings of the order by key.
type OrderRules struct {
	Enabled bool
	// Header is the name of the header that replaces a record's key, or empty.
	Header     string
	WaitingMax int64
}

// order holds the keys of the incomplete records below an offset.
type order struct {
	header string
	// known is the lowest offset whose key has not been read. No record at or above it is acquired,
	// because it may have the key of any other record.
	known int64
	// malformed is the last offset of the latest batch whose keys cannot be read, or -1.
	malformed int64
	records   []keyed // by offset
	queues    map[hash]queue
	waiting   int64

	settled    uint64 // the window's version when the complete records were last removed
	admittedAt clock.Mono
}

// hash identifies a key. A collision only makes a record wait longer.
type hash uint64

// noKey is the hash of the records that are not ordered.
const noKey hash = 0

func hashOf(key []byte) hash {
	if key == nil {
		return noKey
	}
	h := fnv.New64a()
	h.Write(key)
	return max(hash(h.Sum64()), noKey+1)
}

// keyed is an incomplete record.
type keyed struct {
	offset int64
	key    hash
	waits  bool // an earlier record of the key is incomplete
}

// queue describes the incomplete records of one key.
type queue struct {
	records int64
	// label is the beginning of the key. It is kept only after a record had to wait.
	label []byte
}

// follow starts or ends the order. All keys are read again if another header now defines them.
func (w *Window) follow(rules *OrderRules, now Now) {
	switch {
	case !rules.Enabled:
		w.order = nil
	case w.order == nil || w.order.header != rules.Header:
		w.order = &order{
			header: rules.Header, known: w.start, malformed: -1, queues: map[hash]queue{}, admittedAt: now.Mono,
		}
	}
}

// add appends the record at the offset o.known, and reports whether it must wait.
func (o *order) add(key []byte) (waits bool) {
	k := keyed{offset: o.known, key: hashOf(key)}
	if k.key != noKey {
		q := o.queues[k.key]
		k.waits = q.records > 0
		if k.waits && q.label == nil {
			q.label = slices.Clone(key[:min(len(key), shareapi.KeyBytesMax)])
		}
		q.records++
		o.queues[k.key] = q
	}
	if k.waits {
		o.waiting++
	}
	o.records = append(o.records, k)
	o.known++
	return k.waits
}

// remove forgets a complete record, and reports whether other records of its key remain.
func (o *order) remove(k keyed) (followed bool) {
	if k.waits {
		o.waiting--
	}
	q := o.queues[k.key]
	if q.records <= 1 {
		delete(o.queues, k.key)
		return false
	}
	q.records--
	o.queues[k.key] = q
	return true
}

// index returns the position in o.records of the first record at or after an offset.
func (o *order) index(offset int64) int {
	i, _ := slices.BinarySearchFunc(o.records, offset, func(k keyed, offset int64) int {
		return cmp.Compare(k.offset, offset)
	})
	return i
}

// cursor finds the runs of ascending offsets within the window.
type cursor struct{ runs []run }

func (c *cursor) at(offset int64) *run {
	for c.runs[0].Last < offset {
		c.runs = c.runs[1:]
	}
	return &c.runs[0]
}

// settle removes the complete records, and frees the next record of each of their keys.
func (w *Window) settle() {
	o := w.order
	if o == nil || o.settled == w.version {
		return
	}
	o.settled, o.known = w.version, max(o.known, w.start)
	freed := map[hash]bool{}
	kept, runs := o.records[:0], cursor{w.runs}
	for _, k := range o.records {
		if k.offset < w.start || runs.at(k.offset).state.Complete() {
			if o.remove(k) && !k.waits {
				freed[k.key] = true
			}
			continue
		}
		if k.waits && len(freed) > 0 && freed[k.key] {
			delete(freed, k.key)
			k.waits = false
			o.waiting--
		}
		kept = append(kept, k)
	}
	o.records = kept
}

// limit returns the reason why no further key may be read, or "".
func (w *Window) limit(rules *Rules) string {
	switch o := w.order; {
	case o.malformed >= w.start:
		return shareapi.LimitMalformed
	case o.waiting >= rules.Order.WaitingMax:
		mark.Hit("share.waiting-at-bound")
		return shareapi.LimitWaiting
	case len(o.records) >= KeysMax, o.known >= w.end() && len(w.runs) >= bound.Of("share.runs", RunsMax, 4, 16):
		return shareapi.LimitState
	}
	return ""
}

// nextMalformed returns the offsets of a malformed batch that can be acquired. They must be the first of
// the window, because any of them may have the key of any earlier record.
func (w *Window) nextMalformed(maxRecords int64) (r Range, ok bool) {
	o := w.order
	if o.malformed < w.start || len(o.records) > 0 || !w.runs[0].ready() {
		return r, false
	}
	return Range{w.start, min(w.runs[0].Last, o.malformed, w.start+maxRecords-1)}, maxRecords > 0
}

// wantedInOrder implements Wanted. Its last range may hold the records whose keys are not known yet.
func (w *Window) wantedInOrder(list []Range, maxRecords int64, rules *Rules) []Range {
	if r, ok := w.nextMalformed(maxRecords); ok {
		return append(list, r)
	}
	o, runs, free := w.order, cursor{w.runs}, selection{}
	for i := 0; i < len(o.records) && free.records < maxRecords; i++ {
		if k := &o.records[i]; !k.waits && runs.at(k.offset).ready() {
			free.add(k.offset)
		}
	}
	list = append(list, free.ranges...)
	if free.records >= maxRecords || w.limit(rules) != "" {
		return list
	}
	locked, _, _ := w.Held()
	next := w.incompleteFrom(o.known)
	if n := min(min(maxRecords, rules.LocksMax-locked)-free.records, math.MaxInt64-next); n > 0 {
		list = append(list, Range{next, next + n - 1})
	}
	return list
}

// incompleteFrom returns the first offset at or after the given one that is not complete.
func (w *Window) incompleteFrom(offset int64) int64 {
	for i := w.find(offset); i < len(w.runs) && w.runs[i].state.Complete(); i++ {
		offset = w.runs[i].Last + 1
	}
	return offset
}

// selection is a set of offsets, which are added in ascending order.
type selection struct {
	ranges  []Range
	records int64
}

func (s *selection) add(offset int64) {
	s.records++
	if n := len(s.ranges); n > 0 && s.ranges[n-1].Last == offset-1 {
		s.ranges[n-1].Last = offset
		return
	}
	s.ranges = append(s.ranges, Range{offset, offset})
}
