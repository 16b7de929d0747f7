package logmodel

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/invariant"
)

// tailNames returns the segments that have a tail.
func (d *disk) tailNames() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.tails)
}

// noteTail records that a segment gets or loses its tail. It ignores other files.
func (d *disk) noteTail(name string, open bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.image != nil || !isSegment(name) {
		return
	}
	d.tails = slices.DeleteFunc(d.tails, func(other string) bool { return other == name })
	if open {
		d.tails = append(d.tails, name)
	}
}

func isSegment(name string) bool { return strings.HasSuffix(name, seglog.LogSuffix) }

// reportMisuse records a call that breaks a rule. The episode reports it, because the caller may be any goroutine.
func (d *disk) reportMisuse(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.misuse == "" && d.image == nil {
		d.misuse = text
		d.wake()
	}
}

// catchMisuse is deferred by the calls that memfs checks against the rules of direct writes.
func (d *disk) catchMisuse(err *error) {
	switch r := recover().(type) {
	case nil:
	case invariant.Violation:
		d.reportMisuse(r.Text)
		*err = errMisuse
	default:
		panic(r)
	}
}

// file is an open file of a disk.
type file struct {
	vfs.File
	raw memfs.Supervised // the same file
	d   *disk
}

func (f *file) ReadAt(b []byte, at int64) (n int, err error) {
	defer f.d.catchMisuse(&err)
	defer f.raw.Reading(at, int64(len(b)))()
	if err := f.d.before(callRead, f.Name()); err != nil {
		return 0, err
	}
	return f.File.ReadAt(b, at)
}

func (f *file) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.WriteVecAt([][]byte{b}, at)
	return int(n), err
}

// WriteVecAt lets a fault hit a segment or a journal block after any number of pages but the last.
func (f *file) WriteVecAt(bufs [][]byte, at int64) (n int64, err error) {
	d, name := f.d, f.Name()
	defer d.catchMisuse(&err)
	if isSegment(name) || strings.HasPrefix(path.Base(name), journal.FilePrefix) {
		data := bytes.Join(bufs, nil)
		c := memfs.Call{Op: memfs.OpWrite, Off: at, Len: int64(len(data))}
		if first := c.BytesIn(d.draw(max(1, c.Pages()))); first > 0 {
			n, err = f.File.WriteVecAt([][]byte{data[:first]}, at)
		}
	}
	if err == nil {
		err = d.before(callWrite, name)
	}
	if err != nil {
		return n, err
	}
	return f.File.WriteVecAt(bufs, at)
}

func (f *file) Truncate(size int64) (err error) {
	defer f.d.catchMisuse(&err)
	if err := f.d.before(callChange, f.Name()); err != nil {
		return err
	}
	if err := f.File.Truncate(size); err != nil {
		return err
	}
	if !f.d.isOffline(f.Name()) {
		f.d.noteTail(f.Name(), false)
	}
	return nil
}

func (f *file) Reserve(at, n int64) error {
	if err := f.d.before(callReserve, f.Name()); err != nil {
		return err
	}
	f.d.noteTail(f.Name(), true)
	return f.File.(vfs.Reserver).Reserve(at, n)
}

// Sync drops the unsynced data if it fails, as Linux does.
func (f *file) Sync() error {
	if err := f.d.before(callSync, f.Name()); err != nil {
		f.File.(memfs.Damager).DropDirty()
		return err
	}
	return f.File.Sync()
}

func (f *file) Close() error {
	f.d.open.Add(-1)
	return f.File.Close()
}

func (d *disk) OpenDirect(name string, mode vfs.DirectMode) (vfs.DirectFile, error) {
	if err := d.before(callOpen, name); err != nil {
		return nil, err
	}
	f, err := d.FS.OpenDirect(name, mode)
	if err != nil {
		return nil, err
	}
	d.open.Add(1)
	d.noteTail(name, true)
	return &directFile{handle: handle{f, d}, stager: f.(memfs.Stager), name: name, mode: mode}, nil
}

// directFile is a file of a disk that is open for direct writes.
type directFile struct {
	handle
	stager memfs.Stager
	name   string
	mode   vfs.DirectMode
}

// WriteAt lets a fault hit after any number of pages, and again before a synchronous write is durable.
func (f *directFile) WriteAt(b []byte, at int64) (_ int, err error) {
	defer f.d.catchMisuse(&err)
	w, err := f.stager.Begin(b, at)
	if err != nil {
		return 0, err
	}
	defer w.End()
	n, err := w.Put(int64(f.d.draw(len(b)/vfs.PageBytes+1) * vfs.PageBytes))
	c := callWrite
	if isSegment(f.name) || n > 0 && n < int64(len(b)) {
		c = callDirect
	}
	if err == nil {
		err = f.d.before(c, f.name)
	}
	if errors.Is(err, errInjected) && isSegment(f.name) && f.d.draw(2) == 0 { // even a reserved write can lack space
		err = fmt.Errorf("%w: %w", err, vfs.ErrNoSpace)
	}
	if err == nil {
		n, err = w.Put(int64(len(b)))
	}
	if err != nil || f.mode == vfs.Volatile {
		return int(n), err
	}
	if err := f.d.before(callSync, f.name); err != nil {
		return 0, err
	}
	return int(n), w.Sync()
}

// Close ends a tail. Its segment must be complete and have no reserved space, unless the log
// directory is offline.
func (f *directFile) Close() error {
	if !f.d.isOffline(f.name) {
		f.d.noteTail(f.name, false)
		if hasReserved(f.stager.File()) {
			f.d.reportMisuse(f.name + " keeps reserved space after its tail is closed")
		}
	}
	return f.handle.Close()
}

// hasReserved reports whether a file of memfs has reserved space.
func hasReserved(f vfs.File) bool {
	size, _ := f.Size() // the file is open
	return f.(memfs.Supervised).Reserved(0, size+2*vfs.PageBytes)
}
