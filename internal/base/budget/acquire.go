package budget

import (
	"context"
	"slices"
)

// waiter is a call of Acquire.
type waiter struct {
	bytes    int
	admitted chan struct{}
}

// Acquire waits until the budget has room for a step, in order of arrival. A step that is larger than its
// pool runs alone. The caller must call release, and must not call Acquire again before that, because two
// such callers could wait for each other.
func (b *Budget) Acquire(ctx context.Context, bytes int) (release func(), err error) {
	w := &waiter{bytes, make(chan struct{})}
	b.mu.Lock()
	b.waiting = append(b.waiting, w)
	b.admit()
	b.mu.Unlock()
	release = func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		at := slices.Index(b.waiting, w)
		if at >= 0 {
			b.waiting = slices.Delete(b.waiting, at, at+1)
		} else {
			b.acquired -= bytes
		}
		b.admit()
	}
	select {
	case <-w.admitted:
		return release, nil
	case <-ctx.Done():
		release()
		return nil, context.Cause(ctx)
	}
}

// admit serves the waiting claims and steps that fit.
func (b *Budget) admit() {
	b.grant()
	for len(b.waiting) > 0 {
		w := b.waiting[0]
		if b.acquired > 0 && b.acquired+w.bytes > b.sizeOf(steps) {
			return
		}
		b.acquired += w.bytes
		b.waiting = slices.Delete(b.waiting, 0, 1)
		close(w.admitted)
	}
}
