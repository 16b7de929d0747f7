package faultfs

import (
	"fmt"
	"io"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/invariant"
)

// FS wraps a file system to inject faults. Create it with New. All methods may be called
// concurrently.
type FS struct {
	inner vfs.FS
	rules rules
}

// New wraps inner and uses c for delays. Without rules, all calls pass through unchanged.
func New(inner vfs.FS, c clock.Clock) *FS {
	invariant.Check(inner != nil && c != nil, "faultfs without a file system or a clock")
	return &FS{inner: inner, rules: rules{clock: c}}
}

// Add activates a rule and returns a function that removes it. Rules apply in the order in which
// they were added, and the first error wins.
func (fsys *FS) Add(rule Rule) (remove func()) { return fsys.rules.add(rule) }

// fault applies the rules to a call that cannot partially succeed.
func (fsys *FS) fault(op Op, name string) error { return fsys.faulty(call{op: op, name: name}) }

func (fsys *FS) faulty(c call) error {
	if _, err := fsys.rules.apply(c); err != nil {
		return fmt.Errorf("%s %s: %w", c.op, c.name, err)
	}
	return nil
}

// file calls open and wraps the result.
func (fsys *FS) file(op Op, name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	if err := fsys.fault(op, name); err != nil {
		return nil, err
	}
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	return &file{fsys: fsys, inner: f}, nil
}

// Create implements vfs.FS.
func (fsys *FS) Create(name string) (vfs.File, error) {
	return fsys.file(OpCreate, name, fsys.inner.Create)
}

// Open implements vfs.FS.
func (fsys *FS) Open(name string) (vfs.File, error) {
	return fsys.file(OpOpen, name, fsys.inner.Open)
}

// OpenRead implements vfs.FS.
func (fsys *FS) OpenRead(name string) (vfs.File, error) {
	return fsys.file(OpOpen, name, fsys.inner.OpenRead)
}

// Remove implements vfs.FS.
func (fsys *FS) Remove(name string) error {
	if err := fsys.fault(OpRemove, name); err != nil {
		return err
	}
	return fsys.inner.Remove(name)
}

// RemoveAll implements vfs.FS.
func (fsys *FS) RemoveAll(name string) error {
	if err := fsys.fault(OpRemoveAll, name); err != nil {
		return err
	}
	return fsys.inner.RemoveAll(name)
}

// Rename implements vfs.FS.
func (fsys *FS) Rename(oldName, newName string) error {
	if err := fsys.fault(OpRename, oldName); err != nil {
		return err
	}
	return fsys.inner.Rename(oldName, newName)
}

// MkdirAll implements vfs.FS.
func (fsys *FS) MkdirAll(dir string) error {
	if err := fsys.fault(OpMkdirAll, dir); err != nil {
		return err
	}
	return fsys.inner.MkdirAll(dir)
}

// List implements vfs.FS.
func (fsys *FS) List(dir string) ([]vfs.Info, error) {
	if err := fsys.fault(OpList, dir); err != nil {
		return nil, err
	}
	return fsys.inner.List(dir)
}

// Stat implements vfs.FS.
func (fsys *FS) Stat(name string) (vfs.Info, error) {
	if err := fsys.fault(OpStat, name); err != nil {
		return vfs.Info{}, err
	}
	return fsys.inner.Stat(name)
}

// SyncDir implements vfs.FS.
func (fsys *FS) SyncDir(dir string) error {
	if err := fsys.fault(OpSyncDir, dir); err != nil {
		return err
	}
	return fsys.inner.SyncDir(dir) // the caller states the guarantee
}

// Lock implements vfs.FS.
func (fsys *FS) Lock(name string) (io.Closer, error) {
	if err := fsys.fault(OpLock, name); err != nil {
		return nil, err
	}
	return fsys.inner.Lock(name)
}

// Usage implements vfs.FS.
func (fsys *FS) Usage(dir string) (vfs.Usage, error) {
	if err := fsys.fault(OpUsage, dir); err != nil {
		return vfs.Usage{}, err
	}
	return fsys.inner.Usage(dir)
}
