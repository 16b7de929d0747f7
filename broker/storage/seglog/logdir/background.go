package logdir

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/inbox"
)

// background is the lane for work that no client waits for: closing and removing segments, syncing the files of
// `os` topics, writing moldau.marks, recycling journal blocks, and writing Kafka's checkpoints.
type background struct {
	d     *Dir
	in    *inbox.Inbox[job]
	done  chan struct{}
	wants atomic.Uint32
	timer clock.Timer

	marks      journal.Table
	marksSize  int64 // bytes of moldau.marks when it was last written
	lastMarks  clock.Mono
	lastSync   clock.Mono
	lastChecks clock.Mono
	lastStale  clock.Mono
	detached   []*segment // removed from their logs, but not yet renamed
	growth     growth
	removals   []removal
	removing   chan error         // receives the result of the running removal; nil if there is none
	unsynced   *recovery.Unsynced // work left by recovery; nil once it is done
	pending    []job              // taken from the inbox, but not yet started
	noSpace    bool               // the last checkpoint ran out of disk space

	deletionsForgotten uint64 // the number of deletions that the journal no longer mentions
}

// jobKind is the kind of a job.
type jobKind uint8

const (
	jobCloseSegment jobKind = iota + 1
	jobDetachedSegment
	jobRemoveDir
	jobForget
	jobCall
)

// job is one piece of background work.
type job struct {
	kind     jobKind
	segment  *segment
	pin      vfs.File // jobCloseSegment: the segment's file, which the job releases; nil for none
	snapshot []byte   // jobCloseSegment: producer snapshot at base
	base     int64
	next     *segment             // jobCloseSegment: the segment at base, or nil
	cuts     int64                // jobCloseSegment: Partition.cuts at the roll
	p        *Partition           // jobRemoveDir
	stays    bool                 // jobRemoveDir: keep the directory on disk
	id       kafka.TopicPartition // jobForget
	call     func() error
	result   chan error
}

// The want flags are work that another lane has requested or that is due. Each tick handles all
// pending flags together.
const (
	wantJournal uint32 = 1 << iota // recycle journal blocks
	wantBlock                      // create another journal block
	wantMarks                      // write moldau.marks
	wantSync                       // sync files of `os` topics
)

const (
	// backgroundInboxMax is the maximum number of queued jobs.
	backgroundInboxMax = 1 << 20
	// tickInterval is how often the lane checks for due work.
	tickInterval = 100 * time.Millisecond
	// staleInterval is how long the file of an old segment stays open at least after its last use.
	staleInterval = 15 * time.Second
)

func newBackground(d *Dir) *background {
	b := &background{d: d, in: inbox.New[job](backgroundInboxMax), done: make(chan struct{})}
	now := d.cfg.Clock.Mono()
	b.lastMarks, b.lastSync, b.lastChecks, b.lastStale = now, now, now, now
	b.timer = d.cfg.Clock.NewTimer(tickInterval)
	return b
}

// put queues a job. The numbers of segments and partitions limit the number of jobs.
func (b *background) put(j job) { b.in.Offer(j) }

// want requests that work be done soon.
func (b *background) want(what uint32) {
	if b.wants.Or(what)&what == 0 {
		b.in.Offer(job{})
	}
}

// call runs fn on the lane after all previously queued jobs.
func (b *background) call(fn func() error) error {
	result := make(chan error, 1)
	if !b.in.Offer(job{kind: jobCall, call: fn, result: result}) {
		return ErrClosed
	}
	select {
	case err := <-result:
		return err
	case <-b.done:
		return ErrClosed
	}
}

func (b *background) loop() {
	defer close(b.done)
	defer b.timer.Stop()
	defer func() { _ = b.dropDraft() }() // only an unclean stop leaves a draft, and recovery removes it
	woken := false
	if !b.d.cfg.lazyJournal {
		woken = b.prepare()
	}
	var jobs []job
	for open := true; open; woken = false {
		if !woken {
			select {
			case <-b.in.Wake():
			case <-b.timer.C():
				b.timer.Reset(tickInterval)
			}
		}
		// Drain the inbox, because it wakes this goroutine only once after it is closed.
		for jobs, open = b.in.Take(jobs); len(jobs) > 0; jobs, open = b.in.Take(jobs) {
			b.pending = jobs
			b.workPending()
			select {
			case <-b.timer.C(): // on a slow disk, rolls may keep the inbox from ever becoming empty
				b.timer.Reset(tickInterval)
				b.workDue()
			default:
			}
		}
		if !open {
			return
		}
		b.workDue()
	}
}

// workDue runs a tick, and then the calls that the tick has taken from the inbox.
func (b *background) workDue() {
	if !b.d.failed() {
		err := b.tick()
		if err != nil {
			b.d.fail(err)
		}
		if b.d.ordersWait.Swap(false) {
			b.d.lane.in.Offer(laneMsg{call: (*lane).retryWaiting})
		}
	}
	b.workPending()
}

