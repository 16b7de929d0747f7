package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// The journal grows on demand, up to Config.JournalBytes. A new block must be written once before commits
// can overwrite it without changing the file system's metadata. Written at once, it would occupy the disk
// for as long as dozens of commits. The background lane therefore writes it in pieces between the
// commits, a little faster than they use up the journal.

// blocksAhead is the number of blank blocks kept ready while the journal is in use and below its
// size limit. A turn that finds no room in the journal syncs its files individually.
const blocksAhead = 3

// spaceBlocks is the free space, in blocks, that the journal needs to grow beyond its first block.
// On a nearly full disk the remaining space is left for records.
const spaceBlocks = 4

// hasSpaceToGrow reports whether the file system has room for the journal to grow. It returns true
// if the free space is unknown.
func (d *Dir) hasSpaceToGrow() bool {
	u, err := d.cfg.FS.Usage(d.cfg.Path)
	return err != nil || u.Free >= spaceBlocks*d.cfg.JournalBlockBytes
}

const (
	// blankBytes is the size of the largest write that fills a new block.
	blankBytes = 512 << 10
	// pieceBytesMin is the smallest piece of a block that is written between commits.
	pieceBytesMin = 256 << 10
	// growthFactor is the number of blank bytes that are written for each byte of commits.
	growthFactor = 2
)

// growth is the background lane's progress with the next block.
type growth struct {
	draft    *draft     // nil unless a block is partly written
	answered uint64     // the bytes of commits for which blank bytes have been written
	pieceAt  clock.Mono // when the last piece was written
}

// due reports whether a draft continues without a request. A quiet log directory also completes its
// blocks, because it could not create them once the disk is full.
func (g *growth) due(now clock.Mono) bool {
	return g.draft != nil && now.Sub(g.pieceAt) >= tickInterval
}

// pieceBytes returns the size of the smallest piece.
func (c *Config) pieceBytes() int64 {
	return min(bound.Of[int64]("log.piece-pages", pieceBytesMin/journal.PageBytes, 1, 4)*journal.PageBytes, c.JournalBlockBytes)
}

// draft is a block that is being filled. It has a temporary name, so recovery removes it.
type draft struct {
	*block
	filled int64
	// filler writes without the page cache, which the first commits would have to invalidate. It is nil
	// if the log directory has no direct writes.
	filler vfs.DirectFile
	buf    []byte
}

// makeBlock creates a blank block at once.
func (d *Dir) makeBlock() (*block, error) {
	x, err := d.newDraft()
	if err != nil {
		return nil, err
	}
	if err := d.fill(x, d.cfg.JournalBlockBytes); err != nil {
		return nil, errors.Join(err, d.discard(x))
	}
	return d.publish(x)
}

// newDraft creates the empty file of a block.
func (d *Dir) newDraft() (*draft, error) {
	name := fmt.Sprintf("%s/%s%04d", d.cfg.Path, journal.FilePrefix, d.blockNumber.Add(1))
	file, err := d.files.Create(name + durable.TmpSuffix)
	if err != nil {
		return nil, err
	}
	x := &draft{block: &block{name: name, file: file}}
	if d.direct() != nil {
		if err := d.openDirect(x); err != nil {
			return nil, errors.Join(err, d.discard(x))
		}
	}
	x.generation = d.generation.Add(1)
	return x, nil
}

// openDirect opens a draft for direct writes.
func (d *Dir) openDirect(x *draft) error {
	err := d.retryOnNoFiles(false, func() (err error) {
		x.direct, err = d.directFS.OpenDirect(x.file.Name(), vfs.Synchronous)
		return err
	})
	if err != nil {
		return err
	}
	x.filler, err = d.directFS.OpenDirect(x.file.Name(), vfs.Volatile)
	if errors.Is(err, vfs.ErrNoFiles) {
		return nil // the pieces go through the page cache
	}
	return err
}

// fill stamps the next n bytes of a draft, and hands them to the disk.
func (d *Dir) fill(x *draft, n int64) error {
	end := min(x.filled+n, d.cfg.JournalBlockBytes)
	var file io.WriterAt = x.file
	if x.filler != nil {
		file = x.filler
	}
	for x.filled < end {
		size := int(min(blankBytes, end-x.filled))
		if len(x.buf) < size {
			x.buf = vfs.Aligned(size)
		}
		journal.Blank(x.buf[:size], x.filled, x.generation)
		if _, err := file.WriteAt(x.buf[:size], x.filled); err != nil {
			return err
		}
		x.filled += int64(size)
	}
	if x.filler != nil && end < d.cfg.JournalBlockBytes {
		return nil // the sync of a commit also empties the disk's cache
	}
	return d.disk.Sync(x.file, durable.PromiseBlockContents)
}

