package seglog

import (
	"errors"
	"fmt"
	"sort"

	"github.com/moldau/moldau/broker/storage/batch"
)

// Scanner validates a log during recovery (section 5 of the replication contract). The caller
// passes it the batches in order, starting at the recovery point, and it reports where the log must
// be truncated. It computes the segments, index entries, epochs and producer state for the valid
// batches. It reads no files.
//
// Invariant: every batch below Next, in the segments started so far, is valid.
type Scanner struct {
	cfg     ScanConfig
	file    EpochCache // the leader-epoch file
	found   EpochCache // the file's entries below the scan, plus the epochs of scanned batches
	epoch   int32      // of the last batch, -1 before the first
	next    int64
	segment Segment
	cleaned bool // the cleaner has removed records from a scanned batch
}

// ScanConfig describes the starting point of a scan.
type ScanConfig struct {
	Next          int64        // offset that the first batch must have
	IndexInterval int64        // index.interval.bytes
	Epochs        []EpochStart // the leader epoch file, unmodified
	// EpochsFrom is the offset from which the leader epoch file is authoritative. Entries below a
	// log start offset have been removed or moved up to that offset.
	EpochsFrom int64
	// Producers is the producer table as of Next, which the scan updates. If it is nil, the scan
	// does not track producers.
	Producers *ProducerTable
	// Whole is set if the log has no batches below Next. Producers may then list transactions as
	// open whose markers the cleaner has since removed.
	Whole bool
}

// Scanned is the result of scanning one valid batch.
type Scanned struct {
	Batch   Batch
	Index   IndexEntry // for the segment's .index, if HasIndex
	Time    TimeEntry  // for its .timeindex, if HasTime
	Aborted AbortedTxn // for its .txnindex, if HasAborted

	HasIndex, HasTime, HasAborted bool
}

// CutReason is the reason for truncating a log.
type CutReason uint8

const (
	// CutTorn means that the data ends in the middle of a batch.
	CutTorn CutReason = iota + 1
	// CutHeader means that the batch header is invalid.
	CutHeader
	// CutMagic means that the data is not a batch of message format version 2.
	CutMagic
	// CutChecksum means that the CRC does not match the data.
	CutChecksum
	// CutGap means that the offset is not the expected next offset.
	CutGap
	// CutEpochFell means that the leader epoch is lower than that of the previous batch.
	CutEpochFell
	// CutEpochContradicts means that the leader epoch file has a different epoch at that offset.
	CutEpochContradicts
)

func (r CutReason) String() string {
	names := [...]string{"", "torn", "header", "magic", "checksum", "gap", "epoch-fell", "epoch-contradicts"}
	return names[r]
}

// CutError describes the first failed check and the end of the valid log before it.
type CutError struct {
	Reason   CutReason
	Offset   int64 // log end offset
	Segment  int64 // base offset of the segment that contains the end
	Position int64 // valid bytes in that segment
	Detail   string
}

func (e *CutError) Error() string {
	return fmt.Sprintf("log ends at %d (segment %d, byte %d): %s: %s", e.Offset, e.Segment, e.Position, e.Reason, e.Detail)
}

// NewScanner returns a new Scanner. Call Begin next.
func NewScanner(cfg ScanConfig) *Scanner {
	file := NewEpochCache(cfg.Epochs)
	s := &Scanner{cfg: cfg, file: file, found: file.TruncateEnd(cfg.Next), next: cfg.Next}
	s.epoch = s.found.Latest().Epoch
	return s
}

// Begin continues the scan with the next segment. The segment is either empty, or ends at Next and
// has seg.Size bytes that are known to be valid.
func (s *Scanner) Begin(seg Segment) error {
	if seg.Size == 0 && !Follows(s.next, seg.Base, seg.Base) || seg.Base > s.next {
		return s.cut(CutGap, "segment %d follows offset %d", seg.Base, s.next)
	}
	s.segment = seg
	return nil
}

// Step validates the first batch of chunk and returns its size. The error is a *CutError, or
// batch.ErrPartial if chunk ends within the batch. After batch.ErrPartial the caller passes more
// bytes, or calls Torn at the end of the file.
func (s *Scanner) Step(chunk []byte) (Scanned, int, error) {
	h, b, _, err := batch.Next(chunk)
	switch {
	case errors.Is(err, batch.ErrPartial):
		return Scanned{}, 0, err
	case errors.Is(err, batch.ErrMagic):
		return Scanned{}, 0, s.cut(CutMagic, "%v", err)
	case err != nil:
		return Scanned{}, 0, s.cut(CutHeader, "%v", err)
	}
	if err := batch.CheckCRC(b); err != nil {
		return Scanned{}, 0, s.cut(CutChecksum, "%v", err)
	}
	d, err := ReadBatch(&h, b)
	if err != nil {
		return Scanned{}, 0, s.cut(CutHeader, "%v", err)
	}
	if !s.cleaned && d.Compacted && s.validate(&d) == nil {
		s.reachCleaned()
	}
	scanned, err := s.Batch(&d)
	return scanned, len(b), err
}

