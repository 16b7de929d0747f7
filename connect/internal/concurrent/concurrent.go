// Package concurrent runs the independent requests of a task at the same time.
package concurrent

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/connect/sdk"
)

// Worst returns the first error that is not retriable, or else the first error, or nil.
func Worst(errs []error) (worst error) {
	for _, err := range errs {
		if err != nil && !sdk.IsRetriable(err) {
			return err
		}
		worst = cmp.Or(worst, err)
	}
	return worst
}

// Each calls f for the indexes 0 to n-1, with at most limit calls at a time, and returns their errors. After an error,
// it starts no further call, but lets the running calls finish. The indexes without a call also receive that error.
// A panic of f continues in the caller, so that it fails only the task.
func Each(n, limit int, f func(i int) error) []error {
	errs := make([]error, n)
	var next atomic.Int64
	var failure atomic.Pointer[error]
	work := func(i int) {
		for ; i < n; i = int(next.Add(1)) - 1 {
			if first := failure.Load(); first != nil && i >= limit {
				errs[i] = *first
			} else if errs[i] = f(i); errs[i] != nil {
				failure.CompareAndSwap(nil, &errs[i])
			}
		}
	}
	workers := min(n, limit)
	next.Store(int64(workers))
	if workers == 1 {
		work(0)
		return errs
	}
	var all sync.WaitGroup
	var panicked atomic.Pointer[string]
	for i := range workers {
		all.Go(func() {
			defer func() {
				if p := recover(); p != nil {
					panicked.Store(new(fmt.Sprintf("%v\n%s", p, debug.Stack())))
				}
			}()
			work(i)
		})
	}
	all.Wait()
	if p := panicked.Load(); p != nil {
		panic(*p)
	}
	return errs
}
