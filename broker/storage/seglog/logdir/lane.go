package logdir

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/inbox"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// laneMsg is a message to the append lane. It holds either the operations of one shard turn, or a
// call that runs between turns after all earlier operations have been executed.
type laneMsg struct {
	orders *[]Order // from Dir.orderLists
	call   func(*lane)
}

// lane is the append lane: one goroutine that executes the shards' operations.
type lane struct {
	d       *Dir
	in      *inbox.Inbox[laneMsg]
	done    chan struct{}
	touched []*Partition // partitions with operations left in this turn
	changed []*Partition // partitions changed since the last marks
	cuts    []cutOp      // truncations of this turn, executed together
	waiting []*Partition // partitions whose truncations wait for journal space or for a replay
	voids   []void       // voids that wait for journal space
	calls   []func(*lane)
	handed  []*Partition // partitions with an item for the committer
	plains  []*Partition // partitions of a turn that writes during its commit
	writing writing      // the writes of such a turn
	spare   []*item
	bufs    [][]byte
	now     clock.Mono    // start of the turn
	replays chan struct{} // one element for each running replay of producer state
}

// laneInboxMax is the limit for Put. Operations arrive through Offer, because the request memory
// budget has already admitted their bytes.
const laneInboxMax = 1 << 20

func (l *lane) loop() {
	defer close(l.done)
	var msgs []laneMsg
	for open := true; open; {
		<-l.in.Wake()
		// Drain the inbox, because it wakes this goroutine only once after it is closed.
		for msgs, open = l.in.Take(msgs); len(msgs) > 0; msgs, open = l.in.Take(msgs) {
			l.turn(msgs)
		}
	}
	l.endWaits()
}

// turn handles all waiting messages.
func (l *lane) turn(msgs []laneMsg) {
	l.d.counters.turns.Add(1)
	for i := range msgs {
		if list := msgs[i].orders; list != nil {
			for k := range *list {
				l.queue((*list)[k].P, &(*list)[k].Op)
			}
			clear(*list)
			l.d.orderLists.Put(list)
		}
		if msgs[i].call != nil {
			l.calls = append(l.calls, msgs[i].call)
		}
	}
	l.now = l.d.cfg.Clock.Mono()
	l.d.writes.began.Store(int64(l.now) | 1)
	l.execute()
	for _, call := range l.calls { // they can wait for the disk too
		call(l)
	}
	l.d.writes.began.Store(0)
	clear(l.calls)
	l.calls = l.calls[:0]
}

func (l *lane) queue(p *Partition, op *seglog.Op) {
	p.lane.queue = append(p.lane.queue, *op)
	l.touch(p)
}

func (l *lane) touch(p *Partition) {
	if !p.lane.touched {
		p.lane.touched = true
		l.touched = append(l.touched, p)
	}
}

// execute drains the queues. The truncations of all partitions run together, after the operations
// queued before them and before the operations queued after them.
func (l *lane) execute() {
	l.writeDuringCommit()
	for len(l.touched) > 0 {
		for _, p := range l.touched {
			l.partition(p)
		}
		l.sendCompletions()
		l.d.committer.handOver(l)
		l.d.committer.awaitSpace()
		left := l.touched[:0]
		for _, p := range l.touched {
			if len(p.lane.queue) > 0 && !p.lane.waits && !p.lane.held(0) {
				left = append(left, p)
			} else {
				p.lane.touched = false
			}
		}
		clear(l.touched[len(left):])
		l.touched = left
		if len(l.cuts) > 0 {
			l.cut()
			l.sendCompletions()
		}
	}
}

// held reports whether operation n must wait for the end of an exchange, because it would truncate
// or delete segments whose files are being renamed.
func (t *laneState) held(n int) bool {
	k := t.queue[n].Kind
	return t.exchanging && (k == seglog.OpTruncate || k == seglog.OpRestartAt || k == seglog.OpDeleteSegments)
}

// partition executes the operations of p up to the next truncation.
func (l *lane) partition(p *Partition) {
	t := &p.lane
	if t.waits {
		return
	}
	n := 0
	for n < len(t.queue) {
		if t.held(n) {
			t.queue = append(t.queue[:0], t.queue[n:]...)
			return
		}
		op := &t.queue[n]
		n++
		if l.d.failed() || p.deleted.Load() || t.lost {
			l.failOp(p, op)
			continue
		}
		if t.rejecting && op.Kind != seglog.OpResume {
			op.Append.Data.Release()
			continue
		}
		switch op.Kind {
		case seglog.OpAppend:
			n += l.appendRun(p, t.queue[n-1:]) - 1
		case seglog.OpTruncate, seglog.OpRestartAt:
			l.cuts = append(l.cuts, cutOp{p: p, op: *op})
			t.queue = append(t.queue[:0], t.queue[n:]...)
			return
		case seglog.OpDeleteSegments:
			l.deleteSegments(p, op.Bases)
		case seglog.OpLogStart:
			l.logStart(p, op.Offset)
		case seglog.OpSync:
			l.item(p).force(t)
		case seglog.OpResume:
			l.resume(p, op.Offset)
		case seglog.OpExpire:
			if t.expire(op.Wall, op.Offset, p.hw.Load()) {
				l.change(p)
			}
		}
	}
	clear(t.queue)
	t.queue = t.queue[:0]
}

