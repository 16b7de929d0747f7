package logdir

import (
	"cmp"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// committer makes appends durable. It is one goroutine that works in turns. A turn takes everything
// that the append lane has handed over since the last turn, so appends accumulate while a sync runs
// (group commit). Turns and truncations never overlap, so a sync that started before a truncation
// cannot vouch for bytes written after it.
type committer struct {
	d    *Dir
	wake chan struct{}
	done chan struct{}

	mu      sync.Mutex
	space   sync.Cond // waits for backlog to shrink
	wrote   sync.Cond // waits for written to grow
	waiting []*item
	spare   []*item // finished items, for the append lane to reuse
	calls   []*commitCall
	backlog int64 // bytes written and not durable, of `sync` topics
	inline  int64 // part of backlog that is held in memory for the journal
	closing bool
	// ahead counts the turns that the lane handed over before writing their bytes to the segments.
	// written counts how many of those turns it has written since. writing is the turn in between,
	// if any.
	ahead, written uint64
	writing        *writing

	// Only the committer's goroutine uses the following fields.
	j                 journalWriter
	needs             uint64 // value of ahead when the turn was taken
	turnOf            []*item
	startsPending     bool         // log start offsets of the turn are waiting for journal space
	marks             []*Partition // partitions whose D has no mark yet
	committing        []syncMark   // the marks of the commit in progress
	direct, journaled []*item      // the results of split, kept for their memory
	marksAt           clock.Mono   // when the first of those was queued
	timer             clock.Timer
	armed             bool
	started           atomic.Int64 // monotonic time of the start or the last progress of the turn, 0 for none
}

// commitState is the committer's state for a partition.
type commitState struct {
	durable int64 // D
	marked  int64 // the newest S written
	queued  bool  // in marks
}

// commitCall runs on the committer's goroutine, between turns.
type commitCall struct {
	fn   func(*committer) error
	done chan struct{}
	err  error
}

const (
	// backlogBytesMax is the number of written but not yet durable bytes at which the append lane
	// waits for the committer.
	backlogBytesMax = 256 << 20
	// inlineBacklogMax is the maximum number of bytes held in memory for the journal. Beyond it,
	// the segment files are synced instead.
	inlineBacklogMax = 64 << 20
	// markDelay is how long a mark may stay unwritten: the 100 ms of the replication contract,
	// minus time for the commit.
	markDelay = 90 * time.Millisecond
)

func newCommitter(d *Dir) *committer {
	c := &committer{d: d, wake: make(chan struct{}, 1), done: make(chan struct{})}
	c.space.L, c.wrote.L = &c.mu, &c.mu
	c.j.d = d
	c.timer = d.cfg.Clock.NewTimer(time.Hour)
	c.timer.Stop()
	return c
}

// handOver gives the lane's items to the committer.
func (c *committer) handOver(l *lane) {
	if len(l.handed) == 0 {
		return
	}
	c.mu.Lock()
	c.handOverLocked(l)
	c.mu.Unlock()
}

// handOverLocked is handOver with the lock held.
func (c *committer) handOverLocked(l *lane) {
	for _, p := range l.handed {
		it := p.lane.item
		p.lane.item = nil
		c.backlog += it.bytes
		if p.pending == nil {
			p.pending = it
			c.waiting = append(c.waiting, it)
		} else {
			c.inline -= int64(p.pending.inline)
			p.pending.merge(it)
			c.retire(it)
			it = p.pending
		}
		if c.inline+int64(it.inline) > bound.Of[int64]("log.inline-backlog-bytes", inlineBacklogMax, 1, 4096) {
			it.goDirect()
		}
		c.inline += int64(it.inline)
	}
	clear(l.handed)
	l.handed = l.handed[:0]
	l.spare = append(l.spare, c.spare[:min(len(c.spare), spareItemsMax-len(l.spare))]...)
	clear(c.spare)
	c.spare = c.spare[:0]
	c.signal()
}

// awaitSpace blocks the append lane while the backlog is at its limit. Shards never wait for it.
func (c *committer) awaitSpace() {
	c.mu.Lock()
	for c.backlog >= bound.Of[int64]("log.backlog-bytes", backlogBytesMax, 1, 16384) && !c.d.failed() && !c.closing {
		c.space.Wait()
	}
	c.mu.Unlock()
}

// handAhead is like handOver for items whose bytes w has yet to write to the segments.
func (c *committer) handAhead(l *lane, w *writing) {
	c.mu.Lock()
	c.ahead++
	c.writing = w
	c.handOverLocked(l)
	c.mu.Unlock()
}

// finishAhead completes a handAhead: the writes have succeeded or failed.
func (c *committer) finishAhead() {
	now := c.d.cfg.Clock.Mono()
	c.mu.Lock()
	if c.written < c.needs {
		restartWait(&c.started, now)
	}
	c.written = c.ahead
	c.mu.Unlock()
	c.wrote.Broadcast()
}

// awaitWritten waits until the bytes of all the turn's items are written. If the node has died they
// will never be written, so the goroutine exits.
func (c *committer) awaitWritten() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.written < c.needs {
		if c.d.cfg.Life.Ended() {
			runtime.Goexit()
		}
		c.wrote.Wait()
	}
}

