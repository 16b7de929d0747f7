package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// The append lane writes an entry to the segment's transaction index right after the marker that
// aborts a transaction. On a full disk the marker may still fit while the entry does not, even with
// the reserve. The entry then waits in memory, where readers find it, and the lane retries before
// each write of the marks.
//
// Recovery reads no batches below the marks. Until the entry is written, the partition's marks
// therefore do not advance and the journal's blocks are not reused. Recovery then finds the marker
// above the old marks and rebuilds the entry.

// addAborts adds aborted transactions to the transaction index of s.
func (d *Dir) addAborts(s *segment, txns []seglog.AbortedTxn) error {
	if waiting := s.abortsWait.Load(); waiting != nil {
		txns = slices.Concat(*waiting, txns)
	}
	s.abortsWait.Store(&txns)
	s.aborts.Store(abortsSome)
	_, err := d.writeAborts(s)
	return err
}

// writeAborts writes a segment's waiting entries. It reports false if the disk has no space for them.
func (d *Dir) writeAborts(s *segment) (written bool, err error) {
	waiting := s.abortsWait.Load()
	if waiting == nil {
		return true, nil
	}
	if err := d.appendTxnIndex(s, *waiting); errors.Is(err, vfs.ErrNoSpace) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	s.abortsWait.Store(nil)
	return true, nil
}

// appendTxnIndex appends either all of the entries to the segment's transaction index or none of
// them.
func (d *Dir) appendTxnIndex(s *segment, txns []seglog.AbortedTxn) error {
	var buf []byte
	for _, t := range txns {
		buf = seglog.AppendTxnEntry(buf, t)
	}
	f, err := durable.OpenOrCreate(&d.disk.Reserve, s.Name(seglog.TxnIndexSuffix))
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil {
		_, err = f.WriteAt(buf, size)
	}
	if errors.Is(err, vfs.ErrNoSpace) {
		if cut := d.retryWhileFull(func() error { return f.Truncate(size) }); cut != nil {
			// The result must not match vfs.ErrNoSpace, because a retry would append after the partial entry.
			err = fmt.Errorf("remove a partial entry: %s", cut.Error())
		}
	}
	return cmp.Or(err, f.Close())
}

// writeAborts writes the waiting entries of all the partition's segments, and reports whether it
// succeeded.
func (l *lane) writeAborts(p *Partition) bool {
	segs := p.segments()
	for _, s := range p.lane.aborts {
		if s.abortsWait.Load() == nil || !slices.Contains(segs, s) { // the segment was truncated or deleted
			continue
		}
		written, err := l.d.writeAborts(s)
		if err != nil {
			l.d.fail(err)
		}
		if !written {
			return false
		}
	}
	return true
}

// cutWaitingAborts drops the waiting entries whose markers are at or above offset.
func (s *segment) cutWaitingAborts(offset int64) {
	waiting := s.abortsWait.Load()
	if waiting == nil {
		return
	}
	left := slices.DeleteFunc(slices.Clone(*waiting), func(t seglog.AbortedTxn) bool { return t.LastOffset >= offset })
	if len(left) == 0 {
		s.abortsWait.Store(nil)
		return
	}
	s.abortsWait.Store(&left)
}
