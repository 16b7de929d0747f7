package memfs

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/base/invariant"
)

// opRead is the kind of a read, which the hook does not see.
const opRead Op = "read"

// access is a call in progress that may conflict with a direct write.
type access struct {
	node *node
	call Call
	data []byte // a copy of the bytes of a write
}

func (a *access) String() string {
	c, kind := a.call, string(a.call.Op)
	if c.Direct {
		kind = "direct " + kind
	}
	if c.Len == 0 {
		return kind + " of " + c.Name
	}
	return fmt.Sprintf("%s of %d bytes at %d of %s", kind, c.Len, c.Off, c.Name)
}

// excludes reports whether a is a direct write during which b is forbidden.
func (a *access) excludes(b *access) bool {
	if !a.call.Direct || a.node != b.node {
		return false
	}
	return b.call.Op != opRead || max(a.call.Off, b.call.Off) < min(a.call.Off+a.call.Len, b.call.Off+b.call.Len)
}

// Supervise is for a wrapper that runs one process on fsys and declares its reads through
// Supervised. Other reads are then not checked, and misuse is ignored once alive returns false.
// Clones do not inherit it.
func (fsys *FS) Supervise(alive func() bool) {
	fsys.mu.Lock()
	defer fsys.mu.Unlock()
	fsys.alive = alive
}

// Supervised is implemented by the files of an FS, for wrappers whose calls take time. A call that
// the wrapper declares conflicts with direct writes until end is called.
type Supervised interface {
	// Reading declares a read of n bytes at off.
	Reading(off, n int64) (end func())
	// Changing declares an OpWrite or an OpTruncate.
	Changing(op Op) (end func())
	// Reserved reports whether any of the n bytes at off is in a reserved page without data.
	Reserved(off, n int64) bool
}

// Reading implements Supervised.
func (f *file) Reading(off, n int64) (end func()) {
	return f.fsys.begin(&access{node: f.node, call: Call{Op: opRead, Name: f.name, Off: off, Len: n}})
}

// Changing implements Supervised.
func (f *file) Changing(op Op) (end func()) {
	return f.fsys.begin(&access{node: f.node, call: Call{Op: op, Name: f.name}})
}

// begin checks a call and the buffers that it writes, and records it until end is called.
func (fsys *FS) begin(a *access, bufs ...[]byte) (end func()) {
	fsys.mu.Lock()
	defer fsys.mu.Unlock()
	fsys.checkConflicts(a)
	if slices.ContainsFunc(bufs, fsys.isFreed) {
		fsys.misuse("%v from freed memory", a)
	}
	fsys.accesses = append(fsys.accesses, a)
	return func() {
		fsys.mu.Lock()
		defer fsys.mu.Unlock()
		fsys.accesses = slices.DeleteFunc(fsys.accesses, func(b *access) bool { return b == a })
	}
}

// checkConflicts checks a against the calls in progress. The caller holds mu.
func (fsys *FS) checkConflicts(a *access) {
	for _, b := range fsys.accesses {
		if a.excludes(b) || b.excludes(a) {
			fsys.misuse("%s during a %s", a.String(), b.String())
		}
	}
}

// misuse violates an invariant, unless the process has crashed. The caller holds mu.
func (fsys *FS) misuse(format string, args ...any) {
	invariant.Check(fsys.alive != nil && !fsys.alive(), format, args...)
}
