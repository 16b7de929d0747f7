package logdir

import (
	"errors"
	"math"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// A turn with small appends to many partitions goes through the journal. The commit and the segment
// writes are independent, so the committer gets the items first and the lane writes the segments
// during the commit. The committer waits for both before it reports completions (Durable never
// overtakes Written) and before it runs a call, and therefore before a block can be recycled.
//
// A write that fails after its bytes were committed leaves journal entries that the log never had.
// A truncation in a synced commit voids them before the failure is reported, and therefore before
// their offsets are reused.

// writing is the list of writes of a turn that writes during its commit. The lane and its helper
// goroutines share it.
type writing struct {
	runs    []run
	next    atomic.Int64
	helpers sync.WaitGroup
}

// run is the appends of one partition to its active segment.
type run struct {
	p     *Partition
	s     *segment
	ops   []seglog.Op
	bytes int64
	flush bool
	done  bool  // the write returned
	err   error // of the write
	take  error // of Partition.account
}

// runsPerClaim is the number of runs that a writer claims at a time.
const runsPerClaim = 16

// writeDuringCommit executes the turn's plain appends if they cover enough partitions to go through
// the journal. It does nothing while space or descriptors are short, because retrying producers
// would fill the journal with void entries.
func (l *lane) writeDuringCommit() {
	now := l.d.cfg.Clock.Mono()
	if l.d.failed() || l.d.space.full(now) > 0 || l.d.noFiles.full(now) > 0 {
		return
	}
	files := 0 // copying to a tail takes less time than the handoff
	for _, p := range l.touched {
		if !l.plain(p) {
			continue
		}
		l.plains = append(l.plains, p)
		if !p.hasTail() {
			files++
		}
	}
	if files > max(0, l.d.cfg.fewFiles()) {
		l.commitWhileWriting()
	}
	clear(l.plains)
	l.plains = l.plains[:0]
}

// plain reports whether all operations of p are small appends that continue its active segment.
func (l *lane) plain(p *Partition) bool {
	t := &p.lane
	if t.rejecting || t.lost || t.item != nil || p.deleted.Load() || p.options.Load().Durability != kafka.DurabilitySync {
		return false
	}
	if t.hasUnsynced() {
		return false
	}
	base, position, next := t.active().Base, t.active().Size, t.end
	for i := range t.queue {
		ap := &t.queue[i].Append
		n := len(ap.Data.Bytes)
		if t.queue[i].Kind != seglog.OpAppend || ap.Roll != nil || n == 0 || n > l.d.cfg.InlineBytesMax ||
			ap.Segment != base || ap.Position != position || ap.FirstOffset != next {
			return false
		}
		position, next = position+int64(n), ap.LastOffset+1
	}
	return len(t.queue) > 0 && position-t.active().Size <= runBytesMax
}

// commitWhileWriting hands the plain appends to the committer, writes them, and reports the
// completions.
func (l *lane) commitWhileWriting() {
	w, c := &l.writing, l.d.committer
	w.next.Store(0)
	for _, p := range l.plains {
		segs, ops := p.segments(), p.lane.queue
		r := run{p: p, s: segs[len(segs)-1], ops: ops}
		it := l.item(p)
		it.share(r.s, ops)
		r.bytes = it.bytes
		w.runs = append(w.runs, r)
	}
	c.handAhead(l, w)
	voids := l.executeWriting(w)
	l.void(voids)
	for i := range w.runs {
		r := &w.runs[i]
		for k := range r.ops {
			r.ops[k].Append.Data.Release()
		}
		clear(r.ops)
		r.p.lane.queue = r.p.lane.queue[:0]
	}
	clear(w.runs)
	w.runs = w.runs[:0]
	c.awaitSpace()
}

// executeWriting writes the runs and accounts for them. It reports completions for the runs that
// were written and returns the others.
func (l *lane) executeWriting(w *writing) (voids []void) {
	c, finished := l.d.committer, false
	defer func() {
		if !finished { // the simulated process crashed
			l.d.fail(ErrOffline)
		}
		c.finishAhead()
	}()
	l.writeRuns(w)
	c.closeWriting()
	w.helpers.Wait()
	voids = l.accountWriting(w)
	l.sendCompletions()
	finished = true
	return voids
}

// helpWriting starts another goroutine on the remaining runs, since the committer is about to wait for the disk.
func (c *committer) helpWriting() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.writing; w != nil && w.next.Load()+runsPerClaim < int64(len(w.runs)) {
		w.helpers.Add(1)
		go func() {
			defer w.helpers.Done()
			c.d.lane.writeRuns(w)
		}()
	}
}

// closeWriting prevents new helper goroutines from starting.
func (c *committer) closeWriting() {
	c.mu.Lock()
	c.writing = nil
	c.mu.Unlock()
}

// writeRuns claims and writes runs until none is left. The writes are short system calls, between
// which the Go scheduler does not switch goroutines. If all CPUs were writing, the committer would
// notice the end of its sync only after the last write. writeRuns therefore yields every few runs.
func (l *lane) writeRuns(w *writing) {
	var bufs [][]byte
	for {
		end := int(w.next.Add(runsPerClaim))
		if end-runsPerClaim >= len(w.runs) {
			return
		}
		for i := end - runsPerClaim; i < min(end, len(w.runs)); i++ {
			l.writeRun(&w.runs[i], &bufs)
			l.d.laneProgressed()
		}
		runtime.Gosched()
	}
}

// writeRun writes one run and applies it to the partition's own state.
func (l *lane) writeRun(r *run, bufs *[][]byte) {
	r.err = l.store(r.s, r.ops, r.p.lane.active().Size, bufs)
	if r.err == nil {
		r.flush, r.take = r.p.account(r.s, r.ops)
	}
	r.done = true
}

// void is a run that was handed to the committer but not written.
type void struct {
	p      *Partition
	result seglog.Done
}

// accountWriting applies the runs to the lane's state. D stays below any failed write.
func (l *lane) accountWriting(w *writing) (voids []void) {
	for i := range w.runs {
		r := &w.runs[i]
		if !r.done { // the simulated process crashed
			r.err = ErrOffline
		}
		if r.err == nil {
			l.accounted(r.p, r.s, len(r.ops), r.bytes, r.flush, r.take)
			continue
		}
		r.p.voidFrom.Store(r.p.lane.end)
		voids = append(voids, void{p: r.p, result: l.failed(r.p, &r.ops[0].Append, r.err)})
	}
	return voids
}

// void durably voids the journal entries of appends that could not be written, and then reports
// their failure.
func (l *lane) void(voids []void) {
	if len(voids) == 0 {
		return
	}
	cuts := make([]cutOp, len(voids))
	for i := range voids {
		cuts[i] = cutOp{p: voids[i].p, op: seglog.Op{Kind: seglog.OpTruncate, Offset: voids[i].p.lane.end}}
	}
	err := l.d.committer.call(func(c *committer) error {
		err := c.commitCuts(cuts)
		for i := range cuts {
			if err == nil {
				cuts[i].p.voidFrom.Store(math.MaxInt64)
			}
		}
		return err
	})
	if errors.Is(err, errJournalFull) {
		l.voids = append(l.voids, voids...)
		l.d.ordersWait.Store(true)
		return
	}
	if err != nil {
		l.d.fail(err)
	}
	for i := range voids {
		l.addCompletion(voids[i].p, voids[i].result)
	}
	l.sendCompletions()
}
