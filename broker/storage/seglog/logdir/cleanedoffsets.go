package logdir

import (
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
)

// Kafka's cleaner-offset-checkpoint records the offset up to which each log is compacted. An offset
// that is too low only makes the cleaner repeat some work. The offset must never be too high, or
// the cleaner would drop the tombstones below it without having removed the records that they
// delete.

// CleanedOffset returns the offset up to which the log is compacted.
func (p *Partition) CleanedOffset() int64 { return p.cleaned.Load() }

// setCleaned records that the log is compacted up to end, unless the log has been truncated in the
// meantime.
func (p *Partition) setCleaned(end, cuts int64) {
	p.d.cleanedLock.Lock()
	defer p.d.cleanedLock.Unlock()
	if p.cuts.Load() == cuts {
		p.cleaned.Store(end)
		p.d.cleanedChanged.Store(true)
	}
}

// lowerCleaned records a truncation: records appended at or above from are not compacted.
func (p *Partition) lowerCleaned(from int64) error {
	p.d.cleanedLock.Lock()
	defer p.d.cleanedLock.Unlock()
	if p.cleaned.Load() <= from {
		return nil
	}
	p.cleaned.Store(from)
	return p.d.removeCleanedOffsets()
}

// removeCleanedOffsets removes the checkpoint, which also works on a full disk. The background lane
// recreates it.
func (d *Dir) removeCleanedOffsets() error {
	d.cleanedChanged.Store(true)
	if err := durable.IgnoreMissing(d.cfg.FS.Remove(d.cfg.Path + "/" + seglog.CleanerFile)); err != nil {
		return err
	}
	// This sync guarantees that no crash restores a checkpoint that covers the offsets written
	// next.
	return d.disk.Insist(func() error { return d.cfg.FS.SyncDir(d.cfg.Path) })
}

// writeCleaned rewrites the cleaner checkpoint if it has changed. Without the checkpoint a log is
// cleaned from its start.
func (b *background) writeCleaned() error {
	d := b.d
	d.cleanedLock.Lock()
	defer d.cleanedLock.Unlock()
	if !d.cleanedChanged.Swap(false) {
		return nil
	}
	var entries []seglog.OffsetEntry
	for _, p := range d.partitions() {
		if end := p.cleaned.Load(); end > 0 && !p.deleted.Load() {
			entries = append(entries, seglog.OffsetEntry{Topic: p.topic, Partition: p.id.Partition, Offset: end})
		}
	}
	for _, r := range d.unadopted() {
		if end := d.cleaned[seglog.PartitionName{Topic: r.Topic, Partition: r.ID.Partition}]; end > 0 && d.partition(r.ID) == nil {
			entries = append(entries, seglog.OffsetEntry{Topic: r.Topic, Partition: r.ID.Partition, Offset: end})
		}
	}
	text := encodeCheckpoint(seglog.CleanerFile, entries)
	err := d.disk.ReplaceFile(d.cfg.Path, seglog.CleanerFile, text,
		durable.PromiseCleanFiles, durable.PromiseCleanFiles)
	if err != nil {
		d.cleanedChanged.Store(true)
	}
	return err
}
