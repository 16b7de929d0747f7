package tail

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// errOffline means that the bytes were not written, because the log directory had failed.
var errOffline = errors.New("the log directory is offline")

// scope selects the bytes that a flush writes.
type scope uint8

const (
	fullChunks scope = iota // that are durable
	allBytes                // those that are not durable use the page cache
	beforeSync              // all bytes, and as many as possible directly
)

// Drain writes all bytes that have been appended.
func (t *Tail) Drain() error { return t.write(allBytes) }

// DrainForSync is like Drain, for a caller that then syncs the file. It also writes bytes directly that the
// journal does not hold. A kill can then leave a partial batch, which recovery recognizes as unfinished.
func (t *Tail) DrainForSync() error { return t.write(beforeSync) }

// write flushes. It then reserves space for as many bytes as it wrote, so that Append rarely waits.
func (t *Tail) write(what scope) error {
	t.io.Lock()
	defer t.io.Unlock()
	if t.file == nil {
		return t.err
	}
	before := t.extent()
	if err := t.flush(what); err != nil {
		return err
	}
	after := t.extent()
	if grown := after.written - before.written; grown > 0 {
		t.reserve(after.end, after.end+reserveChunks/2*t.pool().chunkBytes+min(grown, unwrittenChunks*t.pool().chunkBytes))
	}
	return nil
}

func (t *Tail) extent() extent {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return extent{written: t.written, durable: t.durable, end: t.end}
}

// WriteThrough drains the tail, and then appends to the segment's file through the page cache.
func (t *Tail) WriteThrough(file vfs.File, data [][]byte, position int64) (int64, error) {
	t.io.Lock()
	defer t.io.Unlock()
	if err := t.flush(allBytes); err != nil {
		return 0, err
	}
	t.keepAll()
	return file.WriteVecAt(data, position)
}

// Close drains the tail and releases its reserved space. It does nothing if the tail is closed.
func (t *Tail) Close() error {
	t.io.Lock()
	defer t.io.Unlock()
	return t.close()
}

func (t *Tail) close() error {
	if t.file == nil {
		return t.err
	}
	t.mu.Lock()
	t.open.Store(false)
	t.mu.Unlock()
	err := t.flush(allBytes)
	if err == nil {
		err = t.check(t.releaseSpace())
	}
	t.keepAll()
	t.reserved.Store(0)
	if t.direct != nil {
		err = cmp.Or(err, t.check(t.direct.Close()))
	}
	t.file, t.direct = nil, nil
	t.w.remove(t)
	return err
}

// flush writes unwritten bytes. The caller holds io.
func (t *Tail) flush(what scope) error {
	if t.err == nil && t.w.cfg.Failed() {
		t.err = errOffline
	}
	if t.err != nil {
		return t.err
	}
	state := t.extent()
	writes := state.plan(what, t.pool().chunkBytes)
	if t.direct == nil || t.readers.behind(t.w.cfg.Clock.Mono()) {
		writes.directFrom, writes.directTo = writes.to, writes.to
	}
	if err := t.writeBuffered(state.written, writes.directFrom); err != nil {
		return t.check(err)
	}
	if err := t.writeDirect(writes.directFrom, writes.directTo); err != nil {
		return t.check(err)
	}
	return t.check(t.writeBuffered(writes.directTo, writes.to))
}

// extent is the part of a tail that is not in the file.
type extent struct{ written, durable, end int64 }

// plan divides the bytes from extent.written to the position to. Those outside the direct range use the page cache.
type plan struct{ directFrom, directTo, to int64 }

// directPart is the smallest fraction of a chunk that is worth a direct write.
const directPart = 8

// plan decides how to write the bytes of a scope.
func (e extent) plan(what scope, chunkBytes int64) plan {
	to, direct := e.end, e.durable
	switch what {
	case fullChunks:
		to = max(e.written, roundDown(e.durable, chunkBytes))
	case beforeSync:
		direct = e.end
	}
	p := plan{directFrom: roundUp(e.written, vfs.PageBytes), directTo: roundDown(min(direct, to), vfs.PageBytes), to: to}
	if p.directTo-p.directFrom < chunkBytes/directPart {
		p.directFrom, p.directTo = to, to
	}
	return p
}

