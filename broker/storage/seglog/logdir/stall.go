package logdir

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/clock"
)

// A disk is stalled if it completes nothing, not if a turn is long. One turn can create, sync or truncate
// thousands of files. If that counted as a stall, the leaderships would move, the former leader would truncate
// thousands of logs, and they would move again.

// writeWatch detects a hung write without reading the clock for each write. It notices when a count of
// operations stops increasing during a turn.
type writeWatch struct {
	began atomic.Int64 // monotonic time of the start or the last progress of the append lane's turn, 0 for none

	mu    sync.Mutex
	count uint64     // at the last check
	moved clock.Mono // when that count was first seen
}

// stalled returns how long the lane has completed nothing in its current turn.
func (w *writeWatch) stalled(now clock.Mono, count uint64) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if count != w.count {
		w.count = count
		w.moved = now
	}
	began := w.began.Load()
	if began == 0 {
		return 0
	}
	return now.Sub(max(clock.Mono(began), w.moved))
}

// restartWait sets the start of a turn to now, unless the turn has ended.
func restartWait(began *atomic.Int64, now clock.Mono) {
	if old := began.Load(); old != 0 {
		began.CompareAndSwap(old, int64(now)|1)
	}
}

// laneProgressed records that the append lane has completed an operation on a file.
func (d *Dir) laneProgressed() { restartWait(&d.writes.began, d.cfg.Clock.Mono()) }

// committerProgressed records the same for the committer, for which the append lane may be waiting.
func (d *Dir) committerProgressed() {
	now := d.cfg.Clock.Mono()
	restartWait(&d.committer.started, now)
	restartWait(&d.writes.began, now)
}

// eachCut runs a step of all truncations in parallel.
func (l *lane) eachCut(cuts []cutOp, step func(*cutOp) error) error {
	return durable.Parallel(len(cuts), l.d.cfg.SyncLanes, func(i int) error {
		defer l.d.laneProgressed()
		return step(&cuts[i])
	})
}

// Stalled returns Stats.StalledMs as a duration. It is cheaper than Stats.
func (d *Dir) Stalled() time.Duration {
	now := d.cfg.Clock.Mono()
	stalled := d.writes.stalled(now, d.counters.appends.Load()+d.counters.partitionDirs.Load())
	if d.committer.awaitsLane() {
		return stalled
	}
	if since := d.committer.started.Load(); since != 0 {
		stalled = max(stalled, now.Sub(clock.Mono(since)))
	}
	return stalled
}

// awaitsLane reports whether the turn cannot end before the append lane has written its bytes.
func (c *committer) awaitsLane() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.written < c.needs
}

// CheckStall reports whether the disk has been stalled for longer than limit, and logs each change.
func (d *Dir) CheckStall(limit time.Duration) bool {
	stalled := d.Stalled() > limit
	if d.stallLogged.Swap(stalled) != stalled {
		d.cfg.Events.Emit(stallChanged{Dir: d.cfg.Path, Stalled: stalled})
	}
	return stalled
}
