package logdir

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// Spec describes a partition to create.
type Spec struct {
	Topic string
	ID    kafka.TopicPartition
	Options
	// Copying creates seglog.CopyingFile, which stays until the standing is set to Intact.
	Copying bool
}

// Create creates empty partitions, whose logs start at offset 0 with EmptyState, and returns once
// their directories are durable. It blocks on disk I/O, so a shard's loop must not call it. All
// specs of one call share one sync of the log directory.
//
// Creating a Lost partition means that the caller accepts the loss. An existing directory with its
// name is reused, and the segments in it are renamed to moldau.damaged-*.
//
// After an error none of the partitions exists for the caller. After ErrExists no directory has
// been created either.
func (d *Dir) Create(specs []Spec) ([]*Partition, error) {
	leave, err := d.enter()
	if err != nil {
		return nil, err
	}
	defer leave()
	if err := d.Err(); err != nil {
		return nil, err
	}
	if err := d.checkPresent(); err != nil {
		d.fail(err)
		return nil, err
	}
	parts := make([]*Partition, len(specs))
	now := d.cfg.Clock.Wall()
	for i := range specs {
		st := EmptyState(now)
		parts[i] = d.newPartition(specs[i].Topic, specs[i].ID, specs[i].Options, &st)
	}
	if err := d.register(parts); err != nil {
		return nil, err
	}
	err = d.retireLostEntries()
	if err == nil {
		err = d.dropStaleCheckpoints(specs)
	}
	if err == nil {
		err = durable.Parallel(len(parts), d.cfg.SyncLanes, func(i int) error { return d.checkNoPartitionDir(parts[i]) })
	}
	if err == nil {
		err = d.createPartitionDirs(parts, specs)
	}
	if err == nil {
		// P1: without its directory entry, nothing written to the partition directory would be
		// found.
		err = d.disk.SyncDir(d.cfg.Path, durable.PromiseFolderName)
	}
	if err == nil {
		err = d.recordRecreated(specs)
	}
	if err != nil {
		d.unregister(parts)
		if errors.Is(err, vfs.ErrNoSpace) {
			d.space.noteFailure(d.cfg.Clock.Mono())
		}
		if !errors.Is(err, ErrExists) && !errors.Is(err, ErrClosed) && durable.IgnoreGoneOrFull(err) != nil {
			d.fail(err)
		}
		return nil, err
	}
	return parts, nil
}

// checkPresent checks that the log directory is still the one that was opened. If it was removed or
// its file system was unmounted, it must not be recreated, because data written to the files that
// are still open could never be found.
func (d *Dir) checkPresent() error {
	_, err := d.cfg.FS.Stat(d.cfg.Path + "/" + lockFile)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s %w: %s is missing", d.cfg.Path, ErrRemoved, lockFile)
	}
	return err
}

// register adds the partitions to the log directory. If any of them is already known, it adds none.
func (d *Dir) register(parts []*Partition) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, p := range parts {
		_, found := d.byID[p.id]
		if d.parts[p.id] != nil || found {
			for _, q := range parts[:i] {
				delete(d.parts, q.id)
			}
			return fmt.Errorf("create %s-%d: %w", p.topic, p.id.Partition, ErrExists)
		}
		d.parts[p.id] = p
	}
	return nil
}

func (d *Dir) unregister(parts []*Partition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range parts {
		delete(d.parts, p.id)
	}
}

// checkNoPartitionDir fails if a partition's directory exists, unless the partition is Lost.
func (d *Dir) checkNoPartitionDir(p *Partition) error {
	switch _, err := d.cfg.FS.Stat(p.path()); {
	case err == nil && d.Lost(p.topic, p.id):
	case err == nil:
		return fmt.Errorf("create %s: %w", p.path(), ErrExists)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return nil
}

// createPartitionDirs creates the partitions' directories. If the disk is full it removes them
// again, so that the next attempt can succeed.
func (d *Dir) createPartitionDirs(parts []*Partition, specs []Spec) error {
	err := durable.Parallel(len(parts), d.cfg.SyncLanes, func(i int) error { return d.createPartitionDir(parts[i], specs[i].Copying) })
	if errors.Is(err, vfs.ErrNoSpace) {
		for _, p := range parts {
			if !d.Lost(p.topic, p.id) { // a lost partition's directory may hold damaged records
				err = errors.Join(err, d.cfg.FS.RemoveAll(p.path()))
			}
		}
	}
	return err
}

// createPartitionDir creates a partition's directory and its partition.metadata.
func (d *Dir) createPartitionDir(p *Partition, copying bool) error {
	if err := d.cfg.FS.MkdirAll(p.path()); err != nil {
		return err
	}
	if d.Lost(p.topic, p.id) {
		if err := d.clearLostDir(p); err != nil {
			return fmt.Errorf("save the contents of %s: %w", p.path(), err)
		}
	}
	if copying { // FillFolder syncs the entry
		err := durable.AppendTo(d.cfg.FS, p.path()+"/"+seglog.CopyingFile, nil, 0, true)
		if err != nil {
			return err
		}
	}
	f, err := d.cfg.FS.Create(p.path() + "/" + seglog.PartitionMetadataFile)
	if err != nil {
		return err
	}
	d.counters.partitionDirs.Add(1)
	return d.disk.FillFolder(p.path(), f, p.id)
}
