package recovery

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// Records below the log start offset are deleted, but their producers must not be forgotten. A
// batch whose response was lost may be retried after DeleteRecords or retention removed it, and
// must not be appended twice. Deleted segments therefore keep their files until moldau.marks lists
// their producers (renameDetached in logdir). Recovery reads the producers from those files, or
// from the journal if a power loss removed a file that the journal covers. It leaves the removal of
// the files to the background lane, because otherwise a crash before the marks are written would
// leave nothing to read.

// restoreEmptySegment adds the empty segment that follows a log's deleted records, if a power loss
// has left no file for the last segment in the marks and the journal. The journal may have only the
// last batches of that segment, and the power loss may have restored the file of an earlier
// segment. Neither may become the active segment. A later segment that was never synced may not
// become the first segment either, because the log would lose its producers and its leader epoch.
func (p *partition) restoreEmptySegment() {
	base, end := int64(-1), int64(-1)
	if x := p.resume; x != nil {
		base, end = x.Last().Base, x.End
	}
	if n := len(p.entries); n > 0 && p.entries[n-1].Last >= end {
		base, end = p.entries[n-1].Segment, p.entries[n-1].Last+1
	}
	i, _ := p.file(base)
	onlyUnsynced := i < len(p.files) && p.files[i].Base > p.start && p.start > 0 && p.synced <= p.start
	if end == p.start && (i == len(p.files) || onlyUnsynced) {
		p.files = slices.Insert(p.files, i, File{Base: p.start})
	}
}

// dropBelowStart detaches the segments that are entirely below the log start offset.
func (p *partition) dropBelowStart() error {
	n := 0
	for n+1 < len(p.files) && p.files[n+1].Base <= p.start {
		n++
	}
	p.below, p.files = slices.Clone(p.files[:n]), p.files[n:]
	x := p.resume
	if len(p.files) == 0 || x != nil && x.Last().Base >= p.files[0].Base || x == nil && n+len(p.orphans) == 0 {
		return nil
	}
	to := p.files[0].Base
	next, err := p.followBelow(p.below, p.orphans, to)
	if err == nil && x == nil && p.producersTo < to {
		// The oldest segments may be incomplete, because the marks had their producers.
		if files, orphans := p.belowFrom(p.producersTo); len(files)+len(orphans) < n+len(p.orphans) {
			_, err = p.followBelow(files, orphans, to)
		}
	} else if err == nil && x == nil {
		err = p.followAfterGaps(next, to)
	}
	if x != nil { // the resume point is in a segment that has since been deleted
		p.resume = nil
	}
	if err == nil {
		err = p.followSaved(to)
	}
	for _, f := range p.below {
		p.skipSync(seglog.FileName(f.Base, seglog.LogSuffix))
	}
	return err
}

// followSaved continues a scan that has ended below the offset to. A full disk removes deleted segments
// without new marks, once it has saved the producer state after them.
func (p *partition) followSaved(to int64) error {
	saved := int64(-1)
	for name := range p.names { //det:ok finds the maximum
		digits, ok := strings.CutPrefix(name, seglog.RestartProducersPrefix)
		offset, err := strconv.ParseInt(digits, 10, 64)
		if ok && err == nil && offset < to { // producersAt finds the file at to
			saved = max(saved, offset)
		}
	}
	if saved <= p.producersTo {
		return nil
	}
	entries := p.restartProducers(saved)
	if len(entries) == 0 {
		return nil
	}
	p.producers = entries
	p.producersTo = saved
	files := slices.DeleteFunc(slices.Clone(p.below), func(f File) bool { return f.Base < saved })
	orphans := slices.DeleteFunc(slices.Clone(p.orphans), func(it journal.Item) bool { return it.Segment < saved })
	if len(files)+len(orphans) == 0 {
		return nil
	}
	_, err := p.followBelow(files, orphans, to)
	return err
}

