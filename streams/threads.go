package streams

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// parallelLenMin is the number of queued records at which tasks run on several goroutines.
const parallelLenMin = 256

// threads holds one copy of the topology for each goroutine that runs tasks.
type threads struct {
	mu     sync.Mutex
	copies map[int]*engine.Plan // topic patterns are not resolved; thread 0 uses App.built
}

// threadOf returns the number of the goroutine that runs a task.
func (a *App) threadOf(sub *engine.Sub, partition int32) int {
	return (sub.ID + int(partition)) % a.threadCount()
}

func (a *App) threadCount() int {
	if a.cfg.Copy == nil {
		return 1
	}
	return max(1, a.cfg.Threads)
}

// openTask opens a task in the topology of its thread.
func (a *App) openTask(r *replica, offsets []engine.Offset) (*engine.Task, error) {
	shape := a.shape.Load()
	plan := *shape.plan
	if thread := a.threadOf(r.sub, r.partition); thread > 0 {
		own, err := a.copyFor(thread)
		if err != nil {
			return nil, err
		}
		plan.Subs, plan.Current = own.Matched(shape.given).Subs, own.Current
	}
	offsets, rewound := a.rewind(r, offsets)
	t, err := engine.Open(&plan, plan.Subs[r.sub.ID], r.partition, offsets, r.stores, a.globals)
	if err != nil {
		return nil, err
	}
	t.Wall = time.Now().UnixMilli()
	if rewound {
		t.Republish()
	}
	return t, nil
}

func (a *App) copyFor(thread int) (*engine.Plan, error) {
	a.threads.mu.Lock()
	defer a.threads.mu.Unlock()
	if plan := a.threads.copies[thread]; plan != nil {
		return plan, nil
	}
	t, err := a.cfg.Copy()
	if err != nil {
		return nil, fmt.Errorf("cannot copy the topology: %w", err)
	}
	var routed *engine.Plan
	if t != nil {
		routed, err = t.plan.Routed(a.routedBy)
	}
	if t == nil || err != nil || fingerprint(routed) != a.fingerprint {
		return nil, errors.New("the function Config.Copy returned another topology")
	}
	plan := *routed
	plan.DeadLetters = a.built.DeadLetters
	a.threads.copies[thread] = &plan
	return &plan, nil
}

// inParallel calls run for the position of each task. The tasks of one thread run in order, until
// run returns false.
func (s *session) inParallel(tasks []*engine.Task, run func(i int) bool) {
	queued, byThread := 0, map[int][]int{}
	for _, t := range tasks {
		queued += t.Load()
	}
	for i, t := range tasks {
		thread := 0
		if queued >= parallelLenMin && s.bisection.limit == 0 { // a bisection counts the records of all tasks
			thread = s.a.threadOf(t.Sub, t.Partition)
		}
		byThread[thread] = append(byThread[thread], i)
	}
	all := func(positions []int) {
		for _, i := range positions {
			if !run(i) {
				return
			}
		}
	}
	var wg sync.WaitGroup
	panics := make(chan any, len(byThread))
	for thread, positions := range byThread { //det:ok the threads are independent
		if thread == 0 {
			continue
		}
		wg.Go(func() {
			defer func() {
				if p := recover(); p != nil {
					panics <- p
				}
			}()
			all(positions)
		})
	}
	defer wg.Wait()
	all(byThread[0])
	wg.Wait()
	if len(panics) > 0 {
		panic(<-panics) // the caller of Run may recover
	}
}
