package backup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// pollWait is how long a request waits for a task before it returns the progress.
const pollWait = time.Second

// runner runs tasks. A task can take longer than a request, so its client polls it.
type runner[Result any] struct {
	// keep is the number of earlier tasks that continue when another starts.
	keep int

	mu     sync.Mutex
	tasks  []*task[Result] // oldest first
	closed bool
	wg     sync.WaitGroup
}

// task is an upload, a verification or a plan.
type task[Result any] struct {
	id           uint64
	cancel       context.CancelFunc
	bytes, total atomic.Int64 // the progress

	done   chan struct{} // closed when result and err are set
	result Result
	err    error
}

var errReplaced = errors.New("the operation was interrupted by a restart or by another operation")

// start starts a task, and cancels the oldest one if there are too many.
func (r *runner[Result]) start(ctx context.Context, id uint64, run func(context.Context, *task[Result]) (Result, error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || r.find(id) != nil {
		return
	}
	if len(r.tasks) > r.keep {
		r.tasks[0].cancel()
		r.tasks = slices.Delete(r.tasks, 0, 1)
	}
	ctx, cancel := context.WithCancel(ctx)
	t := &task[Result]{id: id, cancel: cancel, done: make(chan struct{}), err: errReplaced}
	r.tasks = append(r.tasks, t)
	r.wg.Go(func() {
		defer close(t.done)
		defer cancel()
		t.result, t.err = run(ctx, t)
	})
}

// find returns the task with an ID, or nil. The caller holds mu.
func (r *runner[Result]) find(id uint64) *task[Result] {
	for _, t := range r.tasks {
		if t.id == id {
			return t
		}
	}
	return nil
}

// poll waits up to pollWait for a task. done reports whether its result is set.
func (r *runner[Result]) poll(s *Service, id uint64) (t *task[Result], done bool, err error) {
	r.mu.Lock()
	t = r.find(id)
	r.mu.Unlock()
	if t == nil {
		return nil, false, errReplaced
	}
	if s.cfg.Clock.Sleep(pollWait, t.done) {
		return t, false, nil
	}
	return t, true, t.err
}

// close waits for the tasks, whose context must be canceled.
func (r *runner[Result]) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.wg.Wait()
}
