package logdir

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// journalWriter writes commits into blocks. It belongs to the committer's goroutine.
type journalWriter struct {
	d        *Dir
	current  *block
	free     []*block // blank, oldest first
	closed   []*block // full, not yet recycled, oldest first
	sequence uint64   // of the last commit
	// completed is the sequence number of the last commit that was synced; the
	// append lane reads it.
	completed atomic.Uint64
	blocks    int // total number of blocks
	// overflowed is set if an append has found no room since the background lane last looked.
	overflowed  bool
	requestedAt uint64 // the bytes of all commits at the last request for a piece of a block

	builder journal.Builder
	items   []byte // scratch space for encoding
	buf     commitBuffer
}

// room returns the number of bytes of commits that still fit into the current block.
func (j *journalWriter) room() int64 {
	if j.current == nil {
		return 0
	}
	return journal.Capacity(j.d.cfg.JournalBlockBytes - j.current.position)
}

// blockRoom returns the number of bytes of commits that fit into an empty block.
func (c *Config) blockRoom() int64 { return journal.Capacity(c.JournalBlockBytes) }

// cutsPart reserves 1/cutsPart of the last block for truncations and log start offsets. Nothing can
// be deleted without those commits, so a full disk, on which no block can be created or emptied,
// would stay full.
const cutsPart = 8

// spare returns the bytes left in the current block and the free blocks, excluding the cutsPart
// reserve.
func (j *journalWriter) spare() int64 {
	block := j.d.cfg.blockRoom()
	return j.room() + int64(len(j.free))*block - block/cutsPart
}

// capacity returns the bytes left for commits of appends. It returns 0 while the journal exceeds
// its size limit, because appends would soon fill the limited extra blocks that were created for
// truncations and marks.
func (j *journalWriter) capacity() int64 {
	if int64(j.blocks) > j.blocksMax() {
		return 0
	}
	return j.spare()
}

// reservedForCuts reports whether half of the extra blocks are used up. The rest are reserved for
// truncations. Marks then wait, because a late mark loses no record.
func (j *journalWriter) reservedForCuts() bool {
	return int64(j.blocks) > j.blocksMax()+blocksBeyondMax/2
}

// blocksMax returns the number of blocks that Config.JournalBytes allows.
func (j *journalWriter) blocksMax() int64 { return j.d.cfg.JournalBytes / j.d.cfg.JournalBlockBytes }

// mayGrow reports whether the journal is below its size limit.
func (j *journalWriter) mayGrow() bool {
	return int64(j.blocks) < j.blocksMax()
}

// blocksBeyondMax is the number of blocks that truncations and marks may create beyond
// Config.JournalBytes while the background lane is behind. Appends bypass the journal before that
// point.
const blocksBeyondMax = 8

// errJournalFull means that a commit was not written, because the blocks or the disk have no room for it.
// The background lane has been notified, and the caller retries later.
var errJournalFull = journal.ErrFull

// next switches to another block, and creates one if none is free.
func (j *journalWriter) next() error {
	if len(j.free) == 0 {
		if err := j.extend(); err != nil {
			return err // the rest of the current block stays available for smaller commits
		}
	}
	j.end()
	j.current, j.free = j.free[0], j.free[1:]
	return nil
}

// end closes the current block.
func (j *journalWriter) end() {
	if j.current != nil {
		j.closed = append(j.closed, j.current)
		j.current = nil
	}
}

// usedUp reports whether the journal has only one block and that block is nearly full. The block
// must be closed and emptied before appends can use the journal again.
func (j *journalWriter) usedUp() bool {
	return j.blocks == 1 && j.current != nil && j.room() <= j.d.cfg.blockRoom()/restPart
}

// extend creates another block.
func (j *journalWriter) extend() error {
	if int64(j.blocks) >= j.blocksMax()+blocksBeyondMax || j.blocks > 0 && !j.d.hasSpaceToGrow() {
		return j.full()
	}
	b, err := j.d.makeBlock()
	if errors.Is(err, vfs.ErrNoSpace) {
		return j.full()
	}
	if err != nil {
		return err
	}
	j.blocks++
	j.free = append(j.free, b)
	return nil
}

