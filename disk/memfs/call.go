package memfs

import "github.com/moldau/moldau/internal/simhook/yield"

// Op is a kind of mutating call.
type Op string

// The calls that the hook sees.
const (
	OpCreate    Op = "create"
	OpWrite     Op = "write" // WriteAt and WriteVecAt
	OpReserve   Op = "reserve"
	OpTruncate  Op = "truncate"
	OpSync      Op = "sync"
	OpRemove    Op = "remove"
	OpRemoveAll Op = "removeall"
	OpRename    Op = "rename"
	OpMkdirAll  Op = "mkdirall"
	OpSyncDir   Op = "syncdir"
	OpLock      Op = "lock"
)

// Call is one call, as the hook sees it.
type Call struct {
	Op      Op
	Name    string // as the caller passed it; for a file, the name it was opened under
	NewName string // of a rename
	Off     int64  // of a write or a reservation
	Len     int64  // bytes of a write or a reservation, new length of a truncation
	// Direct is set for the calls of a vfs.DirectFile, and Synchronous if its mode is vfs.Synchronous.
	// A synchronous write is an OpWrite and then an OpSync with the same range. At the OpSync, its
	// bytes are written but not durable.
	Direct, Synchronous bool
}

// Pages returns the number of pages that a write touches, and 0 for other calls.
func (c Call) Pages() int {
	if c.Op != OpWrite || c.Len == 0 {
		return 0
	}
	return int((c.Off+c.Len-1)/pageBytes - c.Off/pageBytes + 1)
}

// BytesIn returns the number of bytes that a write has in its first pages.
func (c Call) BytesIn(pages int) int64 {
	return min(max(int64(pages)*pageBytes-c.Off%pageBytes, 0), c.Len)
}

// OnCall sets a hook that is called before every mutating call. The hook runs on the caller's
// goroutine with no lock held, so it may take clones. If the hook returns an error, the call fails
// with it and has no effect, except that a failed Sync drops its dirty data (see the package
// comment). A nil hook removes the hook.
func (fsys *FS) OnCall(hook func(Call) error) {
	fsys.mu.Lock()
	defer fsys.mu.Unlock()
	fsys.hook = hook
}

// call runs the hook.
func (fsys *FS) call(c Call) error {
	yield.Point()
	fsys.mu.RLock()
	hook := fsys.hook
	fsys.mu.RUnlock()
	if hook == nil {
		return nil
	}
	return hook(c)
}

// OnSync sets a hook that is called before each successful Sync of a file or synchronous write
// returns, with the data of the writes that it made durable. The hook runs with no lock held and must
// not modify the data. Clones do not inherit it.
func (fsys *FS) OnSync(hook func(name string, writes [][]byte)) {
	fsys.mu.Lock()
	defer fsys.mu.Unlock()
	fsys.synced = hook
}

func writesOf(ops []fileOp) (writes [][]byte) {
	for _, op := range ops {
		if op.data != nil {
			writes = append(writes, op.data)
		}
	}
	return writes
}
