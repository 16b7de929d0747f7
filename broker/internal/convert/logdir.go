package convert

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/disk/vfs"
)

// logDir is the plan for one of Kafka's log directories.
type logDir struct {
	path  string
	clean bool // Kafka shut down cleanly
	logs  []*partitionLog
	// obsolete lists the entries to remove.
	obsolete []string
}

// surveyDir reads all logs of a directory and reports their problems. It changes nothing.
func (im *importer) surveyDir(path string) (*logDir, error) {
	infos, err := im.FS.List(path)
	if err != nil {
		return nil, err
	}
	d := &logDir{path: path, clean: slices.ContainsFunc(infos, func(i vfs.Info) bool { return i.Name == seglog.CleanShutdownFile })}
	switch {
	case d.clean, im.running:
	case im.Settings.Mixed:
		im.report.warn("Kafka did not shut down cleanly in %s: its replicas must catch up before they can lead", path)
	default:
		im.report.warn("Kafka did not shut down cleanly in %s: each of its partitions gets a leader when all in-sync replicas have started", path)
	}
	starts, points, cleaned := im.offsets(path, seglog.LogStartFile), im.offsets(path, seglog.RecoveryPointFile), im.offsets(path, seglog.CleanerFile)
	for _, info := range infos {
		topic, index, isLog := seglog.ParseFolderName(info.Name)
		name := seglog.PartitionName{Topic: topic, Partition: index}
		switch {
		case isMoldauState(info.Name), info.Dir && (strings.HasSuffix(info.Name, seglog.DeletedFolderSuffix) || info.Name == "remote-log-index-cache"):
			d.obsolete = append(d.obsolete, info.Name)
		case !info.Dir || info.Name == raftmeta.Folder:
		case strings.HasSuffix(info.Name, "-future"):
			im.report.reject("%s/%s is a replica that is moving between log directories: let Kafka complete the move, or cancel it", path, info.Name)
		case isLog:
			d.logs = append(d.logs, &partitionLog{
				PartitionName: name, fs: im.FS, path: path + "/" + info.Name, clean: d.clean,
				start: starts[name], synced: points[name], cleaned: cleaned[name],
				compacted: config.ResolveTopic(layersOf(im.image, im.Settings, topic)).Compact,
			})
		default:
			im.report.warn("%s/%s is not a partition directory, and Moldau ignores it", path, info.Name)
		}
	}
	err = durable.Parallel(len(d.logs), max(im.Lanes, 1), func(i int) error {
		if err := d.logs[i].survey(); !im.running || !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
	for _, l := range d.logs {
		im.reportLog(l)
	}
	return d, err
}

func (im *importer) reportLog(l *partitionLog) {
	if l.problem != "" {
		im.report.reject("%s", l.problem)
	}
	if l.torn != "" && !im.running {
		im.report.warn("%s ends at offset %d, because the rest was not completely written: %s", l.path, l.end, l.torn)
	}
	if !l.unfinished {
		im.report.Replicas++
	}
	for _, s := range l.segments {
		im.report.Bytes += s.size
		im.report.Gaps += len(s.gaps)
	}
}

// offsets reads one of Kafka's checkpoints. A missing file is empty.
func (c *conversion) offsets(dir, name string) map[seglog.PartitionName]int64 {
	text, err := vfs.ReadFile(c.FS, dir+"/"+name, fileBytesMax)
	var entries []seglog.OffsetEntry
	if err == nil && len(text) > 0 {
		entries, err = seglog.ParseOffsets(text)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.report.reject("cannot read %s/%s: %v: start the node and stop it cleanly, which rewrites the file", dir, name, err)
	}
	offsets := map[seglog.PartitionName]int64{}
	for _, e := range entries {
		offsets[seglog.PartitionName{Topic: e.Topic, Partition: e.Partition}] = e.Offset
	}
	return offsets
}

// isMoldauState reports whether an entry of a log directory describes the logs as Moldau left them.
// Such an entry is wrong after Kafka has used the directory.
func isMoldauState(name string) bool {
	name = strings.TrimSuffix(name, tmpSuffix)
	isMark := name == identity.MixedName || name == identity.SwitchedName
	return strings.HasPrefix(name, journalPrefix) || witness.Is(name) || isMark ||
		slices.Contains([]string{"moldau.history", "moldau.marks", "moldau.recovery", "moldau.reserve", "moldau.restore", "moldau.restoring", obsoleteDir}, name)
}

// journalPrefix starts the names of Moldau's journal files.
const journalPrefix = "moldau.journal-"

// convertDir converts the logs, and then records their ends and starts in Kafka's checkpoints, from
// which Moldau's recovery starts.
func (im *importer) convertDir(d *logDir) error {
	if err := durable.Parallel(len(d.logs), max(im.Lanes, 1), func(i int) error { return d.logs[i].convert() }); err != nil {
		return err
	}
	var starts, points []seglog.OffsetEntry
	for _, l := range d.logs {
		if l.unfinished {
			continue
		}
		start, point := l.start, l.end
		if len(l.segments) > 0 {
			start = max(start, l.segments[0].base)
		}
		if d.clean { // a log that ends below Kafka's recovery point is damaged
			point = max(point, l.synced)
		}
		starts = append(starts, seglog.OffsetEntry{Topic: l.Topic, Partition: l.Partition, Offset: start})
		points = append(points, seglog.OffsetEntry{Topic: l.Topic, Partition: l.Partition, Offset: point})
	}
	if err := removeAll(im.FS, d.path, d.obsolete...); err != nil {
		return err
	}
	// The file sync guarantees that a power loss leaves the checkpoint readable. The new entry is
	// rebuildable: a second run writes it again, and convert syncs the directory before the commit.
	if err := vfs.ReplaceFile(im.FS, d.path, seglog.LogStartFile, seglog.EncodeOffsets(starts)); err != nil {
		return err
	}
	// As above, the contents must be durable, and the new entry is rebuildable.
	return vfs.ReplaceFile(im.FS, d.path, seglog.RecoveryPointFile, seglog.EncodeOffsets(points))
}
