package recovery

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// scanBufferBytes is the read size of a scan. A larger batch gets a larger buffer, limited by
	// the size of its file.
	scanBufferBytes = 256 << 10
	// indexIntervalDefault is Kafka's default index.interval.bytes, which recovery uses for the
	// index entries that it builds.
	indexIntervalDefault = 4096
)

// scanned is the result of a scan.
type scanned struct {
	scanner    *seglog.Scanner
	producers  *seglog.ProducerTable
	segments   []seglog.Segment // the log's segments; the last is active
	rebuilt    []*rebuiltIndex  // one per scanned segment
	cut        *seglog.CutError // nil when nothing failed
	unfinished bool             // the cut removes only a batch whose write was interrupted
	hole       bool             // a required segment is missing or too short
	remnants   bool             // the files had been removed, but not durably
	headless   bool             // records between the log start and the first segment are missing
	readTail   bool             // the scan read bytes after the resume point
	proved     int64            // how far the log is known to be durable
	tail       Tail             // the part after proved
}

// rebuiltIndex holds the index entries that a scan built for one segment, and where that scan
// started.
type rebuiltIndex struct {
	base    int64
	from    int64 // the segment size and the log end offset at the start of the scan
	next    int64
	index   []seglog.IndexEntry
	times   []seglog.TimeEntry
	aborted []seglog.AbortedTxn
}

// scansMax is the maximum number of scans of a log whose scans disagree.
const scansMax = 4

// verifiedScan scans the log. It scans again if the result is a truncation, or has a leader epoch
// that is not in the epoch file (no checksum covers epochs). One misread bit must not lose data
// that is intact on disk, so it continues until two consecutive scans agree.
func (p *partition) verifiedScan() (*scanned, error) {
	s, err := p.scan()
	for n := 1; err == nil && (s.cut != nil || p.newEpoch(s)) && n < scansMax; n++ {
		var again *scanned
		if again, err = p.scan(); err != nil {
			break
		}
		again.hole = again.hole || s.hole // a scan with a hole discards the resume point
		same := sameCut(again.cut, s.cut) && again.unfinished == s.unfinished && slices.Equal(again.scanner.Epochs(), s.scanner.Epochs())
		if s = again; same {
			break
		}
	}
	return s, err
}

// newEpoch reports whether a scan saw a leader epoch that no other source confirms.
func (p *partition) newEpoch(s *scanned) bool {
	return slices.ContainsFunc(s.scanner.Epochs(), func(e seglog.EpochStart) bool {
		return !slices.Contains(p.hadEpoch, e) && (p.resume == nil || !slices.Contains(p.resume.Epochs, e))
	})
}

// sameCut reports whether two scans failed in the same way. Two reads that each flip a different
// bit of one batch end the log at the same offset, but do not confirm each other.
func sameCut(a, b *seglog.CutError) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

