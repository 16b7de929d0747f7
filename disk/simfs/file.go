package simfs

import (
	"errors"
	"io"
	"slices"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// sectorBytes is the unit that a disk writes atomically.
const sectorBytes = 512

// One in reservedFullShare failed writes to reserved space reports a full disk.
const reservedFullShare = 4

// rawFile is what a file of memfs offers beyond vfs.File.
type rawFile interface {
	memfs.Damager
	memfs.Supervised
	vfs.Reserver
}

// file is an open file. It deliberately exposes no descriptor.
type file struct {
	fsys  *FS
	inner vfs.File
	raw   rawFile // the same file as inner
}

// ReadAt implements io.ReaderAt.
func (f *file) ReadAt(p []byte, off int64) (n int, err error) {
	defer f.raw.Reading(off, int64(len(p)))()
	name := f.inner.Name()
	if err = f.fsys.begin(OpRead, name); err == nil {
		n, err = f.readAt(p, off)
	} else {
		err = pathError(string(OpRead), name, err)
	}
	f.fsys.fence.Leave(OpRead, name)
	return n, err
}

func (f *file) readAt(p []byte, off int64) (int, error) {
	d, name := f.fsys.disk, f.inner.Name()
	if len(p) > 0 && d.injects(ReadError, name) {
		d.hit(ReadError, name)
		return 0, pathError(string(OpRead), name, ErrIO)
	}
	n, err := f.inner.ReadAt(p, off)
	if n == 0 {
		return n, err
	}
	if d.injects(Rot, name) {
		d.hit(Rot, name)
		bit := d.number(Rot, int64(n)*8)
		at := bit / 8
		p[at] ^= 1 << (bit % 8)
		f.raw.Damage(p[at:at+1], off+at)
		f.fsys.note(func(l ledger) { l.damaged(f.raw.ID(), Rot, off+at, 1) })
	}
	if d.injects(FlipOnRead, name) {
		d.hit(FlipOnRead, name)
		bit := d.number(FlipOnRead, int64(n)*8)
		p[bit/8] ^= 1 << (bit % 8)
	}
	return n, err
}

// WriteAt implements io.WriterAt.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.WriteVecAt([][]byte{p}, off)
	return int(n), err
}

// WriteVecAt implements vfs.File.
func (f *file) WriteVecAt(bufs [][]byte, off int64) (int64, error) {
	defer f.raw.Changing(memfs.OpWrite)()
	return f.write(bufs, off, func(n int64) (int64, error) { return f.inner.WriteVecAt(cut(bufs, n), off) })
}

// putFunc writes the first n bytes of a write to the underlying file system.
type putFunc func(n int64) (int64, error)

// write performs a buffered or direct write as one call of the fence.
func (f *file) write(bufs [][]byte, off int64, inner putFunc) (n int64, err error) {
	name, put := f.inner.Name(), f.recording(inner, off)
	err = f.fsys.begin(OpWrite, name)
	if spring, within := f.fsys.fence.Part(OpWrite, name); within && err == nil {
		_, _ = put(f.fsys.disk.bytesBeforeCut(off, length(bufs))) // the crashed process never sees the result
		spring()
	}
	if err == nil {
		n, err = f.writeWithFaults(bufs, off, put)
	} else {
		err = pathError(string(OpWrite), name, err)
	}
	f.fsys.fence.Leave(OpWrite, name)
	return n, err
}

func (f *file) writeWithFaults(bufs [][]byte, off int64, put putFunc) (int64, error) {
	d, name := f.fsys.disk, f.inner.Name()
	all := length(bufs)
	if all == 0 {
		return put(0)
	}
	if d.injects(WriteError, name) {
		d.hit(WriteError, name)
		failure := ErrIO
		if f.raw.Reserved(off, all) && d.number(WriteError, reservedFullShare) == 0 {
			failure = vfs.ErrNoSpace
			f.countFull(failure)
		}
		sectors := (off%sectorBytes + all) / sectorBytes // sectors that end within the write
		part := max((off/sectorBytes+d.number(WriteError, sectors+1))*sectorBytes-off, 0)
		n, err := put(min(part, all))
		if err == nil {
			err = pathError(string(OpWrite), name, failure)
		}
		return n, err
	}
	lost := d.injects(LostWrite, name)
	if !lost && !d.injects(Misdirect, name) {
		return put(all)
	}
	old := make([]byte, all)
	if _, err := f.inner.ReadAt(old, off); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	n, err := put(all)
	f.raw.Damage(old[:n], off)
	kind := LostWrite
	if !lost {
		kind = Misdirect
		f.land(cut(bufs, n))
	}
	d.hit(kind, name)
	f.fsys.note(func(l ledger) { l.damaged(f.raw.ID(), kind, off, n) })
	return n, err
}

