package recovery

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// partition recovers one partition.
type partition struct {
	*Root
	Folder
	id kafka.TopicPartition

	files    []File // .log files, ascending
	names    map[string]int64
	recorded seglog.Standing
	hadEpoch []seglog.EpochStart // the leader-epoch file as found

	// State from the marks and the journal.
	resume *journal.Resume
	// producers is the log's producer state up to producersTo, if it is known from a source other
	// than a snapshot.
	producers   []seglog.ProducerEntry
	producersTo int64
	// marked holds the producers of a discarded resume point. A scan of deleted segments replaces
	// producers with an earlier state, which can lack the coordinator epochs that these have.
	marked  []seglog.ProducerEntry
	synced  int64 // S
	start   int64 // log start
	entries []journal.Item
	touched bool
	// restarted is set if the journal shows that the log restarted at its log start offset. If a crash
	// interrupted the restart, the leader epoch file still describes the old log.
	restarted bool
	// truncated is set if the journal has a truncation of the log, or if a recovery was interrupted. The
	// new length of a segment or of an index may then exist only in the page cache.
	truncated bool

	// below lists the segments that are entirely below the log start offset. orphans holds the
	// journal entries of such segments that have no file.
	below   []File
	orphans []journal.Item
	// epochBelow is the leader epoch of the last batch in those segments, or -1 if it is unknown.
	epochBelow int32
	// readErr is the first file system error of reread or restartProducers. Recovery must then fail,
	// because it would continue with an outdated segment or without some producers.
	readErr error

	// proved is the offset up to which the marks and the journal prove the log durable. claimed is
	// the highest offset that anything in them reaches.
	proved, claimed int64

	dirty          []string // .log files to sync
	entriesChanged bool     // directory entries changed
	changed        bool     // the log has a truncation to sync: F3
	forget         bool     // marks or journal refer to bytes that the log no longer has
	tail           Tail
	waiting        WaitingEntries
}

// Recover recovers the partition in f without syncing its log. It fails only with file system
// errors.
func (r *Root) Recover(f Folder) (Log, error) {
	p := &partition{Root: r, Folder: f, producersTo: -1, epochBelow: -1, truncated: r.interrupted}
	out := Log{Topic: f.Topic, ID: kafka.TopicPartition{Partition: f.Partition}}
	if err := p.list(); err != nil {
		return out, err
	}
	unfinished, invalid, err := p.identify()
	if err != nil || unfinished || invalid != nil {
		out.Senseless = invalid
		return out, err
	}
	out.ID = p.id
	out.State, err = p.run()
	out.Waiting, out.Below = p.waiting, p.below
	_, out.State.Copying = p.names[seglog.CopyingFile]
	_, out.Corrupt = p.names[seglog.CorruptFile]
	out.Incomplete = err == nil && p.incomplete(&out.State)
	if err != nil {
		err = fmt.Errorf("partition %s-%d: %w", f.Topic, f.Partition, err)
	}
	p.markTruncated()
	out.Left = p.left(out.State.End)
	return out, err
}

// markTruncated requires a sync of the active segment and the directory after a truncation (rule F3),
// because the previous process may have ended before its own sync.
func (p *partition) markTruncated() {
	if !p.truncated {
		return
	}
	if p.changed, p.entriesChanged = true, true; len(p.files) == 0 {
		return
	}
	file := seglog.FileName(p.files[len(p.files)-1].Base, seglog.LogSuffix)
	if _, err := p.Disk.FS.Stat(p.Path + "/" + file); !errors.Is(err, fs.ErrNotExist) { // an empty segment may have no file
		p.markDirty(file)
	}
}

// left returns the partition's data that must be made durable.
func (p *partition) left(end int64) Leftover {
	return Leftover{
		ID: p.id, Path: p.Path, Files: p.dirty, Entries: p.entriesChanged || len(p.dirty) > 0,
		Changed: p.changed, Unknown: p.Unknown(p.id), Forget: p.forget, Tail: p.tail, End: end, Marked: p.synced,
	}
}

// list reads the partition directory and removes the files that are scheduled for removal.
func (p *partition) list() error {
	fsys := p.Disk.FS
	infos, err := fsys.List(p.Path)
	if err == nil {
		infos, err = p.startExchanges(infos)
	}
	if err != nil {
		return err
	}
	if changed, err := p.endExchanges(infos); err != nil {
		return err
	} else if changed {
		if infos, err = fsys.List(p.Path); err != nil {
			return err
		}
	}
	p.names = make(map[string]int64, len(infos))
	for _, info := range infos {
		if strings.HasSuffix(info.Name, seglog.DeletedSuffix) || strings.HasSuffix(info.Name, durable.TmpSuffix) {
			if err := fsys.Remove(p.Path + "/" + info.Name); err != nil {
				return err
			}
			continue
		}
		p.names[info.Name] = info.Size
		if base, suffix, ok := seglog.ParseFileName(info.Name); ok && suffix == seglog.LogSuffix {
			p.files = append(p.files, File{Base: base, Size: info.Size})
		}
	}
	slices.SortFunc(p.files, func(a, b File) int { return int(min(1, max(-1, a.Base-b.Base))) })
	return nil
}

