package exec

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

const (
	// heldBytesDefault is the default of Env.HeldBytesMax.
	heldBytesDefault = 128 << 20
	// heldOverhead is the memory of one held result, excluding its encodings.
	heldOverhead = 128
	// heldSlack is how many unneeded results may accumulate before they are sorted out.
	heldSlack = 1000
)

// holder keeps the results of a query that ends, so that it can emit each final row once, in order.
//
// A later record can replace any row of a table, so even a query with a small LIMIT needs all rows until the
// end of the topic. If they exceed the limit on memory, the holder halves its share of the keys, and asks for
// another pass over the topic for the other half. Between passes, it keeps only the rows within the LIMIT.
type holder struct {
	q        *plan.Query
	sorter   sorter
	task     func() (streams.Task, bool)
	emit     func(Output)
	event    *catalog.EventPosition // nil unless the query reads a captured table
	bytesMax int

	results  map[string]*held // by the key of a table's row, or else by sequence
	final    []*held          // the sorted results of the earlier passes
	sequence int64
	bytes    int    // of results and final
	scratch  []byte // lets each encoding be allocated once

	seed    maphash.Seed
	share   share   // of this pass
	pending []share // of later passes
	passes  int     // that have finished
}

// share selects the keys whose hashes have the given bits under a mask.
type share struct{ mask, bits uint64 }

type held struct {
	key       string
	sort, row []byte // row is nil for a deletion
	origin    []byte // only for plan.Query.Scattered; see newest.go
	sequence  int64
}

func (h *held) bytes() int {
	return heldOverhead + len(h.key) + len(h.sort) + len(h.row) + len(h.origin)
}

func (b *builder) newHolder(emit func(Output)) *holder {
	h := &holder{
		q: b.q, sorter: b.sorter(b.q.OrderBy), task: b.task, emit: emit, bytesMax: cmp.Or(b.env.HeldBytesMax, heldBytesDefault),
		results: map[string]*held{}, seed: maphash.MakeSeed(),
	}
	if b.q.Sources[0].Value.Envelope {
		h.event = &b.event
	}
	return h
}

func (h *holder) owns(key string) bool {
	return h.share.mask == 0 || maphash.String(h.seed, key)&h.share.mask == h.share.bits
}

func (h *holder) add(r record) {
	h.sequence++
	first := h.q.Root.Out().Prefix()
	key := row.Row{row.Int(h.sequence)}
	if h.q.Table {
		key = r.row[:first]
	}
	h.scratch = appendKey(h.scratch[:0], key)
	next := &held{key: string(h.scratch), sequence: h.sequence}
	if !h.owns(next.key) {
		return
	}
	if h.q.Scattered {
		task, _ := h.task() // a task calls add
		next.origin = appendOrigin(nil, task, h.sequence, r.null)
		if h.event != nil {
			next.origin = withEvent(next.origin, *h.event)
		}
	}
	if old, ok := h.results[next.key]; ok {
		if h.q.Scattered && precedes(next.origin, row.Bytes(old.origin)) {
			return
		}
		h.remove(old)
		next.sequence = old.sequence
	}
	if !r.null && !(r.nokey && h.q.Table) {
		h.scratch = row.Append(h.scratch[:0], r.row[first:first+len(h.q.Columns)])
		next.sort, next.row = h.sorter.append(nil, r.row), append([]byte{}, h.scratch...)
	} else if !h.q.Scattered {
		return
	}
	h.results[next.key] = next
	h.bytes += next.bytes()
	h.shrink()
}

// needed returns the number of leading results that the query needs, or -1 for all.
func (h *holder) needed() int64 {
	if h.q.Limit < 0 {
		return -1
	}
	return h.q.Offset + h.q.Limit
}

// arranges reports whether a result can be emitted only after all others are known.
func (h *holder) arranges() bool { return len(h.q.OrderBy) > 0 || h.q.Offset > 0 }

// shrink keeps the results within the limit on memory, or stops the query.
func (h *holder) shrink() {
	needed := h.needed()
	if surplus := int64(len(h.results)) - 2*needed; !h.q.Table && needed >= 0 && (surplus > heldSlack || surplus > 0 && h.bytes > h.bytesMax) {
		for _, unneeded := range h.sorted()[needed:] {
			h.remove(unneeded)
		}
	}
	for h.bytes > h.bytesMax {
		// With much memory in final, each pass would add only a few rows.
		if !h.q.Direct || h.arranges() && needed < 0 || len(h.results) <= 1 || bytesOf(h.final) > h.bytesMax/2 {
			panic(stopError{fmt.Errorf("the result needs more than %d MiB to be sorted or completed: add WHERE or LIMIT", h.bytesMax>>20)})
		}
		bit := h.share.mask + 1
		h.share.mask |= bit
		h.pending = append(h.pending, share{h.share.mask, h.share.bits | bit})
		for key, result := range h.results { //det:ok entries are independent
			if !h.owns(key) {
				h.remove(result)
			}
		}
	}
}

func bytesOf(list []*held) (n int) {
	for _, result := range list {
		n += result.bytes()
	}
	return n
}

func (h *holder) remove(old *held) {
	h.bytes -= old.bytes()
	delete(h.results, old.key)
}

func (h *holder) sorted() []*held {
	list := slices.AppendSeq(slices.Grow(h.final, len(h.results)), maps.Values(h.results))
	list = slices.DeleteFunc(list, func(result *held) bool { return result.row == nil })
	slices.SortFunc(list, func(a, b *held) int {
		return cmp.Or(bytes.Compare(a.sort, b.sort), cmp.Compare(a.sequence, b.sequence))
	})
	return list
}

// finish completes a pass, and reports whether another one is needed.
func (h *holder) finish() (again bool, err error) {
	list := h.sorted()
	if needed := h.needed(); needed >= 0 {
		list = list[:min(needed, int64(len(list)))]
	}
	h.passes++
	h.results, h.final, h.sequence, h.bytes = map[string]*held{}, nil, 0, 0
	if again = len(h.pending) > 0; again {
		h.share, h.pending = h.pending[0], h.pending[1:]
	}
	if again && h.arranges() {
		h.final, h.bytes = slices.Clone(list), bytesOf(list)
		return true, nil
	}
	var r row.Row
	for _, result := range list[min(h.q.Offset, int64(len(list))):] {
		if r, err = row.Decode(r[:0], result.row); err != nil {
			return false, err
		}
		h.emit(Output{Row: r})
	}
	return again, nil
}
