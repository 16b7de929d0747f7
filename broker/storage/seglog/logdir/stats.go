package logdir

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
)

// counters are written by the lanes.
type counters struct {
	turns, appends, appendedBytes atomic.Uint64
	directSyncs, commits          atomic.Uint64
	journalBytes, backgroundSyncs atomic.Uint64
	marksWritten, segmentsDeleted atomic.Uint64
	deletions                     atomic.Uint64 // partitions deleted
	partitionDirs                 atomic.Uint64 // partition directories created or renamed
	commitTurns                   atomic.Uint64 // of the committer, with records
	commitTime                    atomic.Int64  // the duration of those turns
}

// Stats is a snapshot of the directory's counters.
type Stats struct {
	Turns, Appends, AppendedBytes uint64 // of the append lane
	DirectSyncs                   uint64 // files synced for acknowledgements
	JournalCommits, JournalBytes  uint64
	BackgroundSyncs               uint64
	MarksWritten                  uint64 // times that moldau.marks was written
	SegmentsDeleted               uint64
	PendingBytes                  int64 // of `sync` topics, written and not yet durable
	OpenFiles                     int   // .log files
	Partitions                    int
	Tails                         int    // partitions that keep their newest bytes in memory
	TailBytes                     uint64 // written from there without the page cache
	// Folders counts the partition directories that were created or renamed for removal. A caller
	// that waits for many of them can use it to see that the disk is making progress.
	Folders uint64
	// OldestSyncMs is how long the committer's current turn has completed no sync, in ms, or 0 if there
	// is no turn.
	OldestSyncMs int64
	// FullMs is how long appends or partition creations have been failing for lack of space, in ms.
	// It is 0 if none has failed within fullFor.
	FullMs int64
	// StalledMs is how long the committer or the append lane has been waiting for the disk without
	// progress, in ms. Above moldau.disk.stall.ms the disk counts as stalled.
	StalledMs int64
}

// fullFor is how long a log directory counts as full after the last write that found no space. A
// replica that rejects appends retries every second.
const fullFor = 5 * time.Second

// spaceWatch tracks how long writes have been failing for lack of space.
type spaceWatch struct {
	mu          sync.Mutex
	short       bool
	began, last clock.Mono
}

// noteFailure records a write that found no space, and reports whether it starts a new shortage.
func (w *spaceWatch) noteFailure(now clock.Mono) (begins bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if begins = !w.short || now.Sub(w.last) > fullFor; begins {
		w.began = now
	}
	w.short, w.last = true, now
	return begins
}

// full returns how long there has been no space, or 0 if there is space.
func (w *spaceWatch) full(now clock.Mono) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.short || now.Sub(w.last) > fullFor {
		return 0
	}
	return max(now.Sub(w.began), time.Millisecond)
}

// SyncTimes returns the number of the committer's turns that made records durable, and their total duration.
func (d *Dir) SyncTimes() (turns uint64, total time.Duration) {
	return d.counters.commitTurns.Load(), time.Duration(d.counters.commitTime.Load())
}

// AppendedBytes returns Stats.AppendedBytes. It is cheaper than Stats.
func (d *Dir) AppendedBytes() uint64 { return d.counters.appendedBytes.Load() }

// Full reports whether a write has recently failed for lack of space.
func (d *Dir) Full() bool { return d.space.full(d.cfg.Clock.Mono()) > 0 }

// Stats returns a snapshot of the counters.
func (d *Dir) Stats() Stats {
	c := &d.counters
	s := Stats{
		Turns: c.turns.Load(), Appends: c.appends.Load(), AppendedBytes: c.appendedBytes.Load(),
		DirectSyncs: c.directSyncs.Load(), JournalCommits: c.commits.Load(), JournalBytes: c.journalBytes.Load(),
		BackgroundSyncs: c.backgroundSyncs.Load(), MarksWritten: c.marksWritten.Load(),
		SegmentsDeleted: c.segmentsDeleted.Load(), OpenFiles: d.handles.Opened(), Folders: c.partitionDirs.Load(),
	}
	s.Tails, s.TailBytes = d.tails.Stats()
	d.committer.mu.Lock()
	s.PendingBytes = d.committer.backlog
	d.committer.mu.Unlock()
	d.mu.Lock()
	s.Partitions = len(d.parts)
	d.mu.Unlock()
	now := d.cfg.Clock.Mono()
	if since := d.committer.started.Load(); since != 0 {
		s.OldestSyncMs = now.Sub(clock.Mono(since)).Milliseconds()
	}
	s.FullMs = d.space.full(now).Milliseconds()
	s.StalledMs = d.Stalled().Milliseconds()
	return s
}