func (c *committer) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// call runs fn on the committer's goroutine, after everything handed over so far is durable, and returns its
// error. It must not be called from that goroutine.
func (c *committer) call(fn func(*committer) error) error {
	call := &commitCall{fn: fn, done: make(chan struct{}), err: ErrOffline}
	c.mu.Lock()
	if c.closing {
		c.mu.Unlock()
		return ErrClosed
	}
	c.calls = append(c.calls, call)
	c.signal()
	c.mu.Unlock()
	life.Receive(c.d.cfg.Life, call.done)
	return call.err
}

// stop stops the goroutine once no work is waiting.
func (c *committer) stop() {
	c.mu.Lock()
	c.closing = true
	c.signal()
	c.space.Broadcast()
	c.mu.Unlock()
	<-c.done
}

func (c *committer) loop() {
	defer close(c.done)
	defer c.timer.Stop()
	for {
		due := false
		select {
		case <-c.wake:
		case <-c.timer.C():
			c.armed, due = false, true
			if c.marksDelay() > 0 { // a turn has already written the marks that the timer was set for
				due = false
				c.arm()
			}
		}
		calls, closing := c.take()
		if due && len(c.turnOf) == 0 { // the load has ended
			c.j.buf.release()
		}
		err := c.turn(due)
		for _, call := range calls {
			if err == nil && !c.d.failed() {
				call.err = call.fn(c)
			}
			close(call.done)
		}
		if closing && len(calls) == 0 {
			return
		}
		if closing {
			c.signal()
		}
	}
}

// take moves the waiting items into the current turn.
func (c *committer) take() (calls []*commitCall, closing bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turnOf, c.waiting = c.waiting, c.turnOf
	for _, it := range c.turnOf {
		it.p.pending = nil
		c.inline -= int64(it.inline)
	}
	c.needs = c.ahead
	calls, c.calls = c.calls, nil
	return calls, c.closing
}

// turn makes the taken items durable. If marksDue is set, it also writes the waiting marks.
func (c *committer) turn(marksDue bool) error {
	err := c.d.Err()
	if err == nil {
		began := c.d.cfg.Clock.Mono()
		c.started.Store(int64(began) | 1)
		if err = c.makeDurable(marksDue); err != nil {
			c.d.fail(err)
		}
		c.started.Store(0)
		if len(c.turnOf) > 0 {
			c.d.counters.commitTime.Add(int64(c.d.cfg.Clock.Mono().Sub(began)))
			c.d.counters.commitTurns.Add(1)
		}
	}
	c.awaitWritten() // calls may run only after the append lane has also finished writing
	var bytes int64
	for _, it := range c.turnOf {
		bytes += it.bytes
		it.release()
	}
	c.mu.Lock()
	c.backlog -= bytes
	invariant.Expect(c.backlog >= 0, "the committer's backlog is negative")
	for _, it := range c.turnOf {
		c.retire(it)
	}
	c.mu.Unlock()
	clear(c.turnOf)
	c.turnOf = c.turnOf[:0]
	if bytes > 0 || err != nil {
		c.space.Broadcast()
	}
	return err
}