// reachCleaned handles the first batch with removed records. The cleaner stays below the last stable
// offset, so all transactions that started before this batch have ended. Their markers follow, unless
// none of their batches is left.
func (s *Scanner) reachCleaned() {
	if s.cleaned = true; s.cfg.Whole && s.cfg.Producers != nil {
		s.cfg.Producers.endDeleted(s.cfg.Next)
	}
}

// Torn returns the error for a file that ends within the batch at Next.
func (s *Scanner) Torn(left int64) *CutError {
	return s.cut(CutTorn, "incomplete batch of %d bytes", left)
}

// Batch validates the next batch from its description. Its header, magic and checksum must already
// be verified. The error is a *CutError.
func (s *Scanner) Batch(b *Batch) (Scanned, error) {
	if cut := s.validate(b); cut != nil {
		return Scanned{}, cut
	}
	r := Scanned{Batch: *b}
	r.Index, r.HasIndex, r.Time, r.HasTime = s.segment.addIndexed(b, s.cfg.IndexInterval)
	if s.cfg.Producers != nil {
		r.Aborted, r.HasAborted = s.cfg.Producers.Append(b)
	}
	if b.LeaderEpoch >= 0 {
		s.found = s.found.Assign(b.LeaderEpoch, b.BaseOffset)
	}
	s.epoch, s.next = b.LeaderEpoch, b.LastOffset()+1
	return r, nil
}

// validate returns nil if the batch continues the log.
func (s *Scanner) validate(b *Batch) *CutError {
	switch {
	case b.BaseOffset < 0 || b.LastOffsetDelta < 0 || b.LastOffset() < b.BaseOffset || b.LastOffset()+1 < 0:
		return s.cut(CutHeader, "offset %d with delta %d", b.BaseOffset, b.LastOffsetDelta)
	case !Follows(s.next, b.BaseOffset, b.LastOffset()):
		return s.cut(CutGap, "batch at offset %d, want %d", b.BaseOffset, s.next)
	case b.LastOffset()-s.segment.Base > 1<<31-1:
		return s.cut(CutGap, "offset %d does not fit segment %d", b.LastOffset(), s.segment.Base)
	case b.LeaderEpoch < s.epoch:
		return s.cut(CutEpochFell, "batch at offset %d has leader epoch %d after %d", b.BaseOffset, b.LeaderEpoch, s.epoch)
	case !s.agrees(b):
		return s.cut(CutEpochContradicts, "batch at offsets %d to %d has leader epoch %d, which contradicts the leader epoch file",
			b.BaseOffset, b.LastOffset(), b.LeaderEpoch)
	}
	return nil
}

// agrees reports whether the batch is consistent with the leader epoch file. A batch between two
// entries must have the epoch of the first. A batch before the first entry must have a lower epoch,
// and a batch after the last entry must have at least its epoch.
func (s *Scanner) agrees(b *Batch) bool {
	if b.BaseOffset < s.cfg.EpochsFrom {
		return true
	}
	entries := s.file.Entries()
	i := sort.Search(len(entries), func(i int) bool { return entries[i].Offset > b.BaseOffset })
	if i < len(entries) && b.LastOffset() >= entries[i].Offset {
		return false // the batch extends into the next epoch
	}
	switch {
	case len(entries) == 0:
		return true
	case i == 0:
		return b.LeaderEpoch < entries[0].Epoch
	case i == len(entries):
		return b.LeaderEpoch >= entries[i-1].Epoch
	}
	return b.LeaderEpoch == entries[i-1].Epoch
}

func (s *Scanner) cut(reason CutReason, format string, args ...any) *CutError {
	return &CutError{
		Reason: reason, Offset: s.next, Segment: s.segment.Base, Position: s.segment.Size, Detail: fmt.Sprintf(format, args...),
	}
}

// Segment returns the current segment as scanned so far.
func (s *Scanner) Segment() Segment { return s.segment }

// Next returns the offset after the last valid batch.
func (s *Scanner) Next() int64 { return s.next }

// LastEpoch returns the leader epoch of the last valid batch, or -1.
func (s *Scanner) LastEpoch() int32 { return s.epoch }

// EpochAtEnd returns the epoch that the leader epoch file has at Next, or -1.
func (s *Scanner) EpochAtEnd() int32 { return s.file.EpochOf(s.next) }

// Epochs returns the leader epochs below Next. It omits the file's entries at or above Next, whose
// batches were removed or never existed.
func (s *Scanner) Epochs() []EpochStart { return s.found.Entries() }
