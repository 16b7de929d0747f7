package logdir

import (
	"strings"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
)

// clearLostDir empties the directory of a Lost partition so that a new log can start there. It
// renames the segments to moldau.damaged-* for operators to inspect. It removes partition.metadata
// first, so that the partition is still Lost after a crash. The directory is synced later, with its
// new partition.metadata.
func (d *Dir) clearLostDir(p *Partition) error {
	dir := p.path()
	list, err := d.cfg.FS.List(dir)
	if err != nil || len(list) == 0 {
		return err
	}
	if err := durable.IgnoreMissing(d.cfg.FS.Remove(dir + "/" + seglog.PartitionMetadataFile)); err != nil {
		return err
	}
	taken := make(map[string]bool, len(list))
	for _, info := range list {
		taken[info.Name] = true
	}
	bytes, saved := int64(0), ""
	for _, info := range list {
		base, suffix, ok := seglog.ParseFileName(info.Name)
		switch {
		case strings.HasPrefix(info.Name, durable.DamagedPrefix) || info.Name == seglog.PartitionMetadataFile:
		case ok && suffix == seglog.LogSuffix && info.Size > 0:
			saved = durable.FreeName(taken, durable.DamagedName(base, 0))
			if err := d.cfg.FS.Rename(dir+"/"+info.Name, dir+"/"+saved); err != nil {
				return err
			}
			bytes += info.Size
		default:
			if err := d.cfg.FS.Remove(dir + "/" + info.Name); err != nil {
				return err
			}
		}
	}
	d.cfg.Events.Emit(recovery.LogCut{
		Dir: d.cfg.Path, Topic: p.topic, Partition: p.id.Partition, Bytes: bytes, Kept: saved,
		Reason: "the partition directory could not be identified as this topic's log",
	})
	return nil
}
