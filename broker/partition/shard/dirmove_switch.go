package shard

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/life"
)

const (
	// prepareStalls is how long the target may delay a paused replica, as a multiple of Config.Stall.
	prepareStalls = 3
	// reportEvery is the interval at which a moved replica's directory is reported again.
	reportEvery = time.Second
)

// pauseReplica makes a shard hold back a replica's operations. The replica keeps serving reads, and
// appends wait as they would for a slow disk.
type pauseReplica struct {
	h    *Handle
	done chan struct{}
}

func (m *pauseReplica) on(s *Shard) {
	m.h.paused = true
	if dir := m.h.Dir(); len(s.orders[dir]) > 0 { // the disk worker must have this turn's operations first
		dir.Submit(s.orders[dir])
		clear(s.orders[dir])
		s.orders[dir] = s.orders[dir][:0]
	}
	close(m.done)
}

// resumeReplica submits the operations that were held back. If next is set, it replaces the
// replica's partition first.
type resumeReplica struct {
	h        *Handle
	next     *logdir.Partition
	complete []seglog.Done
	done     chan struct{}
}

func (m *resumeReplica) on(s *Shard) {
	defer close(m.done)
	h, held := m.h, m.h.held
	h.paused, h.held = false, nil
	if h.closed {
		for i := range held {
			held[i].Append.Data.Release()
		}
		return
	}
	if m.next != nil {
		m.next.Bind(s, h.key)
		m.next.SetHighWatermark(h.machine.HighWatermark())
		h.part.Store(m.next)
		h.follower.moved = true
		s.list(h)
	}
	s.submit(h, held)
	var synced diskDone
	for _, d := range m.complete {
		synced.completions = append(synced.completions, logdir.Completion{Key: h.key, Done: d})
	}
	synced.on(s)
}

// send sends a message to the replica's shard and waits until done is closed.
func (mv *dirMove) send(m message, done chan struct{}) {
	if mv.h.shard.in.Put(m) {
		life.Receive(mv.m.cfg.Life, done)
	}
}

// assignedTo returns the log directory that the served metadata assigns to the replica, or nil.
func (mv *dirMove) assignedTo() *logdir.Dir {
	p := mv.m.Image().Partition(mv.h.ID)
	if p == nil || !p.HasReplica(mv.m.cfg.NodeID) {
		return nil
	}
	return mv.m.cfg.Directory(p.DirectoryOf(mv.m.cfg.NodeID))
}

// switchOver pauses the replica, completes the copy, and resumes the replica on the copy. The pause
// does not depend on the controller, which learns of the move afterwards.
func (mv *dirMove) switchOver(future *logdir.Future) error {
	h, old := mv.h, mv.h.Partition()
	if mv.assignedTo() != old.Dir() { // after a crash, only the assigned directory can refer to the copy
		return logdir.ErrBusy
	}
	pause := &pauseReplica{h, make(chan struct{})}
	mv.send(pause, pause.done)
	resume := &resumeReplica{h: h, done: make(chan struct{})}
	if err := future.Freeze(); err != nil {
		mv.send(resume, resume.done)
		return err
	}
	prepared, err := mv.prepare(future)
	if err = cmp.Or(err, mv.interrupted()); err == nil {
		resume.next, resume.complete, err = future.Commit()
	}
	if err != nil {
		future.Thaw()
		mv.send(resume, resume.done)
		life.Receive(mv.m.cfg.Life, prepared)
		return err
	}
	h.leaves.Store(old.Dir())
	mv.send(resume, resume.done)
	if h.Partition() != resume.next { // the replica was removed
		_ = mv.to.Delete(resume.next) // after a failure the next start reports a stray
		return nil
	}
	if h.damaged.Load() {
		_ = resume.next.RecordDamage() // a failure takes the directory offline
	}
	if status, open := h.Status(); open && status.Offline {
		h.reportLost()
	}
	return nil
}

// prepare runs Future.Prepare, and gives up if the target stalls. prepared is closed when
// Future.Prepare has returned.
func (mv *dirMove) prepare(future *logdir.Future) (prepared chan struct{}, err error) {
	prepared = make(chan struct{})
	result := logdir.ErrOffline
	go func() {
		defer close(prepared)
		result = future.Prepare()
	}()
	timer := mv.m.cfg.Clock.NewTimer(prepareStalls * mv.m.cfg.Stall)
	defer timer.Stop()
	select {
	case <-prepared:
		return prepared, result
	case <-timer.C():
		return prepared, fmt.Errorf("%s did not complete the copy within %v", mv.to.Path(), prepareStalls*mv.m.cfg.Stall)
	case <-mv.m.cfg.Life.Over():
		runtime.Goexit()
		return nil, nil
	}
}

// finish informs the controller of a committed move, and then deletes the old log. It returns false
// if the broker stops first.
func (mv *dirMove) finish(future *logdir.Future) bool {
	m, h := mv.m, mv.h
	from := h.leaves.Load()
	for polls := 0; mv.assignedTo() == from && !h.removed.Load(); polls++ {
		switch {
		case polls%int(reportEvery/movePoll) != 0:
		case mv.to.Err() != nil || h.lost.Load(): // the controller does not know that the replica was there
			m.cfg.Lose(h.ID)
		default:
			m.cfg.Place(map[*logdir.Dir][]kafka.TopicPartition{mv.to: {h.ID}})
		}
		if polls == 0 {
			_ = mv.to.ForgetArrival(h.ID) // the next start removes a marker that stays
		}
		if errors.Is(mv.wait(movePoll, nil), ErrStopped) {
			return false
		}
	}
	_ = mv.to.ForgetArrival(h.ID) // as above
	h.leaves.Store(nil)
	mv.settled.Store(true)
	for errors.Is(future.Finish(), vfs.ErrNoSpace) { // any other error means that the directory is offline
		if errors.Is(mv.wait(reportEvery, nil), ErrStopped) {
			return false
		}
	}
	return true
}

// movesFrom reports whether a replica has moved out of the log directory with the ID, and the
// controller has yet to record that. Call it after reading the replica's directory.
func (m *Manager) movesFrom(h *Handle, assigned kafka.UUID) bool {
	from := h.leaves.Load()
	return from != nil && m.cfg.Directory(assigned) == from
}

// pace waits until the throttle allows the move to copy more bytes.
func (mv *dirMove) pace(bytes int) error {
	m := mv.m
	if m.cfg.MoveRate == nil {
		return mv.interrupted()
	}
	ticket, delay := m.moves.pacer.Reserve(m.cfg.Clock.Mono(), float64(m.cfg.MoveRate()), int64(bytes))
	for delay > 0 {
		if err := mv.wait(delay, mv.canceled); err != nil {
			return err
		}
		delay = m.moves.pacer.Delay(m.cfg.Clock.Mono(), float64(m.cfg.MoveRate()), ticket)
	}
	return mv.interrupted()
}
