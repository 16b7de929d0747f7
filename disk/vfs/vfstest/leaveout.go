package vfstest

import (
	"errors"
	"runtime"
	"strings"
	"sync/atomic"

	"github.com/moldau/moldau/disk/vfs"
)

// Place identifies a call site that makes something durable. It consists of the package and
// function, such as raftmeta.(*LogStore).unlink, a space, and the call: Sync, SyncDir, or one of
// the two syncs of vfs.ReplaceFile, ReplaceFile.Sync and ReplaceFile.SyncDir. The call of a
// synchronous direct write is WriteAt. The policy tests require a Place in a test for every sync that
// is not rebuildable.
type Place string

// LeaveOut wraps a file system and skips the syncs of one call site, which return immediately and
// make nothing durable. A power loss test must then fail. Otherwise either no guarantee depends on
// the sync or the test cannot detect its absence.
type LeaveOut struct {
	vfs.FS
	place Place
	left  *atomic.Int64
}

// NewLeaveOut returns a file system that skips the syncs of place. left counts them and may be nil.
func NewLeaveOut(fsys vfs.FS, place Place, left *atomic.Int64) LeaveOut {
	if left == nil {
		left = new(atomic.Int64)
	}
	return LeaveOut{FS: fsys, place: place, left: left}
}

// SyncDir implements vfs.FS.
func (l LeaveOut) SyncDir(dir string) error {
	if l.leaves("SyncDir") {
		return nil
	}
	return l.FS.SyncDir(dir)
}

// Create implements vfs.FS.
func (l LeaveOut) Create(name string) (vfs.File, error) { return l.file(l.FS.Create(name)) }

// Open implements vfs.FS.
func (l LeaveOut) Open(name string) (vfs.File, error) { return l.file(l.FS.Open(name)) }

func (l LeaveOut) file(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return leaveOutFile{f, l}, nil
}

type leaveOutFile struct {
	vfs.File
	fs LeaveOut
}

// Sync implements vfs.File.
func (f leaveOutFile) Sync() error {
	if f.fs.leaves("Sync") {
		return nil
	}
	return f.File.Sync()
}

// Reserve implements vfs.Reserver.
func (f leaveOutFile) Reserve(off, n int64) error { return f.File.(vfs.Reserver).Reserve(off, n) }

// CheckDirect implements vfs.DirectFS. The other direct calls require that it succeeds.
func (l LeaveOut) CheckDirect(dir string) error {
	if inner, ok := l.FS.(vfs.DirectFS); ok {
		return inner.CheckDirect(dir)
	}
	return errors.ErrUnsupported
}

// Allocate implements vfs.DirectFS.
func (l LeaveOut) Allocate(n int) (memory []byte, free func(), err error) {
	return l.FS.(vfs.DirectFS).Allocate(n)
}

// OpenDirect implements vfs.DirectFS.
func (l LeaveOut) OpenDirect(name string, mode vfs.DirectMode) (vfs.DirectFile, error) {
	inner := l.FS.(vfs.DirectFS)
	volatile, err := inner.OpenDirect(name, vfs.Volatile)
	if err != nil || mode == vfs.Volatile {
		return volatile, err
	}
	synchronous, err := inner.OpenDirect(name, mode)
	if err != nil {
		return nil, errors.Join(err, volatile.Close())
	}
	return leaveOutDirect{synchronous, volatile, l}, nil
}

// leaveOutDirect is a synchronous file whose writes are volatile at the call site to skip.
type leaveOutDirect struct {
	synchronous, volatile vfs.DirectFile
	fs                    LeaveOut
}

// WriteAt implements io.WriterAt.
func (f leaveOutDirect) WriteAt(p []byte, off int64) (int, error) {
	if f.fs.leaves("WriteAt") {
		return f.volatile.WriteAt(p, off)
	}
	return f.synchronous.WriteAt(p, off)
}

// Close implements io.Closer.
func (f leaveOutDirect) Close() error { return errors.Join(f.synchronous.Close(), f.volatile.Close()) }

// callersMax is the number of stack frames searched for the call site.
const callersMax = 12

// leaves reports whether the caller's caller is the call site to skip.
func (l LeaveOut) leaves(call string) bool {
	pcs := make([]uintptr, callersMax)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs)])
	f, more := frames.Next()
	if strings.Contains(f.Function, "."+call+".func") { // a wrapper retries the call for its own caller
		for more && !strings.HasSuffix(f.Function, "."+call) {
			f, more = frames.Next()
		}
		f, more = frames.Next()
	}
	if more && strings.HasSuffix(f.Function, "/vfs.ReplaceFile") {
		f, _ = frames.Next()
		call = "ReplaceFile." + call
	}
	if Place(functionOf(f.Function)+" "+call) != l.place {
		return false
	}
	l.left.Add(1)
	return true
}

// functionOf strips the package path and closure suffixes from a symbol such as
// a/b/raftmeta.(*LogStore).unlink.func1.
func functionOf(symbol string) string {
	name := symbol[strings.LastIndexByte(symbol, '/')+1:]
	if at := strings.Index(name, ".func"); at >= 0 {
		name = name[:at]
	}
	return name
}
