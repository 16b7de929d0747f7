package recovery

import (
	"cmp"
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// repair classifies the result of the scan and makes the standing durable. Only then does it change
// the log: it truncates invalid bytes and rebuilds indexes, and everything that remains is synced.
func (p *partition) repair(s *scanned) (seglog.State, error) {
	end := s.scanner.Next()
	restart := end < p.start || s.remnants
	// The log was being restarted at its start. The invalid bytes are remnants of the old files
	// after a crash, and are irrelevant to the new log.
	deleted := end < p.start && p.claimed <= p.start && !p.NoMarks
	end = max(end, p.start) // records below the log start offset are deleted
	epochs, lastEpoch := s.scanner.Epochs(), s.scanner.LastEpoch()
	switch {
	case restart, p.restarted && end == s.segments[0].Base:
		epochs, lastEpoch = nil, -1
	case lastEpoch < 0 && end > 0,
		lastEpoch < p.epochBelow && end == s.segments[0].Base: // the leader epoch file is outdated
		epochs, lastEpoch = p.deletedEpoch(s)
	}
	evidence := seglog.Evidence{
		Clean: p.Clean && !s.readTail && s.cut == nil && !p.touched, SyncedThrough: p.synced,
		Cut: s.cut != nil && !deleted && !s.unfinished, CommitTouched: p.touched, Hole: s.headless || s.hole && end < p.synced,
		Recorded: p.recorded, LastEpoch: lastEpoch, End: end,
	}
	standing := seglog.Classify(kafka.DurabilitySync, evidence)
	if err := p.record(standing); err != nil {
		return seglog.State{}, err
	}
	if s.cut != nil {
		if err := p.cut(s, standing); err != nil {
			return seglog.State{}, err
		}
	}
	if err := p.releaseReserved(s); err != nil {
		return seglog.State{}, err
	}
	if restart {
		if err := p.restart(s); err != nil {
			return seglog.State{}, err
		}
	}
	if p.resume == nil { // the files may predate a restart, and then only the restart file lists the earlier producers
		s.producers.Add(p.restartProducers(p.start))
		s.producers.AdoptCoordinatorEpochs(p.marked)
	}
	if p.readErr != nil {
		return seglog.State{}, p.readErr
	}
	if err := p.rebuildIndexes(s); err != nil {
		return seglog.State{}, err
	}
	if err := cmp.Or(p.removeStraySnapshots(end), p.removeStrayIndexes(end)); err != nil {
		return seglog.State{}, err
	}
	if err := p.repairEpochs(epochs); err != nil {
		return seglog.State{}, err
	}
	p.forget = p.forget || s.hole || restart
	p.tail = s.tail
	start := max(p.start, s.segments[0].Base)
	st := seglog.State{
		LogStart: start, End: end, Segments: s.segments, Producers: s.producers.Entries(),
		Epochs:   seglog.NewEpochCache(epochs).TruncateStart(start).Entries(),
		Evidence: evidence,
	}
	hw := p.HighWatermarks[p.PartitionName]
	st.HighWatermark = min(max(hw, start), end)
	return st, nil
}

// busyBytes is the number of bytes after the resume point from which a segment may have had a tail.
// It spares the many slow partitions a truncation.
const busyBytes = 64 << 10

// releaseReserved frees the disk space that a killed process reserved after the end of a busy log.
func (p *partition) releaseReserved(s *scanned) error {
	if p.Clean || s.cut != nil || len(s.rebuilt) == 0 { // a cut has freed it
		return nil
	}
	last := s.rebuilt[len(s.rebuilt)-1]
	i, found := p.file(last.base)
	if !found || p.files[i].Size-last.from < bound.Of[int64]("log.recovered-busy-bytes", busyBytes, 1, 512) {
		return nil
	}
	f, err := p.Disk.FS.Open(p.Path + "/" + seglog.FileName(last.base, seglog.LogSuffix))
	if err != nil {
		return err
	}
	return cmp.Or(durable.IgnoreGoneOrFull(f.Truncate(p.files[i].Size)), f.Close())
}

// cut removes the bytes that failed validation. If the log is damaged it saves them in
// moldau.damaged-* instead of discarding them.
func (p *partition) cut(s *scanned, standing seglog.Standing) error {
	c := s.cut
	keep := standing == seglog.Damaged
	var bytes int64
	var saved string
	for _, f := range slices.Backward(p.files) {
		file := seglog.FileName(f.Base, seglog.LogSuffix)
		switch {
		case f.Base > c.Segment:
			bytes += f.Size
			if keep && f.Size > 0 {
				saved = p.freeDamagedName(f.Base, 0)
				if err := p.Disk.Rename(p.Path+"/"+file, p.Path+"/"+saved); err != nil {
					return err
				}
			}
			if err := p.removeSegment(f.Base); err != nil {
				return err
			}
		case f.Base == c.Segment && f.Size > c.Position:
			bytes += f.Size - c.Position
			if keep {
				saved = p.freeDamagedName(f.Base, c.Position)
				if err := p.Disk.CopyTail(p.Path, file, saved, c.Position, f.Size); err != nil {
					return err
				}
				p.entriesChanged = true
			}
			if err := p.Disk.TruncateTo(p.Path+"/"+file, c.Position); err != nil {
				return err
			}
			p.markDirty(file)
		}
	}
	p.files = slices.DeleteFunc(p.files, func(f File) bool { return f.Base > c.Segment })
	p.changed = true
	p.forget = p.forget || c.Offset < p.claimed
	p.Events.Emit(LogCut{
		Dir: p.Dir, Topic: p.Topic, Partition: p.Partition, Offset: c.Offset,
		Bytes: bytes, Reason: c.Error(), Kept: saved,
	})
	return p.removeSnapshotsAbove(c.Offset)
}

// freeDamagedName returns an unused file name for damaged bytes. An earlier recovery may have saved
// bytes from the same position and then crashed.
func (p *partition) freeDamagedName(base, position int64) string {
	taken := make(map[string]bool)
	for file := range p.names { //det:ok a set
		taken[file] = true
	}
	return durable.FreeName(taken, durable.DamagedName(base, position))
}

// removeSnapshotsAbove removes the producer snapshots of truncated offsets.
func (p *partition) removeSnapshotsAbove(offset int64) error {
	return p.removeSnapshots(func(at int64) bool { return at > offset })
}

// removeStraySnapshots removes producer snapshots that belong neither to a segment nor to the log
// end offset, as Kafka does. Every clean shutdown leaves a snapshot at the log end offset of that
// time.
func (p *partition) removeStraySnapshots(end int64) error {
	return p.removeSnapshots(func(at int64) bool {
		_, found := p.file(at)
		return !found && at != end && !slices.ContainsFunc(p.below, func(f File) bool { return f.Base == at })
	})
}

// removeStrayIndexes removes the indexes that a crash has left of segments at or above the log end
// offset. A new segment with the same base offset would inherit their entries.
func (p *partition) removeStrayIndexes(end int64) error {
	for _, file := range slices.Sorted(maps.Keys(p.names)) {
		base, suffix, ok := seglog.ParseFileName(file)
		index := suffix == seglog.IndexSuffix || suffix == seglog.TimeIndexSuffix || suffix == seglog.TxnIndexSuffix
		if _, found := p.file(base); !ok || !index || found || base < end {
			continue
		}
		if err := durable.IgnoreMissing(p.Disk.FS.Remove(p.Path + "/" + file)); err != nil {
			return err
		}
		p.entriesChanged = true
	}
	return nil
}

func (p *partition) removeSnapshots(which func(at int64) bool) error {
	for file := range p.names { //det:ok order does not matter
		at, suffix, ok := seglog.ParseFileName(file)
		if !ok || suffix != seglog.SnapshotSuffix || !which(at) {
			continue
		}
		if err := durable.IgnoreMissing(p.Disk.FS.Remove(p.Path + "/" + file)); err != nil {
			return err
		}
	}
	return nil
}

// restart starts an empty log at the log start offset, because nothing above it was found.
func (p *partition) restart(s *scanned) error {
	for _, f := range slices.Backward(slices.Concat(p.below, p.files)) {
		if err := p.removeSegment(f.Base); err != nil {
			return err
		}
	}
	p.below, p.files = nil, nil
	s.segments = []seglog.Segment{seglog.EmptySegment(p.start, p.Clock.Wall())}
	s.rebuilt = nil
	s.producers = seglog.NewProducerTable(0, nil)
	return nil
}

// repairEpochs rewrites the leader epoch file if it lists an epoch that the log does not have,
// because that entry would contradict later batches.
func (p *partition) repairEpochs(epochs []seglog.EpochStart) error {
	for _, e := range p.hadEpoch {
		if !slices.Contains(epochs, e) && (e.Offset > p.start || p.restarted) {
			p.entriesChanged, p.changed = true, true // F3, for a truncation by recovery: the directory is synced
			return p.Disk.ReplaceEpochs(p.Path, epochs)
		}
	}
	return nil
}

// rebuildIndexes updates the index files of the scanned segments to match their remaining batches.
func (p *partition) rebuildIndexes(s *scanned) error {
	for _, re := range s.rebuilt {
		i := slices.IndexFunc(s.segments, func(seg seglog.Segment) bool { return seg.Base == re.base })
		if i < 0 {
			continue
		}
		if err := p.rebuildIndex(&s.segments[i], re, i == len(s.segments)-1); err != nil {
			return err
		}
	}
	return nil
}

// rebuildIndex keeps the valid part of a segment's index files and adds the entries from the scan.
// The entries of the active segment stay in memory, as they do during appends, so thousands of
// partitions can recover without a write.
func (p *partition) rebuildIndex(seg *seglog.Segment, re *rebuiltIndex, active bool) error {
	n, last, err := p.keepIndex(seg, re)
	if err != nil {
		return err
	}
	nt, lastTime, err := p.keepTimes(seg, re)
	if err != nil {
		return err
	}
	offsets := slices.DeleteFunc(re.index, func(e seglog.IndexEntry) bool { return e.Offset <= last })
	times := re.times[:0]
	for _, e := range re.times {
		if e.Timestamp > lastTime {
			times = append(times, e)
			lastTime = e.Timestamp
		}
	}
	if !active && seg.MaxTimestamp > lastTime { // as at the roll
		times = append(times, seglog.TimeEntry{Timestamp: seg.MaxTimestamp, Offset: seg.MaxTimestampOffset})
		lastTime = seg.MaxTimestamp
	}
	seg.IndexEntries, seg.TimeEntries, seg.IndexedTimestamp = n+len(offsets), nt+len(times), lastTime
	if err := p.shorten(seg.Base, seglog.IndexSuffix, int64(n)*seglog.IndexEntryLen); err != nil {
		return err
	}
	if err := p.shortenTimes(seg.Base, int64(nt)*seglog.TimeEntryLen); err != nil {
		return err
	}
	if active {
		p.waiting = WaitingEntries{Offsets: offsets, Times: times}
	} else if err := p.appendEntries(seg.Base, n, offsets, nt, times); err != nil {
		return err
	}
	return p.rebuildTxnIndex(seg, re)
}

// WaitingEntries holds the index entries of the active segment that are not in its files.
type WaitingEntries struct {
	Offsets []seglog.IndexEntry
	Times   []seglog.TimeEntry
}

// appendEntries writes entries after the n offset entries and nt time entries that are already in
// the files.
func (p *partition) appendEntries(base int64, n int, offsets []seglog.IndexEntry, nt int, times []seglog.TimeEntry) error {
	var buf []byte
	for _, e := range offsets {
		buf = seglog.AppendIndexEntry(buf, base, e)
	}
	if err := p.extend(seglog.FileName(base, seglog.IndexSuffix), buf, int64(n)*seglog.IndexEntryLen); err != nil {
		return err
	}
	buf = buf[:0]
	for _, e := range times {
		buf = seglog.AppendTimeEntry(buf, base, e)
	}
	return p.extend(seglog.FileName(base, seglog.TimeIndexSuffix), buf, int64(nt)*seglog.TimeEntryLen)
}

// extend appends b to an index file of the given size. It records the new size, because a second scan
// may rebuild the index again.
func (p *partition) extend(file string, b []byte, size int64) error {
	p.names[file] = size + int64(len(b))
	return durable.AppendTo(&p.Disk.Reserve, p.Path+"/"+file, b, size, true)
}

// shorten truncates an index file to size if it is longer.
func (p *partition) shorten(base int64, suffix string, size int64) error {
	file := seglog.FileName(base, suffix)
	if p.names[file] <= size {
		return nil
	}
	return p.Disk.TruncateTo(p.Path+"/"+file, size)
}

// shortenTimes is like shorten for the time index. The new length is durable, because the removed
// entries may describe lost batches whose offsets will be reused.
func (p *partition) shortenTimes(base, size int64) error {
	file := seglog.FileName(base, seglog.TimeIndexSuffix)
	if err := p.shorten(base, seglog.TimeIndexSuffix, size); err != nil || p.names[file] <= size && !p.truncated {
		return err
	}
	return durable.IgnoreMissing(p.Disk.SyncNamed(p.Path+"/"+file, durable.PromiseRecovered))
}

// keepIndex counts the valid offset index entries below the start of the scan. last is the offset
// of the last such entry, or -1.
func (p *partition) keepIndex(seg *seglog.Segment, re *rebuiltIndex) (n int, last int64, err error) {
	b, err := p.readIndex(seg.Base, seglog.IndexSuffix, seglog.IndexEntryLen)
	if err != nil {
		return 0, 0, err
	}
	n, _ = seglog.CheckIndex(b, seg.Base, re.from)
	if n == 0 {
		return 0, -1, nil
	}
	return n, seglog.IndexEntryAt(b, seg.Base, n-1).Offset, nil
}

// keepTimes is like keepIndex for the time index. last is a timestamp.
func (p *partition) keepTimes(seg *seglog.Segment, re *rebuiltIndex) (n int, last int64, err error) {
	b, err := p.readIndex(seg.Base, seglog.TimeIndexSuffix, seglog.TimeEntryLen)
	if err != nil {
		return 0, 0, err
	}
	n, _ = seglog.CheckTimeIndex(b, seg.Base, re.next)
	if n == 0 {
		return 0, -1, nil
	}
	return n, seglog.TimeEntryAt(b, seg.Base, n-1).Timestamp, nil
}

// readIndex reads the whole entries of an index file. A missing file is empty.
func (p *partition) readIndex(base int64, suffix string, entryLen int) ([]byte, error) {
	file := seglog.FileName(base, suffix)
	size, ok := p.names[file]
	if !ok || size == 0 {
		return nil, nil
	}
	b, err := vfs.ReadFile(p.Disk.FS, p.Path+"/"+file, size)
	return b[:len(b)/entryLen*entryLen], err
}

// rebuildTxnIndex drops the entries of markers that the scan saw or that no longer exist, and adds
// the entries that the scan found.
func (p *partition) rebuildTxnIndex(seg *seglog.Segment, re *rebuiltIndex) error {
	file := seglog.FileName(seg.Base, seglog.TxnIndexSuffix)
	if _, ok := p.names[file]; !ok && len(re.aborted) == 0 {
		return nil
	}
	b, err := p.readIndex(seg.Base, seglog.TxnIndexSuffix, seglog.TxnEntryLen)
	if err != nil {
		return err
	}
	n := seglog.CheckTxnIndex(b, re.next)
	var buf []byte
	for _, t := range re.aborted {
		buf = seglog.AppendTxnEntry(buf, t)
	}
	if err := p.shorten(seg.Base, seglog.TxnIndexSuffix, int64(n)*seglog.TxnEntryLen); err != nil {
		return err
	}
	if err := durable.AppendTo(&p.Disk.Reserve, p.Path+"/"+file, buf, int64(n)*seglog.TxnEntryLen, false); err != nil {
		return err
	}
	if len(buf) == 0 && p.names[file] <= int64(n)*seglog.TxnEntryLen && !p.truncated {
		return nil // the file is unchanged
	}
	return cmp.Or(p.Disk.SyncNamed(p.Path+"/"+file, durable.PromiseAborts), p.Disk.SyncDir(p.Path, durable.PromiseAbortsEntry))
}
