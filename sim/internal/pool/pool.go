// Package pool runs numbered tasks on a limited number of goroutines. The host uses it, and a guest does not.
package pool

import (
	"context"
	"sync"
	"sync/atomic"
)

// Each calls do for the tasks from 0 to tasks-1, which start in that order. Calls with different
// workers are concurrent. The first error cancels the other calls, and Each returns it. No task
// starts after ctx is canceled, and Each then returns the cause.
func Each(ctx context.Context, workers, tasks int, do func(ctx context.Context, worker, task int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var started atomic.Int64
	var wg sync.WaitGroup
	for worker := range workers {
		wg.Go(func() {
			for ctx.Err() == nil {
				task := int(started.Add(1)) - 1
				if task >= tasks {
					return
				}
				err := do(ctx, worker, task)
				if err != nil {
					cancel(err)
				}
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}
