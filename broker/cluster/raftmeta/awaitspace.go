package raftmeta

import (
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
)

// spaceRetry is the pause between two attempts of a change that has found the disk full.
const spaceRetry = 100 * time.Millisecond

// spaceWaiter retries the changes that Raft cannot do without. A file system that copies on write can
// need space for any of them, even for an overwrite or a removal.
type spaceWaiter struct {
	reserve *Reserve // may be nil
	clock   clock.Clock
	stop    <-chan struct{} // nil if changes do not wait
}

// retry makes a change that may be repeated. While the disk is full, it uses the reserve and then waits.
func (w *spaceWaiter) retry(change func() error) error {
	if w.reserve == nil {
		return w.pauseWhileFull(change)
	}
	return w.pauseWhileFull(func() error { return w.reserve.retry(0, false, change) })
}

// pauseWhileFull is retry for a change that already uses the reserve.
func (w *spaceWaiter) pauseWhileFull(change func() error) error {
	err := change()
	for vfs.IsFull(err) && w.stop != nil && w.clock.Sleep(spaceRetry, w.stop) {
		err = change()
	}
	return err
}

// spaceAwaiting is a file system whose removals and directory syncs wait for space.
type spaceAwaiting struct {
	vfs.FS
	space *spaceWaiter
}

// Remove implements vfs.FS.
func (f spaceAwaiting) Remove(name string) error {
	return f.space.retry(func() error { return f.FS.Remove(name) })
}

// SyncDir implements vfs.FS. A failed sync drops no directory entries, so it may be repeated.
func (f spaceAwaiting) SyncDir(dir string) error {
	return f.space.retry(func() error { return f.FS.SyncDir(dir) }) // the caller states the guarantee
}
