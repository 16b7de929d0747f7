package records

import (
	"cmp"
	"container/heap"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// mergeBytes is the memory with which a merge plans for the records that wait for other partitions.
	mergeBytes = 16 << 20
	// mergeBytesMax is the limit of that memory, unless the budget has less. A fetch returns at least one batch,
	// and a merge fetches a batch again if it could not keep its records.
	mergeBytesMax = 128 << 20
	// cursorBytesMin is the limit of the first fetch from each partition. Most searches need few records from each.
	cursorBytesMin = 8 << 10
	// roundMax is the number of partitions that a merge reads before it selects the next ones.
	roundMax = 8
	// recordOverhead is the memory of a Record without its data, and headerOverhead that of a header.
	recordOverhead, headerOverhead = 224, 48
)

// place is the position of a record in the order of a search. Offsets precede partitions, so that records
// that a producer wrote to the partitions in turn within one millisecond keep their order.
type place struct {
	timestamp, offset int64
	partition         int32
}

func (r *Record) place() place { return place{r.Timestamp, r.Offset, r.Partition} }

func (p place) compare(other place) int {
	if p.timestamp != other.timestamp {
		return cmp.Compare(p.timestamp, other.timestamp)
	}
	return cmp.Or(cmp.Compare(p.offset, other.offset), cmp.Compare(p.partition, other.partition))
}

// cursor is the state of one partition in a merge.
type cursor struct {
	Range           // the offsets that are not scanned yet
	queue []*Record // matches that are not reported yet
	// horizon is the place of the next match after the queue, or else a lower bound for it.
	horizon place
	exact   bool // horizon is the place of a match that did not fit into memory
	bytes   int  // the limit of the next fetch
	held    int  // the memory of the queue
	index   int  // in the heap
}

func (c *cursor) head() place {
	if len(c.queue) > 0 {
		return c.queue[0].place()
	}
	return c.horizon
}

func (c *cursor) ended() bool { return len(c.queue) == 0 && c.From >= c.To }

// cursors is a heap of the cursors that have not ended.
type cursors []*cursor

func (h cursors) Len() int           { return len(h) }
func (h cursors) Less(i, j int) bool { return h[i].head().compare(h[j].head()) < 0 }
func (h cursors) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *cursors) Push(c any) {
	c.(*cursor).index = len(*h)
	*h = append(*h, c.(*cursor))
}

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// changed restores the order after the head of a cursor has changed.
func (h *cursors) changed(c *cursor) {
	if c.ended() {
		heap.Remove(h, c.index)
	} else {
		heap.Fix(h, c.index)
	}
}

// takeFinal removes the records that no unread record can precede, and returns them in order.
func (h *cursors) takeFinal() (final []*Record) {
	for len(*h) > 0 && len((*h)[0].queue) > 0 {
		c := (*h)[0]
		final = append(final, c.queue[0])
		c.queue[0], c.queue = nil, c.queue[1:]
		h.changed(c)
	}
	return final
}

// round returns the cursors to read next: the one that all others wait for, and those that will follow it.
func (h cursors) round() []*cursor {
	due := slices.DeleteFunc(slices.Clone(h[1:]), func(c *cursor) bool { return len(c.queue) > 0 || c.exact })
	slices.SortFunc(due, func(a, b *cursor) int { return a.horizon.compare(b.horizon) })
	return append([]*cursor{h[0]}, due[:min(len(due), roundMax-1)]...)
}

// merger reports the records of several partitions by time. The records of one partition keep their order, even
// if their timestamps do not, so that the import of an export ends with the same value for each key.
type merger struct {
	*search
	account *budget.Account
	// turn is held while a reader adds and reports records. It is a channel, because a report can block.
	turn chan struct{}
	left cursors
}