// followAfterGaps continues a scan that has ended at next with the later deleted segments. The marks reach
// the offset to, but they omit a producer if a truncation has removed all of its cached batches.
func (p *partition) followAfterGaps(next, to int64) (err error) {
	files, orphans := slices.Clone(p.below), slices.Clone(p.orphans)
	for err == nil && next < to {
		files = slices.DeleteFunc(files, func(f File) bool { return f.Base <= next })
		orphans = slices.DeleteFunc(orphans, func(it journal.Item) bool { return it.Segment <= next })
		if len(files)+len(orphans) == 0 {
			break
		}
		// The scan only adds producers, because it lacks the batches in the gap.
		known := seglog.NewProducerTable(0, p.producersAt(to))
		if next, err = p.followBelow(files, orphans, to); err == nil && next == to {
			known.Add(p.producers)
			p.producers = known.Entries()
		}
	}
	return err
}

// belowFrom returns the files and the orphans from the last file that starts at or below offset.
func (p *partition) belowFrom(offset int64) (files []File, orphans []journal.Item) {
	files, orphans = p.below, p.orphans
	for len(files) > 1 && files[1].Base <= offset {
		files = files[1:]
	}
	for len(files) > 0 && files[0].Base <= offset && len(orphans) > 0 && orphans[0].Segment < files[0].Base {
		orphans = orphans[1:]
	}
	return files, orphans
}

// skipSync removes a .log file from the list of files to sync.
func (p *partition) skipSync(file string) {
	p.dirty = slices.DeleteFunc(p.dirty, func(d string) bool { return d == file })
}

// followBelow finds the producers that wrote to the log below the offset to, where its first
// segment starts. Like verifiedScan, it rereads data that appears corrupt. It returns the end of the scan.
func (p *partition) followBelow(files []File, orphans []journal.Item, to int64) (next int64, err error) {
	var before *seglog.CutError
	for n := range scansMax {
		s, err := p.scanBelow(files, orphans, to)
		if err != nil {
			return 0, err
		}
		next = s.scanner.Next()
		if s.cut == nil || n == scansMax-1 || n > 0 && sameCut(s.cut, before) {
			// A power loss may restore only some of the removed files. The marks then know more.
			if p.epochBelow = max(p.epochBelow, s.scanner.LastEpoch()); next >= min(to, p.producersTo) {
				p.producers, p.producersTo = s.producers.Entries(), next
			}
			break
		}
		before = s.cut
	}
	return next, nil
}

// scanBelow scans the segments below the log start offset, starting at the resume point or at the
// first of them.
func (p *partition) scanBelow(files []File, orphans []journal.Item, to int64) (*scanned, error) {
	s := &scanned{}
	var first seglog.Segment
	cfg := seglog.ScanConfig{IndexInterval: indexIntervalDefault}
	if x := p.resume; x != nil {
		first, cfg.Next, cfg.Epochs = *x.Last(), x.End, x.Epochs
		s.producers = seglog.NewProducerTable(0, x.Producers)
	} else {
		first = seglog.EmptySegment(lowest(files, orphans), p.Clock.Wall())
		cfg.Next, cfg.Whole = first.Base, true
		s.producers = seglog.NewProducerTable(0, p.producersAt(first.Base))
	}
	cfg.Producers = s.producers
	s.scanner = seglog.NewScanner(cfg)
	for s.cut == nil && s.scanner.Next() < to && len(files)+len(orphans) > 0 {
		if len(orphans) == 0 || len(files) > 0 && files[0].Base <= orphans[0].Segment {
			f := files[0]
			files = files[1:]
			if f.Base < first.Base {
				continue
			}
			info := first
			if f.Base > first.Base {
				info = seglog.EmptySegment(f.Base, p.Clock.Wall())
			}
			if _, err := p.scanSegment(s, f, info); err != nil {
				return s, err
			}
			continue
		}
		n := 1
		for n < len(orphans) && orphans[n].Segment == orphans[0].Segment {
			n++
		}
		s.orphans(first, orphans[:n])
		orphans = orphans[n:]
	}
	return s, nil
}