// failOp handles an operation that arrives after the log directory went offline, the log failed or
// the partition was deleted. It reports Failed, but only for the first such operation.
func (l *lane) failOp(p *Partition, op *seglog.Op) {
	err := l.d.Err()
	if err == nil {
		err = fmt.Errorf("%s-%d: %w", p.topic, p.id.Partition, ErrNotFound)
	}
	l.failOpWith(p, op, err)
}

// failOpWith is like failOp with a given error.
func (l *lane) failOpWith(p *Partition, op *seglog.Op, err error) {
	op.Append.Data.Release()
	if p.lane.lost {
		return
	}
	p.lane.lost = true
	l.addCompletion(p, seglog.Done{Kind: seglog.Failed, UpTo: p.lane.end, Class: seglog.ClassOffline, Err: err})
}

// addCompletion queues a completion until the end of the turn.
func (l *lane) addCompletion(p *Partition, d seglog.Done) {
	if b := p.bound.Load(); b != nil {
		b.box.lane = append(b.box.lane, Completion{Key: b.key, Done: d})
	}
}

// sendCompletions delivers the queued completions.
func (l *lane) sendCompletions() {
	for _, b := range l.d.outboxes() {
		if len(b.lane) > 0 {
			b.sink.DiskDone(b.lane)
			b.lane = reuse.Emptied(b.lane)
		}
	}
}

// runBytesMax is the maximum size of one write.
const runBytesMax = 4 << 20

// appendRun writes the leading appends of ops that are contiguous within one segment, and returns
// their number.
func (l *lane) appendRun(p *Partition, ops []seglog.Op) int {
	n, bytes := 1, len(ops[0].Append.Data.Bytes)
	for n < len(ops) && ops[n].Kind == seglog.OpAppend && ops[n].Append.Roll == nil &&
		ops[n].Append.Segment == ops[0].Append.Segment && bytes < bound.Of("log.run-bytes", runBytesMax, 1, 2048) {
		bytes += len(ops[n].Append.Data.Bytes)
		n++
	}
	if err := l.write(p, ops[:n], int64(bytes)); err != nil {
		for i := range ops[:n] {
			ops[i].Append.Data.Release()
		}
		l.failWrite(p, &ops[0].Append, err)
	}
	return n
}

// write writes a run to its segment and accounts for it.
func (l *lane) write(p *Partition, ops []seglog.Op, bytes int64) error {
	first, t := &ops[0].Append, &p.lane
	position := t.active().Size
	segs := p.segments()
	s := segs[len(segs)-1]
	if first.Roll != nil {
		if err := s.closeTail(); err != nil { // a file must be complete before the next one exists
			return err
		}
		s, position = l.d.newSegment(p, first.Segment), 0
	}
	if s.base != first.Segment || position != first.Position || t.end != first.FirstOffset {
		return fmt.Errorf("append for segment %d, position %d, offset %d: the log is at %d, %d, %d",
			first.Segment, first.Position, first.FirstOffset, s.base, position, t.end)
	}
	err := l.store(s, ops, position, &l.bufs)
	if err != nil {
		if first.Roll != nil {
			return errors.Join(err, l.undoSegment(s))
		}
		return err
	}
	if first.Roll != nil {
		l.roll(p, s, first.Roll)
	}
	if bytes == 0 { // a roll without data
		l.addCompletion(p, seglog.Done{Kind: seglog.Written, UpTo: t.end})
		return nil
	}
	l.written(p, s, ops, bytes)
	return nil
}

// store adds the data of ops to the segment's tail, or writes it to the file. It reuses bufs. Calls for
// different partitions may be concurrent.
func (l *lane) store(s *segment, ops []seglog.Op, position int64, bufs *[][]byte) error {
	f, err := l.d.pinned(s)
	if err != nil {
		return err
	}
	list, bytes := (*bufs)[:0], 0
	for i := range ops {
		list = append(list, ops[i].Append.Data.Bytes)
		bytes += len(list[i])
	}
	*bufs = list
	defer clear(list)
	if bytes == 0 || ops[0].Append.Roll == nil && l.keepInTail(s, list, bytes, position) {
		return nil
	}
	_, err = f.WriteVecAt(list, position)
	return err
}

// pinned returns the active segment's file, which stays open while the segment is active.
func (d *Dir) pinned(s *segment) (vfs.File, error) {
	if s.pin != nil {
		return s.pin, nil
	}
	err := d.admitPin(s.p)
	if err != nil {
		return nil, err
	}
	f, err := s.acquireNew(d.files)
	if err == nil {
		s.pin = f
	}
	return f, err
}