// scan validates the log from the resume point, or from its first segment.
func (p *partition) scan() (*scanned, error) {
	s := &scanned{proved: p.proved}
	files := p.files
	if p.resume != nil && !p.resumable(s) {
		p.dropResume()
	}
	if p.readErr != nil {
		return s, p.readErr
	}
	cfg := seglog.ScanConfig{IndexInterval: indexIntervalDefault, EpochsFrom: p.start}
	var first seglog.Segment
	if x := p.resume; x != nil {
		first = *x.Last()
		s.segments = p.closedOf(x)
		files = p.from(first.Base)
		cfg.Next = x.End
		cfg.Epochs = mergeEpochs(x.Epochs, p.hadEpoch, x.End)
		s.producers = seglog.NewProducerTable(0, x.Producers)
	} else {
		if len(files) > 0 && files[0].Base > p.start && !p.StartsUnknown {
			switch {
			case p.tracked() && p.claimed <= p.start:
				// Either the log was being restarted at its start and the crash left some of the old files, or
				// nothing of it was ever synced.
				s.remnants, files = true, nil
			case p.tracked() || !p.Clean && !p.beganAt(files[0].Base):
				s.headless = true
			}
		}
		if len(files) > 0 && files[0].Base < p.start && p.restarted && p.claimed <= p.start {
			// A crash interrupted the restart. Some old segments may be missing, so a scan of the others
			// would find outdated producers.
			s.remnants, files = true, nil
		}
		if len(files) == 0 {
			files = []File{{Base: p.start}}
		}
		first = seglog.EmptySegment(files[0].Base, p.Clock.Wall())
		cfg.Next, cfg.Whole = first.Base, true
		cfg.Epochs = p.hadEpoch
		s.producers = seglog.NewProducerTable(0, p.producersAt(first.Base))
	}
	s.producers.HighWatermark(p.HighWatermarks[p.PartitionName])
	cfg.Producers = s.producers
	s.scanner = seglog.NewScanner(cfg)
	for i, f := range files {
		info := first
		if i > 0 {
			info = seglog.EmptySegment(f.Base, p.Clock.Wall())
		}
		done, err := p.scanSegment(s, f, info)
		if err != nil || done {
			return s, err
		}
	}
	return s, nil
}

// tracked reports whether the marks or the journal know the partition. They do not if its directory
// was moved here, and the log then starts at its first segment. After a crash, an unknown log may
// also belong to a newly created `os` topic that lost its first segments.
//
// A log directory without marks has never had a clean shutdown, so its journal has every log that
// was truncated. In such a directory, a log with entries in its leader epoch file comes from
// elsewhere, and a log without entries was created here.
func (p *partition) tracked() bool {
	return p.Marks[p.id] != nil || len(p.Journal.Items[p.id]) > 0 || p.NoMarks && len(p.hadEpoch) == 0
}

// beganAt reports whether the log had nothing below base at its last clean shutdown. After such a
// shutdown the leader epoch file, which moves with the partition directory, starts at the log start
// offset.
func (p *partition) beganAt(base int64) bool {
	return len(p.hadEpoch) > 0 && p.hadEpoch[0].Offset >= base
}

// resumable reports whether the segments that the resume point lists exist.
func (p *partition) resumable(s *scanned) bool {
	x := p.resume
	for i := range x.Segments {
		seg := &x.Segments[i]
		last := i == len(x.Segments)-1
		if !last && x.Segments[i+1].Base <= p.start {
			continue // deleted
		}
		k := slices.IndexFunc(p.files, func(f File) bool { return f.Base == seg.Base })
		switch {
		case k < 0 && seg.Size == 0:
			p.files = append(p.files, File{Base: seg.Base}) // an empty segment needs no file
		case !last && (k < 0 || p.files[k].Size != seg.Size) && p.exchanged():
			mark.Hit("log.recovery-after-segment-swap")
			return p.resumable(s)
		case k < 0 || p.files[k].Size < seg.Size:
			s.hole = true
			return false
		}
	}
	return true
}

// closedOf returns the closed segments of the resume point that are not deleted.
func (p *partition) closedOf(x *journal.Resume) []seglog.Segment {
	var closed []seglog.Segment
	for i, seg := range x.Segments[:len(x.Segments)-1] {
		if x.Segments[i+1].Base > p.start {
			closed = append(closed, seg)
		}
	}
	return closed
}

// from returns the files whose base offsets are at least base.
func (p *partition) from(base int64) []File {
	slices.SortFunc(p.files, func(a, b File) int { return int(min(1, max(-1, a.Base-b.Base))) })
	i, _ := slices.BinarySearchFunc(p.files, base, func(f File, base int64) int { return int(min(1, max(-1, f.Base-base))) })
	return p.files[i:]
}

