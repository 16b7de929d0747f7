package raftmeta

import (
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
)

// Guard monitors the duration of the store's calls, because Raft keeps its leadership while its
// disk hangs. It also records the first failure.
type Guard struct {
	clock     clock.Clock
	onFailure func(error)
	space     spaceWaiter

	mu      sync.Mutex
	calls   int
	since   clock.Mono // start of the current run of overlapping calls
	failure error
	after   []func()
}

func newGuard(c clock.Clock, onFailure func(error)) *Guard {
	return &Guard{clock: c, onFailure: onFailure}
}

// enter marks the start of a call. The returned function marks its end.
func (g *Guard) enter() func() {
	now := g.clock.Mono()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.calls == 0 {
		g.since = now
	}
	g.calls++
	return g.exit
}

func (g *Guard) exit() {
	now := g.clock.Mono()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.calls--
	g.since = now
}

// progressed records that a long call has completed one step, so that only a hung disk costs the
// leadership.
func (g *Guard) progressed() {
	now := g.clock.Mono()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.since = now
}

// Busy returns how long a store call has been running, or 0 if none is.
func (g *Guard) Busy() time.Duration {
	now := g.clock.Mono()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.calls == 0 {
		return 0
	}
	return max(now.Sub(g.since), 0) // the call may have started after now was read
}

// OnFailed registers f to be called when the store fails, or calls it immediately if the store has
// already failed. A failure terminates the Raft goroutines that called the store, so anything that
// waits for them would block indefinitely. f may be called from any goroutine and must not block.
func (g *Guard) OnFailed(f func()) {
	g.mu.Lock()
	failed := g.failure != nil
	if !failed {
		g.after = append(g.after, f)
	}
	g.mu.Unlock()
	if failed {
		f()
	}
}

// Fail reports that the store has failed or that Raft cannot continue with its state. Only the
// first call has an effect.
func (g *Guard) Fail(err error) {
	g.mu.Lock()
	first := g.failure == nil
	var after []func()
	if first {
		g.failure, after = err, g.after
	}
	g.mu.Unlock()
	if first && g.onFailure != nil {
		g.onFailure(err)
	}
	for _, f := range after {
		f()
	}
}
