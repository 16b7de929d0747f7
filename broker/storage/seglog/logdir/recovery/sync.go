package recovery

import (
	"cmp"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
)

// A recovered log must be durable before its end counts as D. After a kill, thousands of partitions
// may each have a file and a directory to sync, although the journal already holds most of their
// bytes. If many files are left, recovery therefore syncs the old journal instead and adds one
// commit with the bytes that nothing proves durable. The old blocks stay until the worker has
// synced the segments. After a crash before that, they are replayed again.
//
// Recovery syncs the files itself if they are few, if the journal is damaged, or if it has
// truncated data that the marks or the journal mention, which another replay would restore.
//
// Bytes that nothing proves durable are rewritten before they are synced, and so is the journal's
// last commit. If their sync failed in the previous process, the kernel considers their pages
// clean, and a new sync would succeed without writing them.

// oldBlocksMax is the number of old blocks that may be kept, as a multiple of Config.BlocksMax. A
// process that dies soon after each startup leaves more of them every time.
const oldBlocksMax = 2

// syncLastCut syncs the journal's last commit if it truncates a log. Recovery may remove that log's
// files, which would look like corruption if a power loss then undid the commit.
func (r *run) syncLastCut() error {
	isLastCut := func(it journal.Item) bool { return it.Kind == journal.ItemCut && it.Sequence == r.Journal.Sequence }
	at := &r.Journal.Last
	for _, items := range r.Journal.Items { //det:ok any item decides
		if at.Size > 0 && slices.ContainsFunc(items, isLastCut) {
			return cmp.Or(r.Disk.Rewrite(at.File, at.Position, at.Size), r.Disk.SyncNamed(at.File, durable.PromiseReplayed))
		}
	}
	return nil
}

// prepareJournal syncs the old journal and creates the first block of the new journal while the
// partitions are being recovered. It reports whether the segment syncs may be deferred.
func (r *run) prepareJournal() (later bool, err error) {
	n := int64(len(r.Journal.Files))
	if r.Clean || r.NoMarks || r.Journal.All || len(r.Journal.Touched) > 0 || n == 0 ||
		n > oldBlocksMax*r.cfg.BlocksMax {
		return false, nil
	}
	if at := &r.Journal.Last; at.Size > 0 {
		if err := r.Disk.Rewrite(at.File, at.Position, at.Size); err != nil {
			return false, err
		}
	}
	for _, file := range r.Journal.Files {
		if err := r.Disk.SyncNamed(file, durable.PromiseReplayed); err != nil {
			return false, err
		}
	}
	if err := r.cfg.Worker.AddBlock(); err != nil {
		return false, durable.IgnoreGoneOrFull(err)
	}
	r.blocks = 1
	return true, nil
}

// makeDurable makes the recovered logs durable. It returns, by partition, the .log files whose
// directory entries are not yet synced.
func (r *run) makeDurable(left []Leftover, later bool) (unsyncedNames map[kafka.TopicPartition][]string, err error) {
	left = slices.DeleteFunc(left, func(l Leftover) bool { return len(l.Files) == 0 && !l.Entries && !l.Changed })
	files := 0
	for i := range left {
		files += len(left[i].Files)
		later = later && !left[i].Forget
	}
	if !later || files <= r.cfg.DirectFilesMax {
		return nil, r.syncLeft(left)
	}
	now, groups, err := r.group(left)
	if err != nil {
		return nil, err
	}
	if err := r.syncLeft(now); err != nil {
		return nil, err
	}
	for _, tails := range groups {
		if err := r.commitTails(tails); err != nil {
			return nil, err
		}
	}
	tails := slices.Concat(groups...)
	r.out.Unsynced = &Unsynced{Logs: tails, JournalFiles: r.Journal.Files, Sequence: r.Journal.Sequence}
	unsyncedNames = make(map[kafka.TopicPartition][]string, len(tails))
	for i := range tails {
		unsyncedNames[tails[i].ID] = tails[i].Files
	}
	return unsyncedNames, nil
}

// syncLeft syncs the files of logs, and then their directories.
func (r *run) syncLeft(left []Leftover) error {
	return durable.Parallel(len(left), r.cfg.Lanes, func(i int) error {
		l := &left[i]
		if err := r.rewriteTail(l); err != nil {
			return err
		}
		for _, file := range l.Files {
			if err := r.Disk.SyncNamed(l.Path+"/"+file, durable.PromiseRecovered); err != nil {
				return err
			}
		}
		if l.Entries {
			return r.Disk.SyncDir(l.Path, durable.PromiseRecoveredEntries)
		}
		return nil
	})
}

// rewriteTail rewrites the bytes that are not proved durable, so that the next sync really writes
// them to disk.
func (r *run) rewriteTail(l *Leftover) error {
	t := &l.Tail
	if t.Size == 0 {
		return nil
	}
	for _, file := range l.Files {
		base, suffix, ok := seglog.ParseFileName(file)
		if !ok || suffix != seglog.LogSuffix || base < t.Segment {
			continue
		}
		from, size := int64(0), int64(math.MaxInt64)
		if base == t.Segment {
			from = t.Position
			if !t.Split {
				size = t.Size
			}
		}
		if err := r.Disk.Rewrite(l.Path+"/"+file, from, size); err != nil {
			return err
		}
	}
	return nil
}
