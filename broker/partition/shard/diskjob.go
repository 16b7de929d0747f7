package shard

import (
	"errors"
	"runtime"

	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// diskJob is work that blocks on a log directory's disk. Apply runs it on another goroutine,
// because a stalled disk must not delay changes to other directories.
type diskJob struct {
	done   chan struct{}
	err    error           // the result, valid once done is closed
	finish func(err error) // called on Apply's goroutine
}

// errStalled is the reason why replicas cannot be created in a stalled directory.
var errStalled = errors.New("its log directory is stalled")

// onDisk runs work that blocks on a directory's disk, calls finish and returns true. If the disk is
// stalled, it returns false and finishLate calls finish later. Until then no other work starts in
// that directory.
func (m *Manager) onDisk(dir *logdir.Dir, work func() error, finish func(err error)) bool {
	if m.late[dir] != nil {
		return false
	}
	e := &diskJob{done: make(chan struct{}), finish: finish}
	go func() {
		e.err = work()
		close(e.done)
	}()
	if !m.awaitJob(dir, e) {
		m.late[dir] = e
		return false
	}
	finish(e.err)
	return true
}

// awaitJob waits for a job as long as its directory makes progress.
func (m *Manager) awaitJob(dir *logdir.Dir, e *diskJob) bool {
	timer := m.cfg.Clock.NewTimer(m.cfg.Stall)
	defer timer.Stop()
	for before := dir.Stats().Folders; ; {
		select {
		case <-e.done:
			return true
		case <-m.cfg.Life.Over():
			runtime.Goexit()
		case <-timer.C():
		}
		now := dir.Stats().Folders
		if now == before {
			return false
		}
		before = now
		timer.Reset(m.cfg.Stall)
	}
}

// finishLate finishes the stalled jobs that have since completed, according to the image that is
// being applied.
func (m *Manager) finishLate() {
	for _, dir := range m.cfg.Dirs {
		e := m.late[dir]
		if e == nil {
			continue
		}
		select {
		case <-e.done:
			delete(m.late, dir)
			e.finish(e.err)
		default:
		}
	}
}