// full asks the background lane to empty the full blocks at its next tick, and returns errJournalFull.
func (j *journalWriter) full() error {
	j.d.background.wants.Or(wantJournal)
	return errJournalFull
}

// syncMark is a synced-through mark to be written.
type syncMark struct {
	p *Partition
	s int64
}

// content is the payload of one or more commits.
type content struct {
	items []*item
	cuts  []cutOp
	marks []syncMark
	// bodyFirst syncs the rest of the commit before its header is written.
	bodyFirst bool
}

// size returns the size of the content as a single commit.
func (c *content) size() int64 {
	size := journal.HeadLen + int64(len(c.cuts))*cutCost + int64(len(c.marks))*journal.MarkItemLen
	for _, it := range c.items {
		size += it.cost()
	}
	return size
}

// commit writes content in as many commits as necessary and syncs them one after another. When it
// returns, everything is durable except the marks that did not fit into a full journal. It returns
// those as late. A late mark loses no record.
func (j *journalWriter) commit(c content, promise durable.Promise) (late []syncMark, err error) {
	for {
		fits, rest, err := j.fit(c)
		if err == nil {
			err = j.write(&fits, promise)
			if err != nil && !errors.Is(err, errJournalFull) {
				return nil, err
			}
		}
		if errors.Is(err, errJournalFull) && len(c.items)+len(c.cuts) == 0 {
			return c.marks, nil
		}
		if err != nil {
			return c.marks, err
		}
		if c = rest; len(c.items)+len(c.cuts)+len(c.marks) == 0 {
			return nil, nil
		}
	}
}

// fit splits off as much content as the current block can hold. It moves to the next block if
// nothing fits, or if all of the content would fit there.
func (j *journalWriter) fit(c content) (fits, rest content, err error) {
	if j.endsBlock(&c) {
		if err := j.next(); err != nil {
			return content{}, content{}, err
		}
	}
	for range 2 {
		left := j.room() - journal.HeadLen
		i, k, m := 0, 0, 0
		for k < len(c.cuts) && left >= cutCost {
			left -= cutCost
			k++
		}
		if k == len(c.cuts) {
			for i < len(c.items) && left >= c.items[i].cost() {
				left -= c.items[i].cost()
				i++
			}
		}
		if i == len(c.items) && k == len(c.cuts) && left > 0 {
			m = min(len(c.marks), int(left/journal.MarkItemLen))
		}
		if i+k+m > 0 {
			fits = content{items: c.items[:i], cuts: c.cuts[:k], marks: c.marks[:m], bodyFirst: c.bodyFirst}
			rest = content{items: c.items[i:], cuts: c.cuts[k:], marks: c.marks[m:], bodyFirst: c.bodyFirst}
			return fits, rest, nil
		}
		if err := j.next(); err != nil {
			return content{}, content{}, err
		}
	}
	return content{}, content{}, fmt.Errorf("journal of %s: a commit does not fit a block", j.d.cfg.Path)
}

// restPart allows up to 1/restPart of a block to stay empty so that a commit can go into the next
// block in one piece.
const restPart = 4

// endsBlock reports whether c is too large for the small remainder of the current block but fits a
// free block, together with the truncations that might have to void it. Writing c in two parts
// would take two syncs.
func (j *journalWriter) endsBlock(c *content) bool {
	room, block := j.room(), j.d.cfg.JournalBlockBytes
	if room == 0 || room > block/restPart || len(j.free) == 0 {
		return false
	}
	size := c.size()
	return size > room && journal.Span(size)+journal.Span(journal.HeadLen+int64(len(c.items))*cutCost) <= block
}

// cutCost is the journal space for one truncation: its list entry, the cut item, the lowered mark
// and a log start offset.
const cutCost = journal.ListEntryLen + 2*journal.OffsetItemLen + journal.MarkItemLen