// merge reads ranges by time. It returns, for each range, the offset at which the scan has ended.
func (s *search) merge(ctx context.Context, ranges []Range) (ends []int64) {
	m := merger{search: s, account: s.Memory.Open(budget.Caches), turn: make(chan struct{}, 1)}
	defer m.account.Close()
	all := make([]cursor, len(ranges))
	for i, part := range ranges {
		all[i] = cursor{Range: part, horizon: place{math.MinInt64, part.From, part.Partition}, bytes: cursorBytesMin}
		if !all[i].ended() {
			heap.Push(&m.left, &all[i])
		}
	}
	for len(m.left) > 0 && !s.finished() && ctx.Err() == nil {
		each(ctx, s, m.left.round(), func(c *cursor) { m.read(ctx, c) })
	}
	for i := range all {
		ends = append(ends, all[i].From)
	}
	return ends
}

// read fetches once for a cursor with an empty queue, and reports the records that this makes final.
func (m *merger) read(ctx context.Context, c *cursor) {
	account := m.Memory.Open(budget.Buffers)
	got, err := m.fetchCharged(ctx, c.Range, c.bytes, account)
	m.turn <- struct{}{}
	m.working <- struct{}{} // the report of an export keeps a CPU busy, which a probe would blame on the broker
	if err != nil {
		m.giveUp(ctx, c.Partition, err)
		c.To = c.From
		m.left.changed(c)
		m.found(m.left.takeFinal())
	} else {
		m.add(c, got)
	}
	<-m.working
	<-m.turn
	account.Close()
	m.throttle(ctx, got.bytes, c.From < c.To)
}

// add advances a cursor by a response. The caller releases the memory of the response afterwards.
func (m *merger) add(c *cursor, got fetched) {
	from, matched := c.From, memoryOf(got.records...)
	c.From, c.queue, c.exact = got.endIn(c.Range), got.records, false
	if got.scanned.any {
		c.horizon.timestamp = got.scanned.last.timestamp
	}
	c.horizon.offset = c.From
	m.left.changed(c)
	final := m.left.takeFinal()
	partitions := max(len(m.left), 1)
	m.keep(c, got.memory, partitions)
	// The next response grows fourfold at most, and until its matches fill the partition's part of mergeBytes.
	filling := int64(got.bytes) * int64(mergeBytes/partitions) / int64(max(matched, 1))
	c.bytes = max(min(4*c.bytes, fetchBytes, int(min(filling, fetchBytes))), cursorBytesMin)
	m.passOver(got, from, c.From)
	m.found(final)
}

// keep limits the queue of a cursor to its share of the memory, and returns the other records to the unread range.
func (m *merger) keep(c *cursor, responseBytes, partitions int) {
	c.held = 0
	if len(c.queue) == 0 {
		c.queue = nil
		return
	}
	held := responseBytes
	for _, other := range m.left {
		if len(other.queue) > 0 {
			held += other.held
		}
	}
	allowed := m.account.Fit(min(max(held, mergeBytes/budget.Headroom), mergeBytesMax))
	allowed = min(max(allowed, heldBytesMax), mergeBytesMax)
	share := max(allowed/partitions, min(allowed-held+responseBytes, mergeBytesMax/partitions))
	unfiltered := m.q.Filter == nil && m.q.Limit == 0
	if unfiltered && responseBytes <= min(share, 2*mergeBytes/partitions) { // copies would save little
		c.held = responseBytes
		return
	}
	var kept []*Record
	for _, r := range c.queue {
		full := c.held+memoryOf(r) > share
		if full || (m.q.Limit > 0 && len(kept) == m.q.Limit) {
			c.From, c.horizon, c.exact = r.Offset, r.place(), true
			break
		}
		c.held += memoryOf(r)
		kept = append(kept, r.detached())
	}
	c.queue = kept // the head keeps its place
}

// memoryOf estimates the memory of detached records.
func memoryOf(records ...*Record) (bytes int) {
	for _, r := range records {
		bytes += recordOverhead + r.Size() + headerOverhead*len(r.Headers)
	}
	return bytes
}

// each calls do for every item, with limited concurrency, until the search has finished.
func each[T any](ctx context.Context, s *search, items []T, do func(T)) {
	var all sync.WaitGroup
	defer all.Wait()
	slots := make(chan struct{}, readersMax)
	for _, item := range items {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		all.Go(func() {
			defer func() { <-slots }()
			if !s.finished() {
				do(item)
			}
		})
	}
}
