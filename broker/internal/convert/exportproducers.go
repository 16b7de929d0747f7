package convert

import (
	"fmt"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// supersedeSnapshots keeps Kafka from loading producers that the node has dropped. A clean shutdown
// writes no snapshot for a log without producers, so Kafka would load the snapshot of the last roll.
// In a promoted mirror topic, that snapshot has the source's producers. Kafka would then discard the
// batches of new producers with the same IDs as duplicates.
func (ex *exporter) supersedeSnapshots() error {
	all, err := ex.replicas()
	if err != nil {
		return err
	}
	return durable.Parallel(len(all), max(ex.Lanes, 1), func(i int) error {
		if err := all[i].supersedeSnapshot(ex.FS); err != nil {
			return fmt.Errorf("cannot write the producer snapshot of %s: %w", all[i].path(), err)
		}
		return nil
	})
}

// supersedeSnapshot writes an empty snapshot at the end of the log if the newest snapshot is older
// and has producers.
func (r *replica) supersedeSnapshot(fsys vfs.FS) error {
	infos, err := fsys.List(r.path())
	if err != nil {
		return err
	}
	empty := seglog.EncodeSnapshot(nil)
	active, newest, hasProducers := int64(-1), int64(-1), false
	for _, info := range infos {
		switch offset, suffix, ok := seglog.ParseFileName(info.Name); {
		case ok && suffix == seglog.LogSuffix:
			active = max(active, offset)
		case ok && suffix == seglog.SnapshotSuffix && offset > newest:
			newest, hasProducers = offset, info.Size > int64(len(empty))
		}
	}
	if !hasProducers || newest > active {
		return nil
	}
	end := active
	err = eachBatch(fsys, r.path()+"/"+seglog.FileName(active, seglog.LogSuffix), func(_ int64, h *batch.Header, _ []byte) error {
		end = h.BaseOffset + int64(h.LastOffsetDelta) + 1
		return nil
	})
	if err != nil || end == newest {
		return err
	}
	// The syncs guarantee that the snapshot is durable before the export commits.
	return vfs.ReplaceFile(fsys, r.path(), seglog.FileName(end, seglog.SnapshotSuffix), empty)
}