// cost returns the space that the item takes in a commit.
func (it *item) cost() int64 { return int64(it.inline) + journal.ListEntryLen + journal.OffsetItemLen }

// write writes one commit durably.
func (j *journalWriter) write(c *content, promise durable.Promise) error {
	b, sequence := j.current, j.sequence+1
	j.builder.Begin(j.buf.get(j.d.direct(), int(journal.Span(c.size()))), b.generation, sequence, b.position)
	j.encode(c)
	pages := j.builder.Finish()
	j.d.committer.helpWriting()
	if err := j.store(c, pages, promise); err != nil {
		return fmt.Errorf("journal commit %d: %w", sequence, err)
	}
	b.position += int64(len(pages))
	b.last, j.sequence = sequence, sequence
	j.completed.Store(sequence)
	j.d.counters.commits.Add(1)
	j.d.counters.journalBytes.Add(uint64(len(pages)))
	return nil
}

// store writes the pages of a commit to the current block. If overwriting them needs space that the disk
// does not have, it returns errJournalFull, unless recovery could find the commit.
func (j *journalWriter) store(c *content, pages []byte, promise durable.Promise) error {
	d, b := j.d, j.current
	worst := untouched
	write := func() (err error) {
		var left remains
		if c.bodyFirst {
			left, err = d.writeBodyFirst(b, pages, promise)
		} else {
			left, err = d.writePages(b, pages, b.position, promise)
		}
		worst = max(worst, left)
		return err
	}
	var err error
	if c.freesSpace() {
		err = d.disk.Reserve.Insist(write)
	} else {
		err = write()
	}
	if !vfs.IsFull(err) {
		return err
	}
	d.space.noteFailure(d.cfg.Clock.Mono())
	switch worst {
	case maybeComplete: // no other commit may get its sequence number
		return d.retryWhileFull(write)
	case unfinished: // its pages would look like corruption after a shorter commit
		b.last = j.sequence
		j.end()
	}
	return j.full()
}

// freesSpace reports whether the content has truncations or log start offsets, and no records.
func (c *content) freesSpace() bool {
	hasRecords := slices.ContainsFunc(c.items, func(it *item) bool { return len(it.entries) > 0 })
	return !hasRecords && len(c.items)+len(c.cuts) > 0
}

// encode adds the list and the body of a commit to the builder.
func (j *journalWriter) encode(c *content) {
	for _, it := range c.items {
		j.builder.List(it.p.id)
	}
	for i := range c.cuts {
		j.builder.List(c.cuts[i].p.id)
	}
	b := j.items[:0]
	for i, it := range c.items {
		for k := range it.entries {
			j.builder.Entry(i, &it.entries[k])
		}
		if it.logStart >= 0 {
			b = journal.AppendOffsetItem(b, journal.ItemLogStart, i, it.logStart)
		}
		if len(it.entries) > 0 {
			j.list(it)
		}
	}
	for i := range c.cuts {
		b = c.cuts[i].appendTo(b, len(c.items)+i)
	}
	for i := range c.marks {
		b = journal.AppendMark(b, c.marks[i].p.id, c.marks[i].s)
	}
	j.builder.Items(b)
	j.items = b
}

// list records that the current block holds bytes of the item's segments.
func (j *journalWriter) list(it *item) {
	for _, s := range it.segments {
		s.journaledIn = j.current.generation
		if s.listedIn != j.current.generation {
			s.listedIn = j.current.generation
			j.current.segments = append(j.current.segments, s)
		}
	}
}

// recycleBlocks returns the number of full blocks at which the background lane empties them: five
// eighths of the journal. Emptying syncs every segment that the blocks refer to, so it is done
// late. The rest of the journal absorbs appends in the meantime.
func (d *Dir) recycleBlocks() int {
	return max(1, int(d.committer.j.blocksMax())*5/8)
}
