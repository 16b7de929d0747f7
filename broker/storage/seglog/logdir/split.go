package logdir

import (
	"cmp"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// The sync of a growing file has a high fixed cost, because the file system must allocate blocks
// and write the new length. A journal commit has a lower fixed cost, which all partitions of the
// turn share, but the disk writes each byte twice. ADR 0064 and ADR 0097 have the measurements.
//
// The limits are fixed. Turns grow on a disk with little bandwidth, and then bypass the journal.
const (
	// fileBytesMax is the maximum number of bytes that the journal carries for one partition in a
	// turn. A sync of the partition's file is cheaper for more bytes.
	fileBytesMax = 128 << 10
	// tailBytesMax replaces fileBytesMax for a partition with a tail, whose journaled bytes avoid the page cache.
	tailBytesMax = 256 << 10
)

// split decides which items have their files synced and which go through the journal. An item with
// a log start offset is in both lists if its files are synced. A log's first records always go
// through the journal, because until a mark follows, nothing else would show that the log had
// records if its directory were removed. The items are appended to the empty lists that are passed.
func (c *committer) split(direct, journaled []*item) ([]*item, []*item) {
	small, starts, firsts, tails := 0, 0, 0, 0
	for _, it := range c.turnOf {
		first := it.p.commit.durable == 0
		if int64(it.inline) > c.d.cfg.JournalBlockBytes/2 || it.inline > it.journaledMax() && !first {
			it.goDirect()
		}
		if len(it.entries) > 0 {
			small++
			if first {
				firsts++
			}
			if it.tailed {
				tails++
			}
		}
		if it.logStart >= 0 {
			starts++
		}
	}
	if small <= max(0, c.d.cfg.DirectFilesMax) && starts+firsts+tails == 0 {
		for _, it := range c.turnOf {
			if len(it.segments) > 0 {
				direct = append(direct, it)
			}
		}
		return direct, journaled
	}
	left := c.j.capacity() - 2*journal.PageBytes
	for _, it := range c.turnOf {
		// Leave room for a truncation that voids the item, so that the truncation never needs a new
		// block.
		if len(it.entries) > 0 && it.cost()+cutCost > left {
			it.goDirect()
			c.wantRoom(true)
		}
		if len(it.entries) == 0 && len(it.segments) > 0 {
			direct = append(direct, it)
		}
		if len(it.entries) > 0 || it.logStart >= 0 {
			journaled = append(journaled, it)
			left -= it.cost() + cutCost
		}
	}
	return direct, journaled
}

// journaledMax returns the number of bytes that the journal carries for the item's partition in a turn.
func (it *item) journaledMax() int {
	if it.tailed {
		return bound.Of("log.journaled-tail-bytes", tailBytesMax, 2048, 16384)
	}
	return bound.Of("log.journaled-bytes", fileBytesMax, 100, 4096)
}

// appendBytesMax returns the size of the largest append to the item's partition that the journal carries. A
// follower appends a whole response at once, so with a tail one append may fill the partition's share of a turn.
func (it *item) appendBytesMax() int {
	if it.tailed {
		return max(it.p.d.cfg.InlineBytesMax, it.journaledMax())
	}
	return it.p.d.cfg.InlineBytesMax
}

// fewFiles returns the number of files that recovery syncs itself, and that the append lane writes
// before their commit instead of during it. A full disk then rejects the appends before the journal
// is written.
func (c *Config) fewFiles() int { return cmp.Or(c.DirectFilesMax, fewFilesDefault) }