// run performs the main steps of recovery.
func (p *partition) run() (seglog.State, error) {
	if err := p.readStanding(); err != nil {
		return seglog.State{}, err
	}
	if err := p.readEpochs(); err != nil {
		return seglog.State{}, err
	}
	p.fold()
	if x := p.resume; x != nil && x.End == p.start { // the resume point may be dropped below
		p.epochBelow = seglog.NewEpochCache(x.Epochs).Latest().Epoch
	}
	if p.recorded == seglog.Damaged {
		p.dropResume() // the corruption may be below the resume point
	}
	if p.touched {
		if err := p.record(seglog.Doubtful); err != nil {
			return seglog.State{}, err
		}
	}
	p.prove()
	if err := p.replay(); err != nil {
		return seglog.State{}, err
	}
	if err := p.dropBelowStart(); err != nil {
		return seglog.State{}, err
	}
	if err := p.rebuildAborts(); err != nil {
		return seglog.State{}, err
	}
	s, err := p.verifiedScan()
	if err != nil {
		return seglog.State{}, err
	}
	return p.repair(s)
}

// incomplete reports whether the log's files are missing anything that a clean shutdown writes.
func (p *partition) incomplete(st *seglog.State) bool {
	a := &st.Segments[len(st.Segments)-1]
	has := func(base int64, suffix string) bool {
		_, ok := p.names[seglog.FileName(base, suffix)]
		return ok
	}
	return len(p.waiting.Offsets)+len(p.waiting.Times) > 0 || a.MaxTimestamp > a.IndexedTimestamp ||
		a.Size > 0 && !(has(a.Base, seglog.IndexSuffix) && has(a.Base, seglog.TimeIndexSuffix)) ||
		!slices.Equal(p.hadEpoch, st.Epochs) || len(st.Producers) > 0 && p.names[seglog.FileName(st.End, seglog.SnapshotSuffix)] == 0
}

// fold applies the partition's marks and journal items in order.
func (p *partition) fold() {
	asOf := uint64(0)
	if e := p.Marks[p.id]; e != nil {
		p.resume, p.synced, p.start, asOf = e.Resume, e.Synced, e.Start, e.AsOf
		if p.Clean {
			p.takeCheckpointStart()
		}
	} else if p.NoMarks {
		p.synced = p.Points[p.PartitionName]
		p.takeCheckpointStart()
	}
	emptiedIn := uint64(0) // the last commit that truncated the log to zero
	for _, it := range p.Journal.Items[p.id] {
		switch it.Kind {
		case journal.ItemEntry:
			p.entries = append(p.entries, it)
		case journal.ItemCut:
			p.entries = voidAbove(p.entries, it.Offset)
			p.truncated = true
			if it.Offset == 0 {
				emptiedIn = it.Sequence
			}
			if it.Sequence > asOf {
				p.cutResume(it.Offset)
			}
		case journal.ItemLogStart:
			p.restarted = it.Sequence == emptiedIn || p.restarted && it.Offset == p.start
			p.start = it.Offset
		case journal.ItemMark:
			p.synced = it.Offset
		}
	}
	p.restoreEmptySegment()
	p.skipDeleted()
	p.touched = p.Journal.All || p.Journal.Touched[p.id]
}

// prove determines how much of the log is durable: everything below S and below the resume point,
// plus the journal entries that continue from there.
func (p *partition) prove() {
	p.proved = p.synced
	if p.resume != nil {
		p.proved = max(p.proved, p.resume.End)
	}
	p.claimed = p.proved
	for i := range p.entries {
		it := &p.entries[i]
		if it.First <= p.proved {
			p.proved = max(p.proved, it.Last+1)
		}
		p.claimed = max(p.claimed, it.Last+1)
	}
}

// dropResume discards the resume point but keeps its producers.
func (p *partition) dropResume() {
	if x := p.resume; x != nil {
		p.resume, p.producers, p.producersTo = nil, x.Producers, x.End
		p.marked = p.producers
	}
}

// cutResume discards a resume point above offset, to which the log was truncated. A restart truncates
// the log to zero, and also invalidates the resume point of a log that was empty.
func (p *partition) cutResume(offset int64) {
	if p.resume != nil && (p.resume.End > offset || offset == 0) {
		p.dropResume()
	}
	if p.producersTo > offset {
		p.producers, p.producersTo = seglog.ProducersBelow(p.producers, offset), offset
		p.marked = p.producers
	}
}