// publish gives a filled draft its final name and its witness.
func (d *Dir) publish(x *draft) (*block, error) {
	err := x.closeFiller()
	if err == nil {
		err = d.cfg.FS.Rename(x.name+durable.TmpSuffix, x.name)
	}
	if vfs.IsFull(err) {
		return nil, errors.Join(err, d.discard(x))
	}
	if err != nil {
		return nil, errors.Join(err, x.close())
	}
	if err := d.disk.SyncDir(d.cfg.Path, durable.PromiseBlockEntry); err != nil {
		return nil, errors.Join(err, x.close())
	}
	if err := witness.Create(d.disk, x.name, x.filled); err != nil {
		// An error of the removal comes first, because callers ignore a lack of space.
		return nil, cmp.Or(d.removeBlocks(x.block), err)
	}
	return x.block, nil
}

// discard removes a draft.
func (d *Dir) discard(x *draft) error {
	return errors.Join(x.closeFiller(), x.close(), d.cfg.FS.Remove(x.name+durable.TmpSuffix))
}

func (x *draft) closeFiller() error {
	filler := x.filler
	if filler == nil {
		return nil
	}
	x.filler = nil
	return filler.Close()
}

// dropDraft removes the partly written block, if there is one.
func (b *background) dropDraft() error {
	x := b.growth.draft
	if x == nil {
		return nil
	}
	b.growth.draft = nil
	return durable.IgnoreGoneOrFull(b.d.discard(x))
}

// need says how soon the journal needs another block.
type need uint8

const (
	needNone  need = iota
	needLater      // the block is written in pieces
	needNow        // appends may have to bypass the journal without it
	needFirst      // the journal has no block
)

// need returns how soon a block is needed if ahead of them are to be ready.
func (j *journalWriter) need(ahead int) need {
	switch {
	case len(j.free) >= ahead || !j.mayGrow():
		return needNone
	case j.blocks == 0:
		return needFirst
	case j.overflowed || j.spare() < j.d.cfg.blockRoom()/restPart:
		return needNow
	}
	return needLater
}

// grow works on new blocks until ahead of them are ready, the journal reaches its size limit, or the
// rest can wait for more commits. It returns false if there is no space for them.
func (b *background) grow(ahead int) (grown bool, err error) {
	d := b.d
	for {
		var urgency need
		err := d.committer.call(func(c *committer) error {
			urgency = c.j.need(ahead)
			c.j.overflowed = false
			return nil
		})
		if err != nil || urgency == needNone {
			return true, errors.Join(b.ignoreStopped(err), b.dropDraft())
		}
		if urgency != needFirst && !d.hasSpaceToGrow() {
			return false, b.dropDraft()
		}
		blk, err := b.continueDraft(urgency)
		if err != nil {
			return false, durable.IgnoreGoneOrFull(err) // files are synced individually instead
		}
		if blk == nil {
			return true, nil
		}
		err = d.committer.call(func(c *committer) error {
			c.j.blocks++
			c.j.free = append(c.j.free, blk)
			return nil
		})
		if err != nil {
			return true, errors.Join(b.ignoreStopped(err), blk.close())
		}
	}
}

// continueDraft writes the bytes of the next block that are due. It returns the block if it is complete.
func (b *background) continueDraft(urgency need) (blk *block, err error) {
	d, g := b.d, &b.growth
	committed := d.counters.journalBytes.Load()
	n := d.cfg.JournalBlockBytes
	switch {
	case urgency != needLater:
	case g.draft == nil:
		n = d.cfg.pieceBytes()
	default:
		n = max(growthFactor*int64(committed-g.answered), d.cfg.pieceBytes())
	}
	g.answered = committed
	g.pieceAt = d.cfg.Clock.Mono()
	if g.draft == nil {
		if g.draft, err = d.newDraft(); err != nil {
			return nil, err
		}
	}
	x := g.draft
	if err := d.fill(x, n); err != nil {
		g.draft = nil
		return nil, errors.Join(err, d.discard(x))
	}
	if x.filled < d.cfg.JournalBlockBytes {
		return nil, nil
	}
	g.draft = nil
	// Recovery expects the blocks to be used in the order of their generations.
	if x.generation != d.generation.Load() {
		if err := d.blank(x.block); err != nil {
			return nil, errors.Join(err, d.discard(x))
		}
	}
	return d.publish(x)
}

// pieceDue reports whether the commits since the last request justify another piece of a block.
func (j *journalWriter) pieceDue() bool {
	committed := j.d.counters.journalBytes.Load()
	if j.requestedAt > 0 && growthFactor*int64(committed-j.requestedAt) < j.d.cfg.pieceBytes() {
		return false
	}
	j.requestedAt = committed
	return true
}