// makeDurable syncs the turn's files or commits their bytes to the journal, and then reports the
// completions.
func (c *committer) makeDurable(marksDue bool) error {
	c.startsPending = false
	direct, journaled := c.split(c.direct[:0], c.journaled[:0])
	defer func() {
		c.direct = reuse.Emptied(direct)
		c.journaled = reuse.Emptied(journaled)
	}()
	if len(journaled) == 0 && !(marksDue && len(c.marks) > 0 && !c.j.reservedForCuts()) {
		if err := c.syncFiles(direct); err != nil {
			return err
		}
	} else if err := c.syncBoth(direct, journaled); err != nil {
		return err
	}
	// Durable must come after Written, and a block that is closed now must have its bytes in the segments.
	c.awaitWritten()
	if err := c.d.Err(); err != nil {
		return err
	}
	c.complete()
	return nil
}

// syncBoth commits through the journal while the files of direct are synced.
func (c *committer) syncBoth(direct, journaled []*item) error {
	if len(direct) == 0 {
		return c.commitItems(journaled)
	}
	filesErr := make(chan error, 1)
	go func() {
		err := ErrOffline
		defer func() { filesErr <- err }()
		err = c.syncFiles(direct)
	}()
	return cmp.Or(c.commitItems(journaled), <-filesErr)
}

// commitItems makes items durable through the journal, or without it if it is full.
func (c *committer) commitItems(items []*item) error {
	err := c.commit(content{items: items}, durable.PromiseCommit)
	if err == nil {
		c.wantRoom(false)
	}
	if errors.Is(err, errJournalFull) {
		return c.withoutJournal(items)
	}
	return err
}

// commit writes what to the journal, together with the marks that are waiting.
func (c *committer) commit(what content, promise durable.Promise) error {
	if c.startsPending && len(what.cuts) > 0 { // a log start offset from before a truncation must not be committed after it
		return c.j.full()
	}
	if err := c.addMarks(&what); err != nil {
		return err
	}
	if len(what.items)+len(what.cuts)+len(what.marks) == 0 { // the waiting marks belonged to deleted partitions
		return nil
	}
	late, err := c.j.commit(what, promise)
	for i := range late {
		c.queueMark(late[i].p)
	}
	c.committing = reuse.Emptied(c.committing)
	c.arm()
	return err
}

// withoutJournal handles items that do not fit into a full journal by syncing their files
// individually. Only the journal can record a log start offset, so those items wait for a later
// turn.
func (c *committer) withoutJournal(items []*item) error {
	var direct []*item
	c.mu.Lock()
	for _, it := range items {
		if len(it.entries) > 0 {
			it.goDirect()
			direct = append(direct, it)
		}
		if it.logStart < 0 {
			continue
		}
		c.startsPending = true
		later := &item{p: it.p, upTo: -1, logStart: it.logStart, reportStart: it.reportStart, detached: it.detached}
		it.logStart, it.reportStart, it.detached = -1, false, nil
		if it.p.pending == nil {
			it.p.pending = later
			c.waiting = append(c.waiting, later)
		} else {
			it.p.pending.merge(later)
		}
	}
	c.mu.Unlock()
	return c.syncFiles(direct)
}

// wantRoom asks the background lane for blank blocks. It also requests that full blocks be emptied
// if there are many, or if the journal is full and may not grow.
func (c *committer) wantRoom(full bool) {
	grows := c.j.mayGrow()
	c.j.overflowed = c.j.overflowed || (full && grows)
	switch urgency := c.j.need(blocksAhead); {
	case urgency == needNone, c.d.cfg.lazyJournal && !full:
	case urgency != needLater || c.j.pieceDue():
		c.d.background.want(wantBlock)
	}
	if full && !grows || len(c.j.closed) >= c.d.recycleBlocks() {
		c.d.background.want(wantJournal)
	}
}

// addMarks adds the marks of earlier turns, which are the partitions' D. They keep waiting if they
// would use the space reserved for truncations and log start offsets.
func (c *committer) addMarks(what *content) error {
	if len(c.marks) == 0 || c.j.reservedForCuts() {
		return nil
	}
	marks := c.committing[:0]
	for _, p := range c.marks {
		if !p.deleted.Load() {
			marks = append(marks, syncMark{p: p, s: p.commit.durable})
		}
	}
	if len(marks) > 0 && what.size()+int64(len(marks))*journal.MarkItemLen > c.j.spare() {
		if err := c.j.extend(); errors.Is(err, errJournalFull) {
			return nil
		} else if err != nil {
			return err
		}
	}
	c.committing = marks
	what.marks = marks
	c.dropMarks()
	return nil
}

