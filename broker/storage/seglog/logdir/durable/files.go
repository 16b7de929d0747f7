package durable

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// Files writes the files of a log directory.
type Files struct {
	FS      vfs.FS // waits if the process has run out of descriptors
	Reserve Reserve
	// Insist makes a call that needs a descriptor, and retries it while the process has none.
	Insist func(call func() error) error
	// AwaitSpace makes a change that may be repeated and must not be left out, and retries it while the
	// disk is full.
	AwaitSpace func(change func() error) error
	// Stored is nil if the file system cannot read past its cache.
	Stored vfs.StoredReader
	// Tight is set if the disk has no space to waste: see Overwrite.
	Tight atomic.Bool
	// LeaveOut lets tests skip the syncs of one Promise.
	LeaveOut func(Promise) bool
}

// New returns the Files for the log directory at path. The caller sets the remaining fields.
func New(fsys vfs.FS, path string) *Files {
	d := &Files{FS: fsys, Reserve: Reserve{FS: fsys, name: path + "/" + ReserveFile, have: -1}}
	d.AwaitSpace = d.Reserve.Insist
	return d
}

// SmallFileMax is the maximum size in bytes of a small file that is read.
const SmallFileMax = 64 << 20

// TmpSuffix marks a file that is being written; recovery removes such files.
const TmpSuffix = ".tmp"

// Sync makes f durable for the guarantee that promise names. A failed sync is never simply
// retried (K2). The caller must write the bytes again, discard the file, or take the log directory offline.
func (d *Files) Sync(f vfs.File, promise Promise) error {
	if d.LeaveOut != nil && d.LeaveOut(promise) {
		return nil
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("sync %s (%s): %w", f.Name(), promise, err)
	}
	return nil
}

// SyncDir is like Sync for the entries of a directory.
func (d *Files) SyncDir(dir string, promise Promise) error {
	if d.LeaveOut != nil && d.LeaveOut(promise) {
		return nil
	}
	// Without a descriptor the sync never started, so it may be retried.
	if err := d.Insist(func() error { return d.FS.SyncDir(dir) }); err != nil {
		return fmt.Errorf("sync directory %s (%s): %w", dir, promise, err)
	}
	return nil
}

// Rename renames a file, and waits if that needs space.
func (d *Files) Rename(oldName, newName string) error {
	return d.AwaitSpace(func() error { return d.FS.Rename(oldName, newName) })
}

// TruncateTo is like the function TruncateTo, but waits if that needs space.
func (d *Files) TruncateTo(name string, size int64) error {
	return d.AwaitSpace(func() error { return TruncateTo(d.FS, name, size) })
}

// ReplaceFile atomically and durably replaces the contents of dir/name with data. It syncs the
// contents first and then the name.
func (d *Files) ReplaceFile(dir, name string, data []byte, contents, entry Promise) error {
	if err := d.WriteBeside(dir, name, data, contents); err != nil {
		return err
	}
	return d.SyncDir(dir, entry)
}

// WriteBeside is like ReplaceFile but does not sync the directory. If the disk is full it removes
// the partial file, which would use up the last free space.
func (d *Files) WriteBeside(dir, name string, data []byte, contents Promise) error {
	path := dir + "/" + name
	f, err := d.Reserve.Create(path + TmpSuffix)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(data, 0); err == nil {
		err = d.Sync(f, contents)
	}
	if err = cmp.Or(err, f.Close()); err == nil {
		err = d.Reserve.Rename(path+TmpSuffix, path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, errors.Join(err, IgnoreMissing(d.Reserve.Remove(path+TmpSuffix))))
	}
	return nil
}

// SyncNamed syncs a file by its name.
func (d *Files) SyncNamed(name string, promise Promise) error {
	f, err := d.FS.Open(name)
	if err != nil {
		return err
	}
	return cmp.Or(d.Sync(f, promise), f.Close())
}

// ReplaceEpochs writes the leader epoch file. The caller syncs the directory. If there is no space
// it removes the file instead, because the batches contain the epochs.
func (d *Files) ReplaceEpochs(dir string, entries []seglog.EpochStart) error {
	path := dir + "/" + seglog.LeaderEpochFile
	err := d.writeEpochs(path, entries)
	if errors.Is(err, vfs.ErrNoSpace) {
		return cmp.Or(IgnoreMissing(d.FS.Remove(path+TmpSuffix)), IgnoreMissing(d.FS.Remove(path)))
	}
	return err
}

func (d *Files) writeEpochs(path string, entries []seglog.EpochStart) error {
	f, err := d.FS.Create(path + TmpSuffix)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(seglog.EncodeEpochs(entries), 0); err == nil {
		err = f.Sync() // rebuildable: an incomplete file counts as missing, and the batches contain the epochs
	}
	if err = cmp.Or(err, f.Close()); err != nil {
		return err
	}
	return d.FS.Rename(path+TmpSuffix, path)
}

// FillFolder writes partition.metadata, closes it, and makes it durable.
func (d *Files) FillFolder(dir string, f vfs.File, id kafka.TopicPartition) error {
	_, err := f.WriteAt(seglog.EncodePartitionMetadata(id.Topic), 0)
	return d.finishFolder(dir, f, err)
}

// RefillFolder is FillFolder for a file that has those contents already. It also works on a full disk.
func (d *Files) RefillFolder(dir string, f vfs.File, id kafka.TopicPartition) error {
	return d.finishFolder(dir, f, d.Overwrite(f, [][]byte{seglog.EncodePartitionMetadata(id.Topic)}, 0))
}

// finishFolder closes partition.metadata, and makes it durable unless its write has failed with err.
func (d *Files) finishFolder(dir string, f vfs.File, err error) error {
	if err == nil {
		err = d.Sync(f, PromiseFolderContents) // P1: the log's topic id
	}
	if err = cmp.Or(err, f.Close()); err != nil {
		return err
	}
	return d.SyncDir(dir, PromiseFolderEntries) // P1: the file's directory entry too
}
