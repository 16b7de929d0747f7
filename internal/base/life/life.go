// Package life notifies the components of a node that it has terminated without a clean shutdown.
// That happens when its process exits, or when its incarnation crashes in a simulation, where many
// nodes share a process. Nothing is saved and no response is sent. Goroutines that wait for each
// other just exit.
//
//	Life ── Over: a channel that is closed at the end
//	     ├─ Receive: receives from a channel, or exits the goroutine
//	     └─ OnEnd: a callback for code that cannot select (conditions, libraries)
//
// A clean shutdown calls each component's Close method instead. A component that closes removes its
// callback with forget.
//
// A Life has one mutex, which is not held while callbacks run. A nil *Life never ends.
package life

import (
	"runtime"
	"slices"
	"sync"
)

// Life is the lifetime of a node's process. Create it with New. All methods may be called
// concurrently.
type Life struct {
	over chan struct{}

	mu    sync.Mutex
	ended bool
	calls []*call
}

type call struct{ f func() }

// New returns a life that has not ended.
func New() *Life { return &Life{over: make(chan struct{})} }

// Over returns a channel that is closed when the life ends.
func (l *Life) Over() <-chan struct{} {
	if l == nil {
		return nil
	}
	return l.over
}

// Ended reports whether the life is over.
func (l *Life) Ended() bool {
	select {
	case <-l.Over():
		return true
	default:
		return false
	}
}

// OnEnd registers f to be called by End. f must not wait for any component of the node, or use its
// clock, disk or network. If the life has ended, f is called immediately. forget removes the
// callback.
func (l *Life) OnEnd(f func()) (forget func()) {
	if l == nil {
		return func() {}
	}
	c := &call{f}
	l.mu.Lock()
	ended := l.ended
	if !ended {
		l.calls = append(l.calls, c)
	}
	l.mu.Unlock()
	if ended {
		f()
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.calls = slices.DeleteFunc(l.calls, func(other *call) bool { return other == c })
	}
}

// End closes Over and then runs the callbacks in the order of registration. Later calls do nothing.
func (l *Life) End() {
	l.mu.Lock()
	if l.ended {
		l.mu.Unlock()
		return
	}
	l.ended = true
	calls := l.calls
	l.calls = nil
	l.mu.Unlock()
	close(l.over)
	for _, c := range calls {
		c.f()
	}
}

// Receive receives from ch. If the life ends first, it exits the goroutine with runtime.Goexit,
// which runs deferred calls. The simulated clock, network and disk of a crashed node do the same.
func Receive[T any](l *Life, ch <-chan T) (v T) {
	select {
	case v = <-ch:
	case <-l.Over():
		runtime.Goexit()
	}
	return v
}