// dropMarks discards the waiting marks, so that the timer causes no more commits.
func (c *committer) dropMarks() {
	for _, p := range c.marks {
		p.commit.queued = false
	}
	clear(c.marks)
	c.marks = c.marks[:0]
}

// syncFiles syncs the items' segments, and the partition directories of new segments.
func (c *committer) syncFiles(items []*item) error {
	c.awaitWritten() // a sync covers only earlier writes
	var segs []*segment
	for _, it := range items {
		segs = append(segs, it.segments...)
	}
	return durable.Parallel(len(segs), c.d.cfg.SyncLanes, func(i int) error {
		s := segs[i]
		if s.unlinked() {
			return nil
		}
		c.d.counters.directSyncs.Add(1)
		defer c.d.committerProgressed()
		return c.d.unlessUnlinked(s, c.d.syncSegment(s, durable.PromiseSegment, durable.PromiseSegmentEntry))
	})
}

// complete queues the completions for the turn's items.
func (c *committer) complete() {
	for _, it := range c.turnOf {
		if len(it.entries) == 0 {
			for _, s := range it.segments {
				s.journaledIn = 0
			}
		}
		if it.tailed {
			it.noteJournaled()
		}
		c.d.writeBack.note(it)
		if it.upTo >= 0 {
			c.durable(it.p, min(it.upTo, it.p.voidFrom.Load()))
		}
		if it.logStart >= 0 {
			it.p.start.Store(it.logStart)
			c.d.startsChanged.Store(true)
		}
		if it.reportStart {
			c.addCompletion(it.p, seglog.Done{Kind: seglog.LogStarted, UpTo: it.logStart})
		}
		for _, s := range it.detached {
			c.d.background.put(job{kind: jobDetachedSegment, segment: s})
		}
	}
	c.send()
	c.arm()
}

// durable raises D.
func (c *committer) durable(p *Partition, upTo int64) {
	if upTo > p.commit.durable {
		p.commit.durable = upTo
	}
	if p.commit.durable != p.commit.marked {
		c.queueMark(p)
	}
	p.commit.marked = p.commit.durable
	c.addCompletion(p, seglog.Done{Kind: seglog.Durable, UpTo: upTo})
}

// queueMark schedules the partition's D to be written as its mark.
func (c *committer) queueMark(p *Partition) {
	if p.commit.queued {
		return
	}
	if len(c.marks) == 0 {
		c.marksAt = c.d.cfg.Clock.Mono()
	}
	p.commit.queued = true
	c.marks = append(c.marks, p)
}

func (c *committer) addCompletion(p *Partition, d seglog.Done) {
	if b := p.bound.Load(); b != nil {
		b.box.commit = append(b.box.commit, Completion{Key: b.key, Done: d})
	}
}

// send delivers the completions to the sinks.
func (c *committer) send() {
	for _, b := range c.d.outboxes() {
		if len(b.commit) > 0 {
			b.sink.DiskDone(b.commit)
			b.commit = reuse.Emptied(b.commit)
		}
	}
}

// arm starts the timer if marks are waiting.
func (c *committer) arm() {
	if len(c.marks) > 0 && !c.armed {
		delay := c.marksDelay()
		if delay <= 0 { // the journal had no room for the marks
			delay = markDelay
		}
		c.armed = true
		c.timer.Reset(delay)
	}
}

// marksDelay returns how much longer the waiting marks may be delayed.
func (c *committer) marksDelay() time.Duration {
	if len(c.marks) == 0 {
		return 0
	}
	return c.marksAt.Add(markDelay).Sub(c.d.cfg.Clock.Mono())
}

// syncSegment makes a segment's bytes and its directory entry durable.
func (d *Dir) syncSegment(s *segment, bytes, entry durable.Promise) error {
	fsys := d.cfg.FS
	if s.size.Load() == 0 { // do not wait for a descriptor for an empty segment; see unlessUnlinked
		fsys = d.files
	}
	f, err := s.acquire(fsys)
	if err != nil {
		return err
	}
	err = s.syncs.do(func() error { return d.disk.Sync(f, bytes) })
	s.release()
	if err == nil && !s.entryDurable.Load() {
		if err = d.disk.SyncDir(s.p.path(), entry); err == nil {
			s.entryDurable.Store(true)
		}
	}
	return err
}
