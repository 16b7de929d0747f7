package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// identify determines the topic id of the partition directory. If a crash interrupted the
// directory's creation, it removes the directory and reports unfinished. Create had not returned in
// that case, so no record was ever written there. Any other unreadable partition.metadata is
// corruption, which it returns as invalid.
func (p *partition) identify() (unfinished bool, invalid, err error) {
	b, err := vfs.ReadFile(p.Disk.FS, p.Path+"/"+seglog.PartitionMetadataFile, durable.SmallFileMax)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, nil, err
	}
	if invalid = err; invalid == nil {
		p.id.Topic, invalid = seglog.ParsePartitionMetadata(b)
	}
	switch {
	case invalid == nil:
		p.id.Partition = p.Partition
		return false, nil, p.syncMetadata()
	case !p.creationInterrupted(b):
		return false, fmt.Errorf("partition directory %s: %w", p.Path, invalid), nil
	}
	return true, nil, p.Disk.FS.RemoveAll(p.Path)
}

// creationInterrupted reports whether the directory looks like an interrupted creation: b, its
// partition.metadata, is incomplete, and it is unused.
func (p *partition) creationInterrupted(b []byte) bool {
	return p.unused() && len(bytes.TrimRight(b, "\x00")) < len(seglog.EncodePartitionMetadata(kafka.UUID{}))
}

// unused reports whether the directory has only files that its creation writes.
func (p *partition) unused() bool {
	created := 0
	for _, name := range []string{seglog.PartitionMetadataFile, seglog.CopyingFile} {
		if _, found := p.names[name]; found {
			created++
		}
	}
	return len(p.names) == created
}

// syncMetadata makes partition.metadata durable, unless the marks prove that it is: they list a
// partition only after its creation is complete. If the process was killed during the creation or
// its sync failed, the file is readable now but may not survive a power loss. The directory's own
// entry is synced at the end of recovery.
func (p *partition) syncMetadata() error {
	// The marks may describe a former log of the partition, whose deletion is in the journal.
	recreated := p.unused() && len(p.Journal.Items[p.id]) > 0
	if p.Clean || p.Marks[p.id] != nil && !recreated {
		return nil
	}
	f, err := p.Disk.FS.Open(p.Path + "/" + seglog.PartitionMetadataFile)
	if err != nil {
		return err
	}
	return p.Disk.RefillFolder(p.Path, f, p.id)
}
