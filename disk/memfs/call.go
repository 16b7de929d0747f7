package memfs

import "github.com/moldau/moldau/internal/simhook/yield"

// Op is a kind of mutating call.
type Op string

// The calls that the hook sees.
const (
	OpCreate    Op = "create"
	OpWrite     Op = "write" // WriteAt and WriteVecAt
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
	Off     int64  // of a write
	Len     int64  // bytes of a write, new length of a truncation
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

// OnSync sets a hook that is called before each successful Sync of a file returns, with the data of
// the writes that the Sync made durable. The hook runs with no lock held and must not modify the
// data. Clones do not inherit it.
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
