package logdir

import (
	"cmp"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/disk/vfs"
)

// block is one file of the journal.
type block struct {
	name       string
	file       vfs.File
	direct     vfs.DirectFile // synchronous; nil if the log directory has no direct writes
	generation uint64
	position   int64 // where the next commit goes
	last       uint64
	segments   []*segment // segments with bytes in this block
	tails      bool       // the block also holds tails committed by recovery, whose segments are not listed
}

func (b *block) close() error {
	if b.direct == nil {
		return b.file.Close()
	}
	return cmp.Or(b.direct.Close(), b.file.Close())
}

// removeBlocks closes and removes blocks that hold nothing that recovery needs.
func (d *Dir) removeBlocks(blocks ...*block) error {
	var err error
	names := make([]string, len(blocks))
	for i, b := range blocks {
		names[i] = b.name
		err = cmp.Or(err, b.close())
	}
	return cmp.Or(err, witness.RemoveBlocks(d.disk, names...))
}

// blank prepares a block for reuse. Its new generation makes the stamps of all other pages old.
func (d *Dir) blank(b *block) error {
	if b.direct == nil && d.direct() != nil { // the block was created before the probe succeeded
		direct, err := d.directFS.OpenDirect(b.name, vfs.Synchronous)
		if err == nil { // otherwise the block stays buffered, with the same guarantees
			b.direct = direct
		}
	}
	b.generation, b.position = d.generation.Add(1), 0
	page := vfs.Aligned(journal.PageBytes)
	journal.Blank(page, 0, b.generation)
	return d.disk.Reserve.Insist(func() error { // a full disk has no space for a new block instead
		_, err := d.writePages(b, page, 0, durable.PromiseBlockContents)
		return err
	})
}

// remains is what a failed write may have left of a commit.
type remains uint8

const (
	untouched     remains = iota
	unfinished            // recovery ignores the commit, because its header or its last page is missing
	maybeComplete         // the commit may survive a crash
)

// writePages overwrites pages of a block with one write, and makes them durable for the guarantee that
// promise names.
func (d *Dir) writePages(b *block, pages []byte, at int64, promise durable.Promise) (remains, error) {
	leftOut := d.cfg.leaveOut != nil && d.cfg.leaveOut(promise)
	if b.direct != nil && !leftOut {
		_, err := b.direct.WriteAt(pages, at)
		return maybeComplete, err
	}
	n, err := b.file.WriteAt(pages, at)
	switch {
	case err == nil:
		return maybeComplete, d.disk.Sync(b.file, promise)
	case n == 0:
		return untouched, err
	case n <= len(pages)-journal.PageBytes:
		return unfinished, err
	}
	return maybeComplete, err
}

// writeBodyFirst writes a commit so that even a power loss leaves all of it or none.
func (d *Dir) writeBodyFirst(b *block, pages []byte, promise durable.Promise) (remains, error) {
	if _, err := b.file.WriteAt(pages[journal.HeadLen:], b.position+journal.HeadLen); err != nil {
		return unfinished, err
	}
	if err := d.disk.Sync(b.file, durable.PromiseTailsBody); err != nil {
		return unfinished, err
	}
	n, err := b.file.WriteAt(pages[:journal.HeadLen], b.position)
	switch {
	case err == nil:
		return maybeComplete, d.disk.Sync(b.file, promise)
	case n == 0:
		return unfinished, err
	}
	return maybeComplete, err
}

// commitBuffer is the aligned memory in which commits are encoded.
type commitBuffer struct {
	bytes []byte
	free  func() // nil for memory on the heap
}

// A commit of more than smallCommit bytes gets a multiple of hugePage bytes from the file system, so that
// the device receives few and large pieces.
const (
	smallCommit = 32 << 10
	hugePage    = 2 << 20
)

// get returns at least n bytes. direct may be nil.
func (b *commitBuffer) get(direct vfs.DirectFS, n int) []byte {
	if n <= len(b.bytes) {
		return b.bytes
	}
	b.release()
	if direct != nil && n > smallCommit {
		memory, free, err := direct.Allocate((n + hugePage - 1) / hugePage * hugePage)
		if err == nil { // otherwise the heap serves as well
			b.bytes, b.free = memory, free
			return b.bytes
		}
	}
	b.bytes = vfs.Aligned(2 * n)
	return b.bytes
}

// release returns the memory, unless it is little.
func (b *commitBuffer) release() {
	if b.free != nil {
		b.free()
	}
	if len(b.bytes) > 2*smallCommit {
		*b = commitBuffer{}
	}
}
