package recovery

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/witness"
)

// run is one recovery of a log directory.
type run struct {
	*Root
	cfg Config
	out Result

	blocks   int    // of the new journal
	sequence uint64 // of the last commit, in the old journal or in the new one

	witnessesOfLost []string // the witnesses of the journal's lost blocks
}

// Run recovers a log directory that the caller has locked. It is called once, before anything else touches
// the directory. After a crash in the middle of it, the next Run starts over.
func Run(cfg Config) (*Result, error) {
	began := cfg.Clock.Mono()
	list, err := cfg.Disk.FS.List(cfg.Dir)
	if err != nil {
		return nil, err
	}
	r := &run{Root: New(cfg.Dir), cfg: cfg}
	r.Disk, r.Clock, r.Events = cfg.Disk, cfg.Clock, cfg.Events
	if err := r.Read(list, cfg.Lanes); err != nil {
		return nil, err
	}
	for _, x := range r.Journal.Damages {
		r.Events.Emit(JournalDamaged{Dir: r.Dir, Sequence: x.Sequence, Named: x.Named})
	}
	r.findLostBlocks(list)
	r.out.BrokerEpoch, r.out.Cleaned = r.BrokerEpoch, r.Cleaned
	if err := r.beginUnclean(); err != nil {
		return nil, err
	}
	if err := r.removeLeftovers(list); err != nil {
		return nil, err
	}
	if err := r.removeBlank(); err != nil {
		return nil, err
	}
	if err := r.beginRepairs(list); err != nil {
		return nil, err
	}
	if r.out.Logs, err = r.partitions(r.partitionDirs(list)); err != nil {
		return nil, err
	}
	// The logs have recorded their standings, which now keep the doubt.
	if err := witness.Remove(r.Disk, r.Dir, r.witnessesOfLost); err != nil {
		return nil, err
	}
	if err := r.endRepairs(); err != nil {
		return nil, err
	}
	if err := r.lowerCleaned(); err != nil {
		return nil, err
	}
	if err := r.end(); err != nil {
		return nil, err
	}
	r.Events.Emit(Done{
		Dir: r.Dir, Clean: r.Clean, Partitions: len(r.out.Logs), Replayed: r.Journal.Entries,
		Scanned: r.Scanned.Load(), TookMs: r.Clock.Mono().Sub(began).Milliseconds(),
	})
	out := r.out // a copy, so that the old journal's contents can be freed
	return &out, nil
}

// partitions recovers every partition directory and makes the logs durable.
func (r *run) partitions(folders []Folder) ([]Log, error) {
	if err := r.syncLastCut(); err != nil {
		return nil, err
	}
	r.sequence = r.Journal.Sequence
	r.cfg.Worker.ContinueJournal(r.Journal.Generation, r.Journal.Sequence, newestBlock(r.Journal.Files))
	later := false
	prepared := make(chan error, 1)
	go func() {
		err := durable.ErrEnded // if the call does not return
		defer func() { prepared <- err }()
		later, err = r.prepareJournal()
	}()
	logs, left := make([]Log, len(folders)), make([]Leftover, len(folders))
	err := durable.Parallel(len(folders), r.cfg.Lanes, func(i int) (err error) {
		logs[i], err = r.Recover(folders[i])
		left[i] = logs[i].Left
		return err
	})
	if err = cmp.Or(<-prepared, err); err != nil {
		return nil, err
	}
	unsyncedNames, err := r.makeDurable(left, later)
	for i := range logs {
		logs[i].Nameless = unsyncedNames[logs[i].ID]
	}
	return slices.DeleteFunc(logs, isUnfinished), err
}

// isUnfinished reports whether a directory was removed because a crash had interrupted its
// creation.
func isUnfinished(l Log) bool { return l.ID.Topic == (kafka.UUID{}) && l.Senseless == nil }

// newestBlock returns the highest number in the names of journal blocks.
func newestBlock(files []string) int64 {
	newest := int64(0)
	for _, file := range files {
		i := strings.LastIndex(file, journal.FilePrefix)
		if n, err := strconv.ParseInt(file[i+len(journal.FilePrefix):], 10, 64); err == nil {
			newest = max(newest, n)
		}
	}
	return newest
}

// lowerCleaned corrects the cleaner's checkpoint for logs that now end below their entry. Otherwise the
// records that are written next would count as compacted.
func (r *run) lowerCleaned() error {
	lowered := false
	for i := range r.out.Logs {
		l := &r.out.Logs[i]
		if r.out.Cleaned[l.Name()] > l.State.End {
			r.out.Cleaned[l.Name()], lowered = l.State.End, true
		}
	}
	if !lowered {
		return nil
	}
	return r.cfg.Worker.RemoveCleanedOffsets()
}

// end writes new marks and removes the old journal. If segments are left to sync, the worker does
// both later. Either way the root has been synced by now, for the marks or for the new journal's
// block. The entries of all partition directories are therefore durable, even if a killed process
// created one without syncing it (P1).
func (r *run) end() error {
	slices.SortFunc(r.out.Logs, func(a, b Log) int {
		if c := strings.Compare(a.Topic, b.Topic); c != 0 {
			return c
		}
		return int(a.ID.Partition) - int(b.ID.Partition)
	})
	r.findFormerWatermarks()
	r.makeMarks()
	if r.out.Unsynced != nil {
		return nil
	}
	if len(r.out.Logs) == 0 && len(r.Journal.Files) == 0 {
		return nil // a new log directory
	}
	if !r.Clean || len(r.Journal.Files) > 0 || r.NoMarks || r.OldAborts {
		if err := r.cfg.Worker.WriteMarks(&r.out.Marks); err != nil {
			return err
		}
	}
	return witness.RemoveBlocks(r.Disk, r.Journal.Files...)
}

// findFormerWatermarks records the entries in the high watermark checkpoint that have no directory.
func (r *run) findFormerWatermarks() {
	r.out.FormerWatermarks = map[seglog.PartitionName]bool{}
	for n := range r.HighWatermarks { //det:ok builds a set
		r.out.FormerWatermarks[n] = true
	}
	for i := range r.out.Logs {
		delete(r.out.FormerWatermarks, r.out.Logs[i].Name())
	}
}
