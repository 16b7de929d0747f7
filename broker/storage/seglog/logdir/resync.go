package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
)

// NFS and thin volumes report a full disk only when the pages of a file are synced. The kernel then treats
// those pages as clean, so a second sync would succeed without writing them. Such a sync is therefore
// repeated only after the batches have been read, verified and written again.

// syncedBytes tracks how much of a segment is durable.
type syncedBytes struct {
	rewriting longlock.Lock // held by a rewrite or a truncation

	mu sync.Mutex
	// end is the size at the start of the last successful sync. from is an earlier such size, or 0. No checksum
	// covers the offset of a batch, so a rewrite starts with a durable batch that proves the later offsets.
	from, end   int64
	truncations int
}

// syncStart is the state of a segment at the start of a sync.
type syncStart struct {
	from, size  int64
	truncations int
}

func (s *segment) beginSync() syncStart {
	b := &s.synced
	b.mu.Lock()
	defer b.mu.Unlock()
	return syncStart{from: b.from, size: s.size.Load(), truncations: b.truncations}
}

// endSync records a successful sync.
func (s *segment) endSync(start syncStart) {
	b := &s.synced
	b.mu.Lock()
	defer b.mu.Unlock()
	if start.truncations == b.truncations && start.size > b.end {
		b.from = b.end
		b.end = start.size
	}
}

// truncateFile truncates f, the segment's file.
func (s *segment) truncateFile(f vfs.File, size int64) error {
	b := &s.synced
	b.rewriting.Lock()
	defer b.rewriting.Unlock()
	b.mu.Lock()
	b.truncations++
	if size < b.end {
		b.from, b.end = 0, 0
	}
	b.mu.Unlock()
	return s.p.d.retryWhileFull(func() error { return f.Truncate(size) })
}

// resync completes a sync that has failed with full, a lack of space. It waits until there is space.
func (s *segment) resync(start syncStart, full error) error {
	if s.tail.Load() != nil { // its direct writes exclude all other writes
		return full
	}
	err := s.p.d.pauseWhileFull(func() error { return s.rewriteAndSync(start, full) })
	if err != nil && !vfs.IsFull(err) {
		// The result does not wrap full, which callers would take for a temporary failure.
		return fmt.Errorf("%s, and the unsynced batches cannot be written again: %w", full.Error(), err)
	}
	return err
}

// rewriteAndSync makes one attempt of resync. It returns full if the attempt must be repeated.
func (s *segment) rewriteAndSync(start syncStart, full error) (err error) {
	s.synced.rewriting.Lock()
	defer s.synced.rewriting.Unlock()
	// A descriptor of its own keeps other syncs from consuming the errors of these writes.
	f, err := s.p.d.cfg.FS.Open(s.Name(seglog.LogSuffix))
	if err == nil {
		defer func() { err = cmp.Or(err, f.Close()) }()
	}
	if s.unlinked() {
		return nil
	}
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err != nil {
		return err
	}
	now := s.beginSync()
	if now.size != size { // an append or a truncation is in progress
		return full
	}
	if now.truncations != start.truncations {
		start.from = 0
	}
	if err := s.rewriteBatches(f, start.from, size); err != nil {
		return err
	}
	return s.p.d.disk.Sync(f, durable.PromiseSegment)
}

// rewriteChunkBytes is the size of the writes of rewriteBatches, unless a batch is larger.
const rewriteChunkBytes = 1 << 20

// rewriteBatches verifies the batches in the bytes [from, to) of f, and writes them back.
func (s *segment) rewriteBatches(f vfs.File, from, to int64) error {
	next := int64(-1) // the offset of the next batch, if it is known
	if from == 0 {
		next = s.base
	}
	for size := int64(rewriteChunkBytes); from < to; {
		chunk := make([]byte, min(size, to-from))
		if err := durable.ReadTwice(f, chunk, make([]byte, len(chunk)), from); err != nil {
			return err
		}
		valid := 0
		for valid < len(chunk) {
			h, b, _, err := batch.Next(chunk[valid:])
			if errors.Is(err, batch.ErrPartial) && from+int64(len(chunk)) < to {
				break
			}
			inOrder := next < 0 || seglog.Follows(next, h.BaseOffset, h.LastOffset())
			if err != nil || !inOrder || batch.CheckCRC(b) != nil {
				return fmt.Errorf("the page cache has lost the batch at position %d; "+
					"free some space and restart the node, which restores it from the journal", from+int64(valid))
			}
			next = h.NextOffset()
			valid += len(b)
		}
		if valid == 0 {
			size *= 2
			continue
		}
		if _, err := f.WriteAt(chunk[:valid], from); err != nil {
			return err
		}
		from += int64(valid)
	}
	return nil
}