// written accounts for a run that has been written.
func (l *lane) written(p *Partition, s *segment, ops []seglog.Op, bytes int64) {
	flush, err := p.account(s, ops)
	l.accounted(p, s, len(ops), bytes, flush, err)
	if p.options.Load().Durability == kafka.DurabilitySync {
		it := l.item(p)
		it.add(s, ops, p.lane.end)
		if p.lane.hasUnsynced() { // the durability has changed, and the item reports the earlier bytes as durable too
			it.force(&p.lane)
		}
		return
	}
	p.lane.unsynced = addSegment(p.lane.unsynced, s)
	for i := range ops {
		ops[i].Append.Data.Release()
	}
}

// account applies a written run to the partition's own state. flush reports whether index entries
// should be written.
func (p *Partition) account(s *segment, ops []seglog.Op) (flush bool, err error) {
	for i := range ops {
		ap := &ops[i].Append
		s.dense.noteAppend(p.lane.active().Size, ap.Data.Bytes)
		aborted, takeErr := p.lane.take(ap)
		if p.lane.producers != nil {
			p.lane.producers.HighWatermark(p.hw.Load()) // transactions that ended below it can no longer be undone
		}
		if takeErr == nil && len(aborted) > 0 {
			takeErr = p.d.addAborts(s, aborted)
			p.lane.aborts = addSegment(p.lane.aborts, s)
		}
		if takeErr != nil {
			err = cmp.Or(err, fmt.Errorf("%s-%d: %w", p.topic, p.id.Partition, takeErr))
		}
		flush = s.index.Add(ap.Entries.Index(), ap.Entries.Time()) || flush
	}
	s.size.Store(p.lane.active().Size)
	return flush, err
}

// accounted runs after account and updates the state that all partitions share.
func (l *lane) accounted(p *Partition, s *segment, appends int, bytes int64, flush bool, err error) {
	if err != nil {
		l.d.fail(err)
	}
	if flush {
		// If the disk is full, the entries wait in memory. The segment size limits their number.
		if err := s.flushIndexes(l.d.files, false); err != nil && !errors.Is(err, vfs.ErrNoSpace) {
			l.d.fail(err)
		}
	}
	l.change(p)
	l.d.sinceMarks.Add(bytes)
	l.d.counters.appends.Add(uint64(appends))
	l.d.counters.appendedBytes.Add(uint64(bytes))
	l.addCompletion(p, seglog.Done{Kind: seglog.Written, UpTo: p.lane.end})
}

// change records that p has changed since its last marks.
func (l *lane) change(p *Partition) {
	p.lane.used = true
	if !p.lane.changed {
		p.lane.changed = true
		l.changed = append(l.changed, p)
	}
}

// failWrite handles a failed write. If space or descriptors ran out, it truncates the file to its
// last whole batch and rejects appends until OpResume. Any other error takes the log directory
// offline.
func (l *lane) failWrite(p *Partition, ap *seglog.Append, err error) {
	l.addCompletion(p, l.failed(p, ap, err))
}

// failed is like failWrite but returns the completion instead of queueing it.
func (l *lane) failed(p *Partition, ap *seglog.Append, err error) seglog.Done {
	err = fmt.Errorf("append %s-%d at offset %d: %w", p.topic, p.id.Partition, ap.FirstOffset, err)
	if !errors.Is(err, vfs.ErrNoSpace) {
		l.d.fail(err)
		p.lane.lost = true
		return seglog.Done{Kind: seglog.Failed, UpTo: ap.FirstOffset, Class: seglog.ClassOffline, Err: err}
	}
	if cutErr := l.cutBack(p); cutErr != nil {
		l.d.fail(errors.Join(err, cutErr))
	}
	p.lane.rejecting = true
	if !errors.Is(err, vfs.ErrNoFiles) { // retryOnNoFiles reports that error
		l.d.space.noteFailure(l.d.cfg.Clock.Mono())
		l.d.cfg.Events.Emit(NoSpace{Dir: l.d.cfg.Path, Topic: p.topic, Partition: p.id.Partition, Offset: p.lane.end})
	}
	return seglog.Done{Kind: seglog.Failed, UpTo: p.lane.end, Class: seglog.ClassNoSpace, Err: err}
}

// cutBack removes the remains of a failed write from the active segment.
func (l *lane) cutBack(p *Partition) error {
	segs := p.segments()
	s := segs[len(segs)-1]
	if s.pin == nil {
		return nil // the file was never opened, so nothing was written
	}
	size, err := s.pin.Size()
	if err != nil || size == p.lane.active().Size {
		return err
	}
	if err := s.pin.Truncate(p.lane.active().Size); err != nil {
		return err
	}
	// This sync guarantees that the remains do not return after a roll. Recovery would end the log there.
	return s.syncs.do(s.pin.Sync)
}

// resume accepts appends again. The state machine continues at offset.
func (l *lane) resume(p *Partition, offset int64) {
	if offset != p.lane.end {
		l.d.fail(fmt.Errorf("resume of %s-%d at offset %d: the log ends at %d", p.topic, p.id.Partition, offset, p.lane.end))
		return
	}
	p.lane.rejecting = false
}
