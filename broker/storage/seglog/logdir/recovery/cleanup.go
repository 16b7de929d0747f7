package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/disk/vfs"
)

// beginUnclean durably removes the clean shutdown file before anything else changes.
func (r *run) beginUnclean() error {
	err := r.Disk.FS.Remove(r.Dir + "/" + seglog.CleanShutdownFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	// Section 5: a crash from here on is an unclean shutdown.
	return r.Disk.SyncDir(r.Dir, durable.PromiseUnclean)
}

// partitionDirs selects the partition directories among the entries of the root.
func (r *run) partitionDirs(list []vfs.Info) (folders []Folder) {
	for _, info := range list {
		topic, partition, ok := seglog.ParseFolderName(info.Name)
		if info.Dir && ok && topic != kafka.MetadataTopicName && !isDeleted(info) {
			folders = append(folders, Folder{PartitionName: seglog.PartitionName{Topic: topic, Partition: partition}, Path: r.Dir + "/" + info.Name})
		}
	}
	return folders
}

// isDeleted reports whether an entry of the root is a directory that is scheduled for removal.
func isDeleted(info vfs.Info) bool {
	return info.Dir && strings.HasSuffix(info.Name, seglog.DeletedFolderSuffix)
}

// removeLeftovers removes partially written files. It leaves the directories of deleted partitions
// to the worker, because removing them can be slow. It syncs the root first, because the process
// that renamed such a directory may have been killed before the new name was durable. A power loss
// would then restore the old name, and the files removed in the meantime would look like
// corruption.
func (r *run) removeLeftovers(list []vfs.Info) error {
	if slices.ContainsFunc(list, isDeleted) {
		// This sync guarantees that a directory that reappears is complete, and is deleted again.
		if err := r.Disk.FS.SyncDir(r.Dir); err != nil {
			return fmt.Errorf("sync directory %s: %w", r.Dir, err)
		}
	}
	for _, info := range list {
		path := r.Dir + "/" + info.Name
		switch {
		case isDeleted(info) && !r.cfg.Worker.Spacious(): // recovery itself needs the space
			if err := r.Disk.FS.RemoveAll(path); err != nil {
				return err
			}
		case isDeleted(info):
			r.out.Deleted = append(r.out.Deleted, path)
		case !info.Dir && strings.HasSuffix(info.Name, durable.TmpSuffix) && info.Name != repairingFile && !witness.Is(info.Name):
			if err := r.Disk.FS.Remove(path); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeBlank removes the empty blocks of the journal if the disk is nearly full. Recovery has to write
// some small files before it can remove the other blocks.
func (r *run) removeBlank() error {
	if r.cfg.Worker.Spacious() {
		return nil
	}
	r.Disk.Tight.Store(true)
	if err := witness.RemoveBlocks(r.Disk, r.Journal.Blank...); err != nil {
		return err
	}
	r.Journal.Files = slices.DeleteFunc(r.Journal.Files, func(file string) bool { return slices.Contains(r.Journal.Blank, file) })
	return nil
}