// prepare creates the reserve and the first journal block, before the first commit needs them. It
// reports whether it has consumed a wakeup of the inbox.
func (b *background) prepare() (woken bool) {
	err := b.d.disk.Reserve.Fill()
	if started := b.d.cfg.Started; started != nil && err == nil {
		select {
		case <-started:
		case <-b.in.Wake():
			woken = true
		case <-b.timer.C():
			b.timer.Reset(tickInterval)
		}
	}
	if err == nil {
		_, err = b.grow(1)
	}
	if err != nil {
		b.d.fail(err)
	}
	return woken
}

// workPending runs the pending jobs in order.
func (b *background) workPending() {
	for len(b.pending) > 0 {
		var next []job
		next, b.pending = b.split(b.pending)
		b.work(next)
	}
}

// split returns the jobs that run next, and the others. Only jobs that close segments run together.
func (b *background) split(jobs []job) (next, rest []job) {
	n := 1
	for n < min(len(jobs), b.d.cfg.SyncLanes) && jobs[0].kind == jobCloseSegment && jobs[n].kind == jobCloseSegment {
		n++
	}
	return jobs[:n], jobs[n:]
}

// workSegments runs all segment and partition jobs that were queued so far, in the middle of other
// work. Calls stay pending until that work is done.
func (b *background) workSegments() {
	queued, _ := b.in.Take(nil)
	jobs := slices.Concat(b.pending, queued)
	b.pending = nil
	for len(jobs) > 0 {
		var next []job
		next, jobs = b.split(jobs)
		if next[0].kind == jobCall {
			b.pending = append(b.pending, next[0])
		} else {
			b.work(next)
		}
	}
}

// work runs one job, or several that close segments.
func (b *background) work(jobs []job) {
	var err error
	j := &jobs[0]
	switch j.kind {
	case jobCloseSegment:
		err = b.unlessFailed(func() error { return b.d.closeSegments(jobs) })
		for _, closed := range jobs {
			if closed.pin != nil {
				closed.segment.release()
			}
		}
	case jobDetachedSegment:
		b.detached = append(b.detached, j.segment)
		if !b.marks.Changed {
			err = b.unlessFailed(b.renameDetached)
		}
	case jobRemoveDir:
		b.removeLater(j.p, j.stays)
	case jobForget:
		b.marks.Remove(j.id)
	case jobCall:
		j.result <- j.call()
	}
	if err != nil {
		b.d.fail(err)
	}
}

func (b *background) unlessFailed(fn func() error) error {
	if b.d.failed() {
		return nil
	}
	return fn()
}

// tick performs the work that is due.
func (b *background) tick() error {
	now := b.d.cfg.Clock.Mono()
	if err := cmp.Or(b.removeDue(now), b.d.disk.Reserve.Fill()); err != nil {
		return err
	}
	b.d.repeatProbe()
	b.d.writeBack.start()
	if now.Sub(b.lastStale) >= staleInterval {
		b.lastStale = now
		_ = b.d.handles.CloseStale() // the error is irrelevant: acknowledged bytes were synced while the files were in use
	}
	wants := b.wants.Swap(0)
	if now.Sub(b.lastSync) >= b.d.cfg.BackgroundSyncInterval {
		b.lastSync = now
		wants |= wantSync
	}
	if b.marksDue(now) {
		wants |= wantMarks
	}
	if wants&wantBlock != 0 || b.growth.due(now) {
		grown, err := b.grow(blocksAhead)
		if err != nil {
			return err
		}
		if !grown {
			wants |= wantJournal
		}
	}
	if wants&wantMarks != 0 && b.unsynced != nil {
		wants |= wantJournal
	}
	if wants&(wantJournal|wantMarks) != 0 {
		b.lastMarks = now
	}
	if wants&(wantJournal|wantMarks|wantSync) != 0 {
		if err := b.checkpoint(wants); err != nil {
			return err
		}
	}
	if now.Sub(b.lastChecks) >= b.d.cfg.CheckpointInterval {
		b.lastChecks = now
		return b.writeCheckpoints()
	}
	return nil
}

const (
	// marksRate is the number of bytes of moldau.marks that may be written per MarksInterval.
	marksRate = 128 << 10
	// marksIntervalsMax limits the wait of a large file, for which the files of deleted segments also wait.
	marksIntervalsMax = 60
	// marksShare is the multiple of the file's size that must be appended before moldau.marks is
	// written early.
	marksShare = 8
)

// marksDue reports whether it is time to write moldau.marks. A large file is written less often,
// because it lists every producer of every partition and the append lane is paused while it copies
// the producers of changed partitions. The file is also written whenever the journal must be
// emptied.
func (b *background) marksDue(now clock.Mono) bool {
	interval := b.d.cfg.MarksInterval * time.Duration(min(1+b.marksSize/marksRate, marksIntervalsMax))
	return now.Sub(b.lastMarks) >= interval || b.d.sinceMarks.Load() >= max(b.d.cfg.MarksBytes, marksShare*b.marksSize)
}
