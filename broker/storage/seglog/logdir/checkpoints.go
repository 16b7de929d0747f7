package logdir

import (
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// Kafka's checkpoint files for high watermarks and log start offsets identify topics by name, not
// by id. A deleted log's entries must therefore be removed before a new topic with that name gets a
// log. Otherwise, after a crash, the new log would inherit the old high watermark, or inherit the
// old log start offset and lose all records below it.

// encodeCheckpoint encodes the first entry of each partition, because a repeated entry makes the whole file
// invalid. CutUngranted opens a log before it is adopted, so a log can be both open and not adopted.
func encodeCheckpoint(file string, entries []seglog.OffsetEntry) []byte {
	seen := make(map[seglog.PartitionName]bool, len(entries))
	entries = slices.DeleteFunc(entries, func(e seglog.OffsetEntry) (repeated bool) {
		name := seglog.PartitionName{Topic: e.Topic, Partition: e.Partition}
		repeated, seen[name] = seen[name], true
		return repeated
	})
	// No other file confirms these offsets. One that is too high exposes uncommitted records, or expires tombstones.
	if file == seglog.HighWatermarkFile || file == seglog.CleanerFile {
		entries = seglog.WithChecksum(entries)
	}
	return seglog.EncodeOffsets(entries)
}

// writeWatermarks rewrites the high watermark checkpoint. Recovery uses this file to find the
// entries of deleted logs, so those entries are first removed from the other checkpoints.
func (b *background) writeWatermarks() error {
	d := b.d
	d.mu.Lock()
	former := maps.Clone(d.formerHW)
	d.mu.Unlock()
	if len(former) > 0 {
		d.startsChanged.Store(true)
		d.cleanedChanged.Store(true)
		if err := b.writeCleaned(); err != nil {
			return err
		}
	}
	if err := b.writeStarts(); err != nil {
		return err
	}
	d.hwChanged.Store(false)
	if err := b.writeOffsets(seglog.HighWatermarkFile, func(p *Partition) int64 { return p.hw.Load() }); err != nil {
		d.hwChanged.Store(true)
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for n := range former {
		delete(d.formerHW, n)
	}
	return nil
}

// writeStarts rewrites the log start offset checkpoint if it has changed.
func (b *background) writeStarts() error {
	if !b.d.startsChanged.Swap(false) {
		return nil
	}
	err := b.writeOffsets(seglog.LogStartFile, func(p *Partition) int64 { return p.start.Load() })
	if err != nil {
		b.d.startsChanged.Store(true)
	}
	return err
}

// noteStaleCheckpoints records that these logs are deleted but may still have checkpoint entries.
func (d *Dir) noteStaleCheckpoints(gone []*Partition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range gone {
		d.formerHW[seglog.PartitionName{Topic: p.topic, Partition: p.id.Partition}] = true
	}
	d.hwChanged.Store(true)
}

// dropStaleCheckpoints rewrites the checkpoints without the entries of earlier logs with these
// names. A new log must not count as committed or compacted up to an earlier log's offsets.
func (d *Dir) dropStaleCheckpoints(specs []Spec) error {
	d.mu.Lock()
	had, hadAtOpen := false, false
	for i := range specs {
		name := seglog.PartitionName{Topic: specs[i].Topic, Partition: specs[i].ID.Partition}
		had, hadAtOpen = had || d.formerHW[name], hadAtOpen || d.cleaned[name] > 0
	}
	d.mu.Unlock()
	if !had && !hadAtOpen {
		return nil
	}
	return d.background.call(func() error {
		d.cleanedChanged.Store(true)
		if err := d.background.writeCleaned(); err != nil || !had {
			return err
		}
		return d.background.writeWatermarks()
	})
}
