package shard

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/base/rate"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// dirMove moves a replica to another log directory of this broker (KIP-113). Each move has its own
// goroutine. logdir.Future describes the steps on disk.
type dirMove struct {
	m  *Manager
	h  *Handle
	to *logdir.Dir
	// previous is the earlier move of a partition with the same name, which must end first.
	previous *dirMove

	future     atomic.Pointer[logdir.Future] // nil until the move starts
	settled    atomic.Bool                   // the move is no longer reported as a future replica
	cancelOnce sync.Once
	canceled   chan struct{}
	done       chan struct{}
}

// dirMoves is the Manager's state for moves between log directories.
type dirMoves struct {
	mu      sync.Mutex
	latest  map[seglog.PartitionName]*dirMove // until it ends
	stopped bool

	stop    chan struct{}
	running sync.WaitGroup
	copiers chan struct{} // one element for each move that is copying
	pacer   rate.Limiter
	// arrivals holds the moves that a restart has interrupted. Apply's goroutine owns it.
	arrivals []arrival
}

// arrival is an arrival marker that a log directory had at startup.
type arrival struct {
	dir *logdir.Dir
	id  kafka.TopicPartition
}

var (
	errMoveCanceled = errors.New("the move was canceled")
	errDamaged      = errors.New("the replica is damaged")
)

func (m *Manager) initMoves() {
	m.moves.latest, m.moves.stop = map[seglog.PartitionName]*dirMove{}, make(chan struct{})
	m.moves.copiers = make(chan struct{}, max(1, cmp.Or(m.cfg.MoveThreads, len(m.cfg.Dirs))))
	for _, dir := range m.cfg.Dirs {
		for _, id := range dir.Arrivals() {
			m.moves.arrivals = append(m.moves.arrivals, arrival{dir, id})
		}
	}
}

// forgetUnassignedMoves removes the departure markers of the replicas that were removed from this
// broker while it was offline.
func (m *Manager) forgetUnassignedMoves(img *metaimage.Image) {
	for _, dir := range m.cfg.Dirs {
		dir.ForgetLost(slices.DeleteFunc(dir.Departures(), func(id kafka.TopicPartition) bool {
			p := img.Partition(id)
			return p != nil && p.HasReplica(m.cfg.NodeID)
		}))
	}
}

func (h *Handle) name() seglog.PartitionName {
	return seglog.PartitionName{Topic: h.Topic, Partition: h.ID.Partition}
}

// MoveReplica starts to move a replica to a log directory. It replaces a move of the replica to
// another directory, so naming the replica's own directory cancels a move. It does not block.
func (m *Manager) MoveReplica(h *Handle, to *logdir.Dir) {
	s := &m.moves
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.latest[h.name()]
	if s.stopped || previous == nil && h.Dir() == to || previous != nil && previous.h == h && previous.to == to && previous.active() {
		return
	}
	if previous != nil {
		previous.cancel()
	}
	mv := &dirMove{m: m, h: h, to: to, previous: previous, canceled: make(chan struct{}), done: make(chan struct{})}
	s.latest[h.name()] = mv
	s.running.Go(mv.run)
}

func (mv *dirMove) cancel() { mv.cancelOnce.Do(func() { close(mv.canceled) }) }

// active reports whether the move is still heading for its target.
func (mv *dirMove) active() bool {
	select {
	case <-mv.canceled:
		return false
	default:
		return !mv.settled.Load()
	}
}

// FutureReplica is a replica that is moving between log directories.
type FutureReplica struct {
	From, To *logdir.Dir
	Bytes    int64 // copied so far
}

// Future returns the move of a replica, if there is one. A move lasts until the metadata has the
// replica's new directory.
func (m *Manager) Future(h *Handle) (f FutureReplica, moving bool) {
	m.moves.mu.Lock()
	mv := m.moves.latest[h.name()]
	m.moves.mu.Unlock()
	dir := h.Dir()
	if mv == nil || mv.h != h || !mv.active() {
		return f, false
	}
	if f.From, f.To = cmp.Or(h.leaves.Load(), dir), mv.to; f.From == f.To {
		return f, false
	}
	if future := mv.future.Load(); future != nil {
		f.Bytes = future.Copied()
	}
	return f, true
}

// cancelMove ends the move of a replica that the Manager is closing.
func (m *Manager) cancelMove(h *Handle) {
	h.removed.Store(true)
	m.moves.mu.Lock()
	defer m.moves.mu.Unlock()
	if mv := m.moves.latest[h.name()]; mv != nil {
		mv.cancel()
	}
}

// checkNoMove returns an error if the move of a removed replica may still use a directory name.
func (m *Manager) checkNoMove(topic string, partition int32) error {
	m.moves.mu.Lock()
	defer m.moves.mu.Unlock()
	if m.moves.latest[seglog.PartitionName{Topic: topic, Partition: partition}] != nil {
		return fmt.Errorf("the move of the deleted partition %s-%d has not ended yet", topic, partition)
	}
	return nil
}

