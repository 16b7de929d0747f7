package logmodel

import (
	"errors"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/vfs"
)

// move moves a log to the other log directory while the log changes, or cancels such a move.
func (e *episode) move(l *log) {
	if len(e.dirs) < 2 {
		return
	}
	e.note("%v: move from directory %d", l, l.dir)
	to := e.dirs[1-l.dir]
	f := logdir.NewFuture(l.part, to)
	l.moving = true
	e.must(f.Announce())
	e.must(f.Begin(l.machine.Size()))
	for range e.rand.IntN(4) {
		_, err := f.Copy(func(int) error { return nil })
		e.must(err)
		oneOf(e.rand, e.appendBurst, e.appendBurst, e.truncate, e.clean, e.commit, e.applyRetention, e.deleteRecords)(l)
	}
	if e.rand.IntN(2) == 0 {
		left, err := f.Copy(func(int) error { return nil })
		e.must(err)
		e.require(left == 0 && f.Copied() == l.machine.Size(), "%v has %d bytes, but %d are copied and %d are left", l, l.machine.Size(), f.Copied(), left)
	}
	e.await("a frozen log", func() bool {
		err := f.Freeze()
		if !errors.Is(err, logdir.ErrBusy) {
			e.must(err)
		}
		return err == nil
	})
	cancel := e.rand.IntN(8)
	if cancel > 0 {
		e.must(f.Prepare())
	}
	if cancel < 2 {
		e.note("%v: cancel the move", l)
		f.Thaw()
		e.must(f.Discard())
	} else {
		e.commitMove(l, f)
		e.retry(f.Finish)
		e.must(to.ForgetArrival(l.id))
	}
	e.checkAlive()
	l.moving = false
	e.require(len(to.Arrivals()) == 0, "the arrival marker of %v remains", l)
	e.verify(l)
}

func (e *episode) commitMove(l *log, f *logdir.Future) {
	next, done, err := f.Commit()
	e.must(err)
	e.applyCompletions()
	e.checkAlive()
	e.note("%v: the move is committed", l)
	old := l.part
	l.moved()
	l.part = next
	next.Bind(e.process, l.key)
	for _, d := range done {
		e.complete(l, d)
	}
	e.require(l.durable == l.end(), "%v is durable up to %d after its move, not %d", l, l.durable, l.end())
	if l.start < l.end() { // readers that still have the old partition follow the move
		reader := l.clone()
		reader.part = old
		e.checkQueries(reader, e.scan(l))
	}
}

// moved records that the log is in the other log directory, whose checkpoints do not list it yet.
func (l *log) moved() { l.dir, l.hwSaved = 1-l.dir, 0 }

// locate finds out whether an interrupted move was committed.
func (e *episode) locate(l *log) {
	if to, moved := e.dirs[l.dir].MovedTo(l.id); moved {
		e.require(l.moving && to == e.dirs[1-l.dir].ID() && found(e.dirs[l.dir], l.id) == nil, "%v has moved to %v", l, to)
		l.moved()
	}
}

// forgetSource completes an interrupted move.
func (e *episode) forgetSource(l *log) {
	source := e.dirs[1-l.dir]
	source.ForgetLost([]kafka.TopicPartition{l.id})
	stays := func() bool { _, moved := source.MovedTo(l.id); return moved }
	if e.checkAlive(); e.short && stays() {
		e.must(vfs.ErrNoSpace) // the old log may stay until the next process
	}
	e.await("the removal of a departure marker", func() bool { return !stays() })
	l.moving = false
}
