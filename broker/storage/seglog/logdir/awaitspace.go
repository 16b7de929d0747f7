package logdir

import (
	"time"

	"github.com/moldau/moldau/disk/vfs"
)

// A file system that copies on write can need space for any change, even for one that frees space. A change
// that can be neither rejected nor left out uses the reserve, and then waits.

// spaceRetry is the pause between two attempts of a change that has found the disk full.
const spaceRetry = 100 * time.Millisecond

// retryWhileFull makes a change that may be repeated, and retries it until the disk has space. It
// gives up while the log directory is opened or closed, or if it is offline. change must not use the reserve.
func (d *Dir) retryWhileFull(change func() error) error {
	return d.pauseWhileFull(func() error { return d.disk.Reserve.Insist(change) })
}

// pauseWhileFull is retryWhileFull without the reserve.
func (d *Dir) pauseWhileFull(change func() error) error {
	err := change()
	if vfs.IsFull(err) {
		d.cfg.Events.Emit(awaitsSpace{Dir: d.cfg.Path, Err: err})
	}
	for vfs.IsFull(err) && !d.failed() && d.pause(spaceRetry) {
		d.space.noteFailure(d.cfg.Clock.Mono())
		err = change()
	}
	return err
}

// spaceAwaiting is a file system whose removals and directory syncs wait for space.
type spaceAwaiting struct {
	vfs.FS
	d *Dir
}

// Remove implements vfs.FS.
func (f spaceAwaiting) Remove(name string) error {
	return f.d.retryWhileFull(func() error { return f.FS.Remove(name) })
}

// RemoveAll implements vfs.FS.
func (f spaceAwaiting) RemoveAll(name string) error {
	return f.d.retryWhileFull(func() error { return f.FS.RemoveAll(name) })
}

// SyncDir implements vfs.FS. Unlike the pages of a file, directory entries are not dropped after a failed
// sync. A file system that cannot keep them becomes read-only, so the next attempt fails with another error.
func (f spaceAwaiting) SyncDir(dir string) error {
	return f.d.retryWhileFull(func() error { return f.FS.SyncDir(dir) }) // the caller states the guarantee
}