// resumeMoves restarts the moves that a restart has interrupted, once their replicas are open.
func (m *Manager) resumeMoves() {
	m.moves.arrivals = slices.DeleteFunc(m.moves.arrivals, func(a arrival) bool {
		h := m.Find(a.id)
		switch {
		case h != nil && h.Dir() != a.dir:
			m.MoveReplica(h, a.dir)
		case h != nil || m.Leaves(a.id):
			m.onDisk(a.dir, func() error { return a.dir.ForgetArrival(a.id) }, func(error) {}) // the next start tries again
		default:
			return false
		}
		return true
	})
}

// stopMoves interrupts all moves and waits for them. The next start resumes them.
func (m *Manager) stopMoves() {
	m.moves.mu.Lock()
	if !m.moves.stopped {
		m.moves.stopped = true
		close(m.moves.stop)
	}
	m.moves.mu.Unlock()
	m.moves.running.Wait()
}

// run is the move's goroutine.
func (mv *dirMove) run() {
	m, h := mv.m, mv.h
	defer func() {
		m.moves.mu.Lock()
		if m.moves.latest[h.name()] == mv {
			delete(m.moves.latest, h.name())
		}
		m.moves.mu.Unlock()
		close(mv.done)
	}()
	if mv.previous != nil {
		life.Receive(m.cfg.Life, mv.previous.done)
		mv.previous = nil
	}
	if h.Dir() == mv.to {
		return
	}
	event := ReplicaDirMove{Topic: h.Topic, Partition: h.ID.Partition, From: h.Dir().Path(), To: mv.to.Path()}
	m.cfg.Events.Emit(ReplicaDirMoveStarted{event})
	future := logdir.NewFuture(h.Partition(), mv.to)
	mv.future.Store(future)
	defer yield.Begin(yield.Move, h.ID.Topic, h.ID.Partition).End()
	switch err := mv.move(future); {
	case errors.Is(err, ErrStopped):
	case err == nil:
		if mv.finish(future) {
			m.cfg.Events.Emit(ReplicaDirMoved{event, future.Copied()})
		}
	default:
		mv.settled.Store(true)
		if left := future.Discard(); left != nil && mv.to.Err() == nil {
			err = fmt.Errorf("%w; cannot remove the copy: %w", err, left)
		}
		m.cfg.Events.Emit(ReplicaDirMoveEnded{event, err})
	}
}

// interrupted returns the reason why the move must not continue, or nil.
func (mv *dirMove) interrupted() error {
	select {
	case <-mv.m.moves.stop:
		return ErrStopped
	default:
	}
	select {
	case <-mv.canceled:
		return errMoveCanceled
	default:
	}
	if mv.h.removed.Load() {
		return errMoveCanceled
	}
	if mv.h.damaged.Load() || mv.h.lost.Load() {
		return errDamaged
	}
	return nil
}

// wait waits for a duration, or until the broker stops or the channel is ready. It returns
// interrupted.
func (mv *dirMove) wait(d time.Duration, or <-chan struct{}) error {
	timer := mv.m.cfg.Clock.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C():
	case <-or:
	case <-mv.m.moves.stop:
	case <-mv.m.cfg.Life.Over():
		runtime.Goexit()
	}
	return mv.interrupted()
}

const (
	// switchBytes is the number of uncopied bytes at which a replica switches to its copy. It grows
	// with each pass, up to switchBytesMax, so that a log with a high write rate switches too.
	switchBytes    = 256 << 10
	switchBytesMax = 16 << 20
	// movePoll is the interval at which a move checks for a condition that it waits for.
	movePoll = 20 * time.Millisecond
)

// move copies the log and switches the replica to the copy.
func (mv *dirMove) move(future *logdir.Future) error {
	m := mv.m
	if err := mv.interrupted(); err != nil {
		return err
	}
	if err := future.Announce(); err != nil {
		return err
	}
	select {
	case m.moves.copiers <- struct{}{}:
		defer func() { <-m.moves.copiers }()
	case <-mv.canceled:
	case <-m.moves.stop:
	case <-m.cfg.Life.Over():
		runtime.Goexit()
	}
	status, _ := mv.h.Status()
	if err := mv.interrupted(); err != nil {
		return err
	}
	if err := future.Begin(status.Bytes); err != nil {
		return err
	}
	for pass := int64(1); ; pass++ {
		left, err := future.Copy(mv.pace)
		if err = cmp.Or(mv.interrupted(), err); err != nil {
			return err
		}
		if left > min(pass*switchBytes, switchBytesMax) {
			continue
		}
		if err := mv.switchOver(future); !errors.Is(err, logdir.ErrBusy) {
			return err
		}
		if err := mv.wait(movePoll, mv.canceled); err != nil {
			return err
		}
	}
}
