package remote

import (
	"container/list"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
)

const (
	// blockChunks is the number of chunks in a block.
	blockChunks = 4
	// holdMax is the longest that a loaded block stays for its first reader, and holdPartlyRead is
	// how long it stays after a read that did not reach its end.
	holdMax        = 5 * time.Second
	holdPartlyRead = time.Second
	// blockOverhead is the memory of a block without its data.
	blockOverhead = 256
)

// logID identifies a log. Within one logID, the record at an offset never changes.
type logID struct {
	kafka.TopicPartition
	generation int64
}

func idOf(root *metarecord.Root) logID { return logID{root.ID(), root.Generation} }

// block is a run of chunks of one object. It is queued until it has memory, and then loading until
// it has data.
type block struct {
	root    *metarecord.Root // under which it was found
	object  string           // the full name
	chunks  []format.Chunk
	aborted []seglog.AbortedTxn

	data      []byte
	waiters   waiters
	demanded  bool // a fetch waited for it
	read      bool
	pins      int // reads that are copying it
	loadedAt  clock.Mono
	heldUntil clock.Mono
	element   *list.Element // set while it is loaded
}

func (b *block) start() int64 { return b.chunks[0].Start }
func (b *block) end() int64   { return b.chunks[len(b.chunks)-1].End }

// size returns the size of the data.
func (b *block) size() int64 {
	last := &b.chunks[len(b.chunks)-1]
	return last.Position + last.Bytes - b.chunks[0].Position
}

// from returns the data from the chunk that contains offset.
func (b *block) from(offset int64) []byte {
	i := slices.IndexFunc(b.chunks, func(c format.Chunk) bool { return c.End > offset })
	return b.data[b.chunks[i].Position-b.chunks[0].Position:]
}

// waiters holds the channels of the fetches that wait for a load. Each has a capacity of one.
type waiters []chan<- struct{}

func (w *waiters) add(c chan<- struct{}) {
	if c != nil && !slices.Contains(*w, c) {
		*w = append(*w, c)
	}
}

func (w *waiters) wake() {
	for _, c := range *w {
		select {
		case c <- struct{}{}:
		default:
		}
	}
	*w = nil
}

// cachedLog holds the blocks of one log, in no particular order.
type cachedLog struct {
	blocks       []*block
	window       int // number of blocks to read ahead
	readingAhead bool
}

// blocks accounts for the memory of blocks. The Reader's mutex guards it.
type blocks struct {
	capacity, used int64
	logs           map[logID]*cachedLog
	recent         list.List // the loaded blocks, least recently used first
	queue          []*block  // waiting for memory, oldest first
	ahead          []*block  // loaded speculatively, and possibly not read yet
}

// find returns the block that contains an offset, in any state, or nil.
func (c *blocks) find(id logID, offset int64) *block {
	if l := c.logs[id]; l != nil {
		for _, b := range slices.Backward(l.blocks) {
			if b.start() <= offset && offset < b.end() {
				return b
			}
		}
	}
	return nil
}

func (c *blocks) add(b *block) {
	id := idOf(b.root)
	if c.logs[id] == nil {
		c.logs[id] = &cachedLog{}
	}
	c.logs[id].blocks = append(c.logs[id].blocks, b)
}

// remove removes a block that has memory.
func (c *blocks) remove(b *block) {
	id := idOf(b.root)
	l := c.logs[id]
	if l.blocks = slices.DeleteFunc(l.blocks, func(o *block) bool { return o == b }); len(l.blocks) == 0 {
		delete(c.logs, id)
	}
	if b.element != nil {
		c.recent.Remove(b.element)
	}
	c.used, b.element, b.read = c.used-b.size()-blockOverhead, nil, true
}

// reserve takes the memory for a block, for which it evicts blocks that are neither pinned nor
// held. A block that is larger than the cache gets the whole cache.
func (c *blocks) reserve(b *block, now clock.Mono) bool {
	need := b.size() + blockOverhead
	for e := c.recent.Front(); e != nil && c.used+need > c.capacity; {
		old := e.Value.(*block)
		if e = e.Next(); old.pins == 0 && old.heldUntil <= now {
			c.remove(old)
		}
	}
	if c.used > 0 && c.used+need > c.capacity {
		return false
	}
	c.used += need
	return true
}

// admit returns the queued blocks that have received their memory, in order of arrival.
func (c *blocks) admit(now clock.Mono) (admitted []*block) {
	for len(c.queue) > 0 && c.reserve(c.queue[0], now) {
		admitted, c.queue[0], c.queue = append(admitted, c.queue[0]), nil, c.queue[1:]
	}
	return admitted
}

// reserveAhead is like reserve for a block that no fetch has requested. Such blocks never delay
// requested blocks in the queue, and take at most half of the cache.
func (c *blocks) reserveAhead(b *block, now clock.Mono) bool {
	c.ahead = slices.DeleteFunc(c.ahead, func(o *block) bool { return o.read || o.element != nil && o.heldUntil <= now })
	unread := b.size()
	for _, o := range c.ahead {
		unread += o.size()
	}
	if len(c.queue) > 0 || unread > c.capacity/2 || !c.reserve(b, now) {
		return false
	}
	c.ahead = append(c.ahead, b)
	return true
}

// loaded stores the data of a block.
func (c *blocks) loaded(b *block, data []byte, now clock.Mono) {
	b.data, b.loadedAt, b.heldUntil, b.element = data, now, now.Add(holdMax), c.recent.PushBack(b)
}

// wasRead records a read of a pinned block that ended at the offset next.
func (c *blocks) wasRead(b *block, next int64, now clock.Mono) {
	b.read, b.heldUntil = true, 0
	if next < b.end() {
		b.heldUntil = min(now.Add(holdPartlyRead), b.loadedAt.Add(holdMax))
	}
	c.recent.MoveToBack(b.element)
}