func (t *Tail) writeBuffered(from, to int64) error {
	if from == to {
		return nil
	}
	if _, err := t.file.WriteVecAt(t.pieces(from, to), from); err != nil {
		return err
	}
	t.advance(to)
	return nil
}

func (t *Tail) writeDirect(from, to int64) error {
	if from == to {
		return nil
	}
	mark.Hit("log.direct-chunk-write")
	if err := writePieces(t.direct, t.pieces(from, to), from); err != nil {
		return err
	}
	t.w.directBytes.Add(uint64(to - from))
	t.advance(to)
	return nil
}

// vectorWriter is a vfs.DirectFile that can write several buffers with one call.
type vectorWriter interface {
	WriteVecAt(bufs [][]byte, off int64) (int64, error)
}

func writePieces(f vfs.DirectFile, pieces [][]byte, position int64) error {
	if v, ok := f.(vectorWriter); ok {
		_, err := v.WriteVecAt(pieces, position)
		return err
	}
	for _, piece := range pieces {
		if _, err := f.WriteAt(piece, position); err != nil {
			return err
		}
		position += int64(len(piece))
	}
	return nil
}

// pieces returns the memory of unwritten bytes. It is valid until advance passes it.
func (t *Tail) pieces(from, to int64) (list [][]byte) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for from < to {
		c := t.chunkAfter(from)
		list = append(list, c.at(from, min(to, c.to)))
		from = c.to
	}
	return list
}

// advance records that the file has grown to position, and returns the full chunks below it to the arena.
func (t *Tail) advance(position int64) {
	now := t.w.cfg.Clock.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.written = position
	for t.unwritten > 0 && t.firstUnwritten().limit() <= position {
		t.retire(now)
	}
}

// retire returns the first unwritten chunk to the arena. It stays readable if the partition has readers.
// Otherwise it is reused at once, which saves memory and cache misses. The caller holds mu.
func (t *Tail) retire(now clock.Mono) {
	c := t.firstUnwritten()
	t.unwritten--
	if d := t.readers.needChunksFor(now); d > 0 {
		t.pool().keep(c, now, d)
		return
	}
	t.forget(c, now)
	t.pool().put(now, c)
}

func (t *Tail) firstUnwritten() *chunk { return t.chunks[len(t.chunks)-t.unwritten] }

// keepAll returns the remaining chunks to the arena. They are written, or the log directory is offline.
func (t *Tail) keepAll() {
	now := t.w.cfg.Clock.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.unwritten > 0 {
		t.retire(now)
	}
}

// check takes the log directory offline after an error. The journal then keeps the bytes. The result does
// not wrap err, because even a full disk must not be mistaken for an append that can be rejected.
func (t *Tail) check(err error) error {
	if err != nil && t.err == nil {
		t.err = fmt.Errorf("write the tail of %s: %s", t.file.Name(), err.Error())
		t.w.cfg.Fail(t.err)
	}
	return t.err
}

// reserveChunks is the number of chunks for which space is reserved at a time.
const reserveChunks = 4

// reserveNow reserves the space for an append. If there is none, it closes the tail.
func (t *Tail) reserveNow(from, to int64) bool {
	t.io.Lock()
	defer t.io.Unlock()
	if t.file == nil {
		return false
	}
	if t.reserve(from, to) {
		return true
	}
	mark.Hit("log.tail-without-space")
	_ = t.close() // the caller's write returns the error
	return false
}

// reserve reports whether the file has space for the bytes [from, to). The caller holds io.
func (t *Tail) reserve(from, to int64) bool {
	have := t.reserved.Load()
	if to <= have {
		return true
	}
	from, to = max(from, have), roundUp(to, reserveChunks*t.pool().chunkBytes)
	file, ok := t.file.(vfs.Reserver)
	if !ok || file.Reserve(from, to-from) != nil {
		return false
	}
	t.reserved.Store(to)
	return true
}

// releaseSpace cancels the reservation after the end of the file.
func (t *Tail) releaseSpace() error {
	size, err := t.file.Size()
	if err != nil {
		return err
	}
	return t.file.Truncate(size)
}