// land writes a misdirected write at the start of a random sector of a random file, up to the end
// of that file. It spares files whose replica the atlas protects, except for those in the same
// directory as the intended file.
func (f *file) land(bufs [][]byte) {
	d, inner := f.fsys.disk, f.fsys.inner
	d.mu.Lock()
	lands := d.lands
	d.mu.Unlock()
	var paths []string
	inner.Files(func(path string, _ uint64, size int64) {
		if size > 0 && fits(lands, path) {
			paths = append(paths, path)
		}
	})
	paths = slices.DeleteFunc(paths, func(path string) bool {
		return replicaKey(path) != replicaKey(f.inner.Name()) && !d.config.Atlas.Allows(d.config.Node, path)
	})
	if len(paths) == 0 {
		return
	}
	victim, err := inner.Open(paths[d.number(Misdirect, int64(len(paths)))])
	if err != nil {
		return // removed concurrently
	}
	defer func() { _ = victim.Close() }() // an in-memory file
	size, err := victim.Size()
	if err != nil || size == 0 {
		return
	}
	off := d.number(Misdirect, (size+sectorBytes-1)/sectorBytes) * sectorBytes
	raw := victim.(memfs.Damager)
	at := off
	for _, b := range bufs {
		raw.Damage(b, at)
		at += int64(len(b))
	}
	d.hit(Misdirect, victim.Name())
	f.fsys.note(func(l ledger) { l.damaged(raw.ID(), Misdirect, off, min(at, size)-off) })
}

// recording returns put for a write at off, extended to record the written range as unsynced.
func (f *file) recording(put putFunc, off int64) putFunc {
	return func(want int64) (int64, error) {
		n, err := put(want)
		if n > 0 {
			f.fsys.note(func(l ledger) { l.wrote(f.raw.ID(), off, n) })
		}
		f.countFull(err)
		return n, err
	}
}

// countFull counts err if it reports a full disk.
func (f *file) countFull(err error) {
	if d := f.fsys.disk; errors.Is(err, vfs.ErrNoSpace) {
		d.marks.full.Hit(d.config.Node + ":" + f.inner.Name())
	}
}

func length(bufs [][]byte) (n int64) {
	for _, b := range bufs {
		n += int64(len(b))
	}
	return n
}

// cut returns the first n bytes of bufs, none if n is negative.
func cut(bufs [][]byte, n int64) (part [][]byte) {
	for _, b := range bufs {
		if n <= 0 {
			break
		}
		b = b[:min(int64(len(b)), n)]
		part, n = append(part, b), n-int64(len(b))
	}
	return part
}

// emptied records that Create truncated the file.
func (f *file) emptied() { f.cutTo(0) }

func (f *file) cutTo(size int64) {
	f.fsys.note(func(l ledger) { l.wrote(f.raw.ID(), size, everything-size) })
}

// Truncate implements vfs.File.
func (f *file) Truncate(size int64) error {
	defer f.raw.Changing(memfs.OpTruncate)()
	name := f.inner.Name()
	err := f.fsys.begin(OpTruncate, name)
	if err != nil {
		err = pathError(string(OpTruncate), name, err)
	} else if err = f.inner.Truncate(size); err == nil {
		f.cutTo(size)
	}
	f.fsys.fence.Leave(OpTruncate, name)
	return err
}

// Reserve implements vfs.Reserver.
func (f *file) Reserve(off, n int64) error {
	return f.fsys.inspect(OpReserve, f.inner.Name(), func() error {
		err := f.raw.Reserve(off, n)
		f.countFull(err)
		return err
	})
}

// Sync implements vfs.File. A failed Sync drops its dirty data, and the next Sync succeeds.
func (f *file) Sync() error {
	err := f.beginSync()
	if err != nil {
		f.raw.DropDirty()
		f.fsys.note(func(l ledger) { l.dropped(f.raw.ID(), SyncError) })
	} else if err = f.inner.Sync(); err == nil { // the caller states the guarantee
		f.fsys.note(func(l ledger) { l.synced(f.raw.ID(), 0, everything) })
	}
	f.fsys.fence.Leave(OpSync, f.inner.Name())
	return err
}

// beginSync delays a sync, and returns the error with which it fails.
func (f *file) beginSync() error {
	name, d := f.inner.Name(), f.fsys.disk
	if err := f.fsys.begin(OpSync, name); err != nil {
		return pathError(string(OpSync), name, err)
	}
	if d.injects(SyncError, name) {
		d.hit(SyncError, name)
		return pathError(string(OpSync), name, ErrIO)
	}
	return nil
}

// Size implements vfs.File.
func (f *file) Size() (int64, error) {
	name := f.inner.Name()
	f.fsys.fence.Enter(OpStat, name)
	n, err := f.inner.Size()
	f.fsys.fence.Leave(OpStat, name)
	return n, err
}

// Name implements vfs.File.
func (f *file) Name() string { return f.inner.Name() }

// Close implements vfs.File.
func (f *file) Close() error {
	name := f.inner.Name()
	f.fsys.fence.Enter(OpClose, name)
	err := f.inner.Close()
	if err == nil {
		f.fsys.open.Add(-1)
	}
	f.fsys.fence.Leave(OpClose, name)
	return err
}