// skipDeleted skips the journal entries of segments that are entirely below the log start offset.
// Their files may already be removed and are not recreated. An entry below the log start offset is
// kept if its segment extends above that offset, because the later bytes in the file need it. It is
// also kept if its segment still has a file, because it holds producer state.
func (p *partition) skipDeleted() {
	first := int64(0) // base offset of the segment that contains the log start offset
	for _, f := range p.files {
		if f.Base <= p.start {
			first = max(first, f.Base)
		}
	}
	for i := range p.entries {
		if base := p.entries[i].Segment; base <= p.start {
			first = max(first, base)
		}
	}
	p.entries = slices.DeleteFunc(p.entries, func(it journal.Item) bool {
		if it.Segment >= first {
			return false
		}
		if p.resume != nil && it.Last < p.resume.End {
			return true
		}
		if _, found := p.file(it.Segment); !found {
			p.orphans = append(p.orphans, it)
			return true
		}
		return false
	})
}

// file returns the index of the segment file with the given base offset, or its insertion point.
func (p *partition) file(base int64) (i int, found bool) {
	return slices.BinarySearchFunc(p.files, base, func(f File, base int64) int { return cmp.Compare(f.Base, base) })
}

// voidAbove drops the entries at or above offset.
func voidAbove(entries []journal.Item, offset int64) []journal.Item {
	valid := entries[:0]
	for _, it := range entries {
		switch {
		case it.Last < offset:
			valid = append(valid, it)
		case it.First < offset:
			valid = append(valid, below(it, offset))
		}
	}
	return valid
}

// below returns the part of an entry whose batches end below offset.
func below(it journal.Item, offset int64) journal.Item {
	size := 0
	for rest := it.Data; ; {
		h, b, after, err := batch.Next(rest)
		if err != nil || h.LastOffset() >= offset {
			break
		}
		size += len(b)
		it.Last = h.LastOffset()
		rest = after
	}
	it.Data = it.Data[:size:size]
	return it
}

// replay writes the journal's entries into the segments.
func (p *partition) replay() error {
	for len(p.entries) > 0 {
		n := 1
		for n < len(p.entries) && p.entries[n].Segment == p.entries[0].Segment {
			n++
		}
		if err := p.replaySegment(p.entries[0].Segment, p.entries[:n]); err != nil {
			return err
		}
		p.entries = p.entries[n:]
	}
	return nil
}

func (p *partition) replaySegment(base int64, entries []journal.Item) (err error) {
	file := seglog.FileName(base, seglog.LogSuffix)
	i, found := p.file(base)
	if !found {
		p.files = slices.Insert(p.files, i, File{Base: base})
		p.entriesChanged = true
	}
	f, err := durable.OpenOrCreate(&p.Disk.Reserve, p.Path+"/"+file)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	size := p.files[i].Size
	for len(entries) > 0 {
		n, list, end := 0, [][]byte(nil), entries[0].Position
		for n < len(entries) && entries[n].Position == end {
			list = append(list, entries[n].Data)
			end += int64(len(entries[n].Data))
			n++
		}
		if err := p.Disk.Overwrite(f, list, entries[0].Position); err != nil {
			return err
		}
		p.files[i].Size = max(p.files[i].Size, end)
		entries = entries[n:]
	}
	p.markDirty(file)
	if p.files[i].Size > size { // the segment may have had a tail in memory, and space reserved for it
		return durable.IgnoreGoneOrFull(f.Truncate(p.files[i].Size))
	}
	return nil
}

// markDirty records that a .log file must be synced.
func (p *partition) markDirty(file string) {
	if !slices.Contains(p.dirty, file) {
		p.dirty = append(p.dirty, file)
	}
}

// removeSegment removes a segment's files.
func (p *partition) removeSegment(base int64) error {
	for _, suffix := range seglog.SegmentSuffixes() {
		file := seglog.FileName(base, suffix)
		p.dirty = slices.DeleteFunc(p.dirty, func(d string) bool { return d == file })
		if err := durable.IgnoreMissing(p.Disk.FS.Remove(p.Path + "/" + file)); err != nil {
			return err
		}
		delete(p.names, file)
	}
	p.entriesChanged = true
	return nil
}

// readEpochs reads the leader epoch file. An unreadable file counts as missing, because recovery
// rebuilds it from the batches.
func (p *partition) readEpochs() error {
	if _, ok := p.names[seglog.LeaderEpochFile]; !ok {
		return nil
	}
	b, err := vfs.ReadFile(p.Disk.FS, p.Path+"/"+seglog.LeaderEpochFile, durable.SmallFileMax)
	if err != nil {
		return err
	}
	if !bytes.HasSuffix(b, []byte("\n")) {
		return nil // the last offset may have lost digits, and would then contradict the batches
	}
	if entries, err := seglog.ParseEpochs(b); err == nil {
		p.hadEpoch = entries
	}
	return nil
}

// isCut reports whether err is a *seglog.CutError.
func isCut(err error) (*seglog.CutError, bool) {
	var cut *seglog.CutError
	ok := errors.As(err, &cut)
	return cut, ok
}