// mergeEpochs returns the epochs of the resume point, followed by the later ones from the file. If the log was
// empty at the resume point, its last epoch may be that of deleted records, and another may have begun at the same
// offset.
func mergeEpochs(known, file []seglog.EpochStart, end int64) []seglog.EpochStart {
	merged := seglog.NewEpochCache(known)
	for _, e := range file {
		if e.Offset >= end && e.Epoch > merged.Latest().Epoch {
			merged = merged.Assign(e.Epoch, e.Offset)
		}
	}
	return merged.Entries()
}

// scanSegment continues the scan with f, after the part that info describes. done means that the
// log ends here.
func (p *partition) scanSegment(s *scanned, f File, info seglog.Segment) (done bool, err error) {
	if err := s.scanner.Begin(info); err != nil {
		cut, _ := isCut(err)
		s.cut, s.readTail = cut, true
		return true, nil
	}
	s.tail.begin(f.Base, info.Size, s.scanner.Next())
	re := &rebuiltIndex{base: f.Base, from: info.Size, next: s.scanner.Next()}
	// The entry with the largest timestamp so far may have been only in memory when the process
	// stopped.
	re.times = append(re.times, seglog.TimeEntry{Timestamp: info.MaxTimestamp, Offset: info.MaxTimestampOffset})
	s.rebuilt = append(s.rebuilt, re)
	if f.Size > info.Size {
		s.readTail = true
		done, err = p.scanFile(s, f, info.Size, re)
	}
	s.segments = append(s.segments, s.scanner.Segment())
	return done, err
}

// scanFile passes the batches of f to the scanner, starting at position at.
func (p *partition) scanFile(s *scanned, f File, at int64, re *rebuiltIndex) (done bool, err error) {
	file, err := p.Disk.FS.OpenRead(p.Path + "/" + seglog.FileName(f.Base, seglog.LogSuffix))
	if err != nil {
		return false, err
	}
	defer func() { err = cmp.Or(err, file.Close()) }()
	p.markDirty(seglog.FileName(f.Base, seglog.LogSuffix))
	pooled := p.buffers.Get().(*[]byte)
	defer p.buffers.Put(pooled)
	buf := *pooled
	for at < f.Size {
		n := min(int64(len(buf)), f.Size-at)
		chunk := buf[:n]
		if _, err := file.ReadAt(chunk, at); err != nil && !errors.Is(err, io.EOF) {
			return false, err
		}
		p.Scanned.Add(n)
		used, cut := s.step(chunk, re)
		if cut != nil {
			s.cut = cut
			return true, nil
		}
		if used == 0 {
			need := batch.ClaimedSize(chunk)
			if at+n >= f.Size || need > f.Size-at {
				s.cut = s.scanner.Torn(f.Size - at)
				mark.Hit("log.torn-batch")
				if !p.Clean && f.Base == p.files[len(p.files)-1].Base {
					s.unfinished, err = unfinishedBatch(file, at, f.Size, s.scanner.Next(), buf)
				}
				return true, err
			}
			mark.Hit("log.batch-exceeds-recovery-buffer")
			buf = make([]byte, max(need, 2*int64(len(buf))))
		}
		at += int64(used)
	}
	return false, nil
}

// step passes the whole batches of chunk to the scanner and returns their size.
func (s *scanned) step(chunk []byte, re *rebuiltIndex) (used int, cut *seglog.CutError) {
	for used < len(chunk) {
		r, n, err := s.scanner.Step(chunk[used:])
		if errors.Is(err, batch.ErrPartial) {
			return used, nil
		}
		if err != nil {
			cut, ok := isCut(err)
			if !ok {
				cut = s.scanner.Torn(int64(len(chunk) - used))
			}
			return used, cut
		}
		used += n
		s.tail.pass(int64(n), s.scanner.Next(), s.proved)
		if r.HasIndex {
			re.index = append(re.index, r.Index)
		}
		if r.HasTime {
			re.times = append(re.times, r.Time)
		}
		if r.HasAborted {
			re.aborted = append(re.aborted, r.Aborted)
		}
	}
	return used, nil
}
