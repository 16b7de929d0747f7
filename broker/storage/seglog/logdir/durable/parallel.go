package durable

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
)

// ErrEnded means that the process terminated in the middle of a call. Only a simulated process can
// report it.
var ErrEnded = errors.New("the process has ended")

// Parallel runs fn for 0..n-1 on at most lanes goroutines and returns the
// first error. A call that does not return fails with ErrEnded.
func Parallel(n, lanes int, fn func(i int) error) error {
	if n == 1 {
		return fn(0)
	}
	var next atomic.Int64
	var wg sync.WaitGroup
	errs := make([]error, min(n, lanes))
	for k := range errs {
		errs[k] = ErrEnded
		wg.Add(1)
		go func() {
			defer wg.Done()
			var err error
			for err == nil {
				i := int(next.Add(1)) - 1
				if i >= n {
					break
				}
				err = fn(i)
			}
			errs[k] = err
		}()
	}
	wg.Wait()
	return cmp.Or(errs...)
}
