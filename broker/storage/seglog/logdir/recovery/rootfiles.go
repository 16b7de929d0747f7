package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"math"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// Read fills the Root from the files at the root of the log directory, which are given in list: the
// clean shutdown file, the marks, the journal and Kafka's checkpoints. It modifies no files. lanes
// is the number of journal blocks that it reads concurrently.
func (r *Root) Read(list []vfs.Info, lanes int) error {
	b, ok, err := r.readFile(seglog.CleanShutdownFile)
	if err != nil {
		return err
	}
	r.BrokerEpoch = -1
	if ok {
		if epoch, err := seglog.ParseCleanShutdown(b); err == nil {
			r.Clean, r.BrokerEpoch = true, epoch
		}
	}
	corrupt, err := r.readMarks()
	if err != nil {
		return err
	}
	names := make([]string, len(list))
	for i := range list {
		names[i] = list[i].Name
	}
	if r.Journal, err = journal.Read(r.Disk.FS, r.Dir, names, r.Head, lanes); err != nil {
		return err
	}
	if corrupt { // every S is unknown, so every replica is doubtful
		r.NoMarks, r.Journal.All = true, true
	}
	r.StartsUnknown = corrupt || r.NoMarks && r.Clean
	r.HighWatermarks = r.ReadOffsets(seglog.HighWatermarkFile)
	r.Starts = r.ReadOffsets(seglog.LogStartFile)
	r.Points = r.ReadOffsets(seglog.RecoveryPointFile)
	r.Cleaned = r.ReadOffsets(seglog.CleanerFile)
	return nil
}

// readMarks reads moldau.marks. The file is replaced atomically, so only corruption makes it
// unreadable.
func (r *Root) readMarks() (corrupt bool, err error) {
	b, ok, err := r.readFile(journal.MarksFile)
	if r.NoMarks = !ok; !ok {
		return false, err
	}
	if r.Head, r.Marks, err = journal.DecodeMarks(b); errors.Is(err, journal.ErrMarksVersion) {
		return false, err
	}
	r.OldAborts = err == nil && journal.CutsLeaveAborts(b)
	return err != nil, nil
}

// readFile reads a file at the root. ok is false if the file does not exist. The size is unlimited,
// because all of moldau.marks was in memory when it was written.
func (r *Root) readFile(file string) (b []byte, ok bool, err error) {
	b, err = vfs.ReadFile(r.Disk.FS, r.Dir+"/"+file, math.MaxInt)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read %s: %w", file, err)
	}
	return b, true, nil
}

// ReadOffsets reads one of Kafka's checkpoints. Checkpoints are hints, so an unreadable checkpoint
// counts as empty.
func (r *Root) ReadOffsets(file string) map[seglog.PartitionName]int64 {
	b, ok, err := r.readFile(file)
	if !ok || err != nil {
		return nil
	}
	entries, err := seglog.ParseOffsets(b)
	if err != nil {
		return nil
	}
	m := make(map[seglog.PartitionName]int64, len(entries))
	for _, e := range entries {
		m[seglog.PartitionName{Topic: e.Topic, Partition: e.Partition}] = e.Offset
	}
	return m
}
