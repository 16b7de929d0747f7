package logdir

import (
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/handles"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/segfile"
	"github.com/moldau/moldau/broker/storage/tail"
	"github.com/moldau/moldau/disk/vfs"
)

// segment represents the files of one segment. Readers find it in the partition's published list,
// and the append lane writes it.
type segment struct {
	p    *Partition
	base int64
	// end is the base offset of the next segment. It is set when the segment is detached from the
	// log.
	end int64
	// producersSaved is set once a file has the producer state at end. The background lane owns it.
	producersSaved bool
	// cleaned is set if this process created the segment in an exchange, so positions cached
	// elsewhere do not apply to it.
	cleaned bool
	// size is the number of .log bytes visible to readers. It covers only whole batches.
	size atomic.Int64
	// entryDurable is set once the directory entry of .log is synced.
	entryDurable atomic.Bool
	// aborts is the known state of the transaction index: abortsUnknown, abortsNone or abortsSome.
	aborts atomic.Int32
	// abortsWait holds the entries not yet written to the transaction index: see writeaborts.go.
	abortsWait atomic.Pointer[[]seglog.AbortedTxn]
	// exchanged is a copy of the transaction index, taken before an exchange may remove the file.
	exchanged atomic.Pointer[[]seglog.AbortedTxn]
	// holes lists the known corrupt bytes, and is nil if there are none: see corruption.go.
	holes atomic.Pointer[[]Hole]
	// suspect is set if a reader has requested a check of the segment.
	suspect atomic.Bool
	// dense records which bytes consumers can receive unexamined.
	dense denseBytes

	// tail holds the newest bytes in memory. It is nil unless the partition was busy: see tails.go.
	tail atomic.Pointer[tail.Tail]

	// pin keeps .log open while the segment is active. The append lane owns it, and a roll passes
	// it to the job that closes the segment.
	pin vfs.File

	// journaledIn is the newest journal block with bytes of this segment that no later sync of the
	// file covers, or 0. The committer owns it.
	journaledIn uint64
	listedIn    uint64 // the block whose segment list includes this segment

	sinceWriteBack int64 // journaled bytes; the committer owns it
	writeBackDue   bool  // the lock of Dir.writeBack guards it

	index  segfile.Index
	handle handles.Handle // of .log
	syncs  fileSyncs      // of .log
	synced syncedBytes    // of .log
}

// States of a segment's transaction index. A reader that finds no file may set abortsNone, unless
// the lane has concurrently set abortsSome.
const (
	abortsUnknown int32 = iota
	abortsNone
	abortsSome
)

// Base implements segfile.Segment.
func (s *segment) Base() int64 { return s.base }

// Size implements segfile.Segment.
func (s *segment) Size() int64 { return s.size.Load() }

// Name implements segfile.Segment.
func (s *segment) Name(suffix string) string {
	return s.p.path() + "/" + seglog.FileName(s.base, suffix)
}

// Cleaned implements segfile.Segment.
func (s *segment) Cleaned() bool { return s.cleaned }

// EndsBelow implements segfile.Segment.
func (s *segment) EndsBelow(upTo int64) bool {
	segs := s.p.segments()
	i := segmentAt(segs, upTo-1)
	return i >= 0 && segs[i].base > s.base
}

// NextAt implements segfile.Segment.
func (s *segment) NextAt(upTo int64) int64 {
	segs := s.p.segments()
	if i := segmentAt(segs, s.base); i >= 0 && i+1 < len(segs) {
		return min(upTo, segs[i+1].base)
	}
	return upTo
}

// reader returns a reader for the first size bytes of f, the segment's .log.
func (s *segment) reader(fsys vfs.FS, f vfs.File, size int64) segfile.Reader {
	r := segfile.NewReader(fsys, s, &s.index, f, size)
	r.Avoid(s.holes.Load())
	return r
}

// flushIndexes writes the index entries that wait in memory: see segfile.Index.Flush.
func (s *segment) flushIndexes(fsys vfs.FS, final bool) error { return s.index.Flush(fsys, s, final) }

// acquire opens the segment's existing .log and keeps it open until release. After the segment is
// detached from the log, acquire succeeds only while another user has the file open.
func (s *segment) acquire(fsys vfs.FS) (vfs.File, error) {
	return s.p.d.handles.Acquire(&s.handle, func() (vfs.File, error) { return s.withTail(fsys.Open(s.Name(seglog.LogSuffix))) })
}

// acquireNew is like acquire but creates the file if necessary.
func (s *segment) acquireNew(fsys vfs.FS) (vfs.File, error) {
	return s.p.d.handles.Acquire(&s.handle, func() (vfs.File, error) {
		return s.withTail(durable.OpenOrCreate(fsys, s.Name(seglog.LogSuffix)))
	})
}

func (s *segment) release() { s.p.d.handles.Release(&s.handle) }

// forget records that the segment's files are no longer part of the log. Readers that have .log
// open can continue.
func (s *segment) forget() { s.p.d.handles.Forget(&s.handle) }

// unlinked reports whether forget was called.
func (s *segment) unlinked() bool { return s.handle.Forgotten() }

// inUse reports whether .log is acquired and not yet released.
func (s *segment) inUse() bool { return s.p.d.handles.Users(&s.handle) > 0 }
