package logdir

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// AbortedTransactions lists the aborted transactions that overlap [from, upTo). ErrOutOfRange means
// that the segment that contained from has been removed, so its transactions are unknown.
func (p *Partition) AbortedTransactions(from, upTo int64) (list []seglog.AbortedTxn, err error) {
	err = p.retried(func(segs []*segment) error {
		if from < segs[0].base {
			return p.wrapRead(fmt.Errorf("aborted transactions from offset %d: %w", from, ErrOutOfRange))
		}
		list, err = abortedIn(segs, from, upTo)
		return p.wrapRead(err)
	})
	return list, err
}

// abortedIn implements AbortedTransactions for the given segments.
func abortedIn(segs []*segment, from, upTo int64) ([]seglog.AbortedTxn, error) {
	var list []seglog.AbortedTxn
	for _, s := range segmentsFrom(segs, from) {
		txns, err := s.abortedTransactions()
		if err != nil {
			return nil, err
		}
		for _, t := range txns {
			if t.LastOffset >= from && t.FirstOffset < upTo {
				list = append(list, t)
			}
			if t.LastStableOffset >= upTo {
				return list, nil
			}
		}
	}
	return list, nil
}

const (
	// abortedSkippedMax limits the batch headers that one call of FirstRecord reads.
	abortedSkippedMax = 1000
	// abortedWindow is the number of offsets whose aborted transactions are loaded together.
	abortedWindow = 100_000
)

// abortedFilter recognizes aborted batches during a forward scan. It reads transaction indexes only
// if the scan meets a transactional batch.
type abortedFilter struct {
	segs    []*segment
	txns    []seglog.AbortedTxn // of the current window
	upTo    int64               // the end of that window
	skipped int
	err     error
}

// skip reports whether the scan skips a transactional batch.
func (f *abortedFilter) skip(producerID, offset int64) bool {
	if offset >= f.upTo {
		f.upTo = offset + bound.Of[int64]("log.aborted-window", abortedWindow, 1, 16)
		f.txns, f.err = abortedIn(f.segs, offset, f.upTo)
	}
	f.skipped++
	return f.skipped <= abortedSkippedMax && slices.ContainsFunc(f.txns, func(t seglog.AbortedTxn) bool {
		return t.ProducerID == producerID && t.FirstOffset <= offset && offset <= t.LastOffset
	})
}

// abortedTransactions returns the entries of the segment's transaction index, including those that wait in memory.
func (s *segment) abortedTransactions() ([]seglog.AbortedTxn, error) {
	for s.aborts.Load() != abortsNone {
		waiting := s.abortsWait.Load()
		txns, err := s.abortedInFile(waiting != nil)
		if s.abortsWait.Load() != waiting {
			continue // the file was written concurrently
		}
		if err == nil && waiting != nil {
			txns = slices.Concat(txns, missingFromFile(txns, *waiting))
		}
		return txns, err
	}
	return nil, nil
}

// missingFromFile returns the waiting entries that are not in the file. Some waiting entries may
// already have been written.
func missingFromFile(txns, waiting []seglog.AbortedTxn) []seglog.AbortedTxn {
	if len(txns) == 0 {
		return waiting
	}
	last := txns[len(txns)-1].LastOffset
	i := slices.IndexFunc(waiting, func(t seglog.AbortedTxn) bool { return t.LastOffset > last })
	if i < 0 {
		return nil
	}
	return waiting[i:]
}

// abortedInFile reads the entries in the file. If other entries are waiting to be written, the file
// may end with a partial entry.
func (s *segment) abortedInFile(others bool) ([]seglog.AbortedTxn, error) {
	b, err := vfs.ReadFile(s.p.d.files, s.Name(seglog.TxnIndexSuffix), durable.SmallFileMax)
	if list := s.exchanged.Load(); list != nil {
		return *list, nil // the file may be deleted or belong to another segment
	}
	if err != nil {
		if durable.IgnoreMissing(err) != nil {
			return nil, err
		}
		if s.unlinked() {
			return nil, ErrOutOfRange
		}
		if !others {
			s.aborts.CompareAndSwap(abortsUnknown, abortsNone)
		}
		return nil, nil
	}
	if others {
		b = b[:len(b)/seglog.TxnEntryLen*seglog.TxnEntryLen]
	}
	txns, err := seglog.ParseTxnIndex(b)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return txns, nil
}

// keepAborts copies the transaction indexes of the outgoing segments into memory, for readers that still use the
// old list of segments.
func (x *exchange) keepAborts() error {
	for _, s := range x.replaced {
		txns, err := s.abortedTransactions()
		if err != nil {
			return fmt.Errorf("%w: %w", errNotBegun, err)
		}
		s.exchanged.Store(&txns)
	}
	return nil
}

// dropAborts undoes keepAborts if the segments are not replaced after all.
func (x *exchange) dropAborts() {
	for _, s := range x.replaced {
		s.exchanged.Store(nil)
	}
}