// deletedEpoch returns the leader epoch of the last batch of a log whose batches are all deleted,
// or -1 if it is unknown. The log keeps it as an epoch that starts at the log end offset, because
// elections compare logs by it and an empty log may have been the longest.
func (p *partition) deletedEpoch(s *scanned) ([]seglog.EpochStart, int32) {
	epoch := max(p.epochBelow, s.scanner.EpochAtEnd())
	if epoch < 0 {
		return nil, -1
	}
	return []seglog.EpochStart{{Epoch: epoch, Offset: s.scanner.Next()}}, epoch
}

// lowest returns the base offset of the first segment that has a file or an orphan.
func lowest(files []File, orphans []journal.Item) int64 {
	switch {
	case len(orphans) == 0:
		return files[0].Base
	case len(files) == 0:
		return orphans[0].Segment
	}
	return min(files[0].Base, orphans[0].Segment)
}

// orphans scans the journal's entries of a segment that has no file.
func (s *scanned) orphans(first seglog.Segment, entries []journal.Item) {
	base := entries[0].Segment
	if base != first.Base {
		first = seglog.EmptySegment(base, 0)
	}
	err := s.scanner.Begin(first)
	re := &rebuiltIndex{base: base}
	for i := range entries {
		if err == nil {
			_, s.cut = s.step(batchesFrom(entries[i].Data, s.scanner.Next()), re)
		}
		if err != nil || s.cut != nil {
			break
		}
	}
	if err != nil {
		s.cut, _ = isCut(err)
	}
}

// batchesFrom skips the batches of a journal entry that end below offset. Entries may overlap,
// because recovery commits the batches that it cannot prove durable again.
func batchesFrom(data []byte, offset int64) []byte {
	for {
		h, _, rest, err := batch.Next(data)
		if err != nil || h.LastOffset() >= offset {
			return data
		}
		data = rest
	}
}

// producersAt returns the log's producer state at base from the best available source. A valid
// snapshot at base is exact. Otherwise it uses the marks.
func (p *partition) producersAt(base int64) []seglog.ProducerEntry {
	if p.producersTo == base {
		return p.producers
	}
	if entries := p.restartProducers(base); len(entries) > 0 {
		return entries
	}
	if entries, ok := p.snapshotAt(base); ok {
		return entries
	}
	if p.producersTo > base {
		return seglog.ProducersBelow(p.producers, base)
	}
	// On a full disk, deleted segments without remaining producers are removed before the marks are written.
	// Earlier releases removed all of them. They may have had the marker of any transaction. If a
	// transaction is still open, its next batch opens it again.
	entries := slices.Clone(p.producers)
	for i := range entries {
		entries[i].FirstTxnOffset = -1
	}
	return entries
}

// snapshotAt reads the producer snapshot at base. ok reports whether a valid snapshot exists.
func (p *partition) snapshotAt(base int64) (entries []seglog.ProducerEntry, ok bool) {
	file := seglog.FileName(base, seglog.SnapshotSuffix)
	if _, ok := p.names[file]; !ok {
		return nil, false
	}
	b, err := vfs.ReadFile(p.Disk.FS, p.Path+"/"+file, durable.SmallFileMax)
	if err != nil {
		return nil, false
	}
	entries, err = seglog.DecodeSnapshot(b)
	return entries, err == nil
}

// restartProducers returns the producers with which the log restarted at base, or nil if there is
// no valid file.
func (p *partition) restartProducers(base int64) []seglog.ProducerEntry {
	size, ok := p.names[seglog.RestartProducersFile(base)]
	if !ok {
		return nil
	}
	b, err := vfs.ReadFile(p.Disk.FS, p.Path+"/"+seglog.RestartProducersFile(base), size)
	if p.readErr = cmp.Or(p.readErr, err); err != nil {
		return nil
	}
	entries, err := seglog.DecodeProducers(b)
	if err != nil {
		return nil
	}
	return entries
}
