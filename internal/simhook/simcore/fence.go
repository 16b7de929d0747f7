package simcore

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/simhook/yield"
)

// Ending is how an incarnation ends.
type Ending int

const (
	// Kill ends the process but not its host. Files keep all written data, and peers see their
	// connections close.
	Kill Ending = iota
	// PowerLoss ends the host. Files keep the synced data and any part of the rest, and peers
	// receive nothing more.
	PowerLoss
	// Exit means that the process exited on its own. The effects are those of Kill.
	Exit
)

func (e Ending) String() string {
	switch e {
	case PowerLoss:
		return "power loss"
	case Exit:
		return "exit"
	}
	return "kill"
}

// Fence is consulted by an incarnation's clock, network and disk at every call. Create it with
// NewFence. All methods may be called concurrently. A nil *Fence never blocks or stops a call.
//
// A goroutine that calls Crash and must keep running may not call into the incarnation afterwards,
// because that would exit it. Cleanup of a crashed incarnation, such as Raft's Shutdown, runs on
// its own goroutine.
type Fence struct {
	marks   *Marks
	returns bool // after a crash, calls return instead of exiting the goroutine
	cut     *Counter
	fenced  *Counter
	frozen  *Counter

	attention atomic.Bool // crashed, paused, or traps are armed
	crashed   chan struct{}
	ctx       context.Context
	cancel    context.CancelFunc
	canceled  chan struct{} // closed after ctx and all contexts derived from it

	mu       sync.Mutex
	ended    bool
	ending   Ending
	resumed  chan struct{} // nil: not paused
	onCrash  []func(Ending)
	onResume []func()
	traps    []*trap
}

// NewFence returns the Fence of a running incarnation. marks may be nil. It counts
// "process.<ending>" for each crash, "process.cut" for each call that a crash interrupted,
// "process.fenced" for each call after the crash, and "process.frozen" for each call that a pause
// blocked.
func NewFence(marks *Marks) *Fence {
	f := &Fence{
		marks: marks, crashed: make(chan struct{}), canceled: make(chan struct{}),
		cut: marks.Counter("process.cut"), fenced: marks.Counter("process.fenced"), frozen: marks.Counter("process.frozen"),
	}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	return f
}

// NewReturningFence is NewFence for a process that uses third-party libraries. Their goroutines
// hold locks and wait for each other, so they must not exit inside a call. After a crash, calls
// return errors instead, and the creator of the process cancels its contexts.
func NewReturningFence(marks *Marks) *Fence {
	f := NewFence(marks)
	f.returns = true
	return f
}

// Alive reports whether the incarnation has not crashed. It may be paused.
func (f *Fence) Alive() bool {
	if f == nil {
		return true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.ended
}

// Paused reports whether the incarnation is paused.
func (f *Fence) Paused() bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.resumed != nil && !f.ended
}

// Crashed returns a channel that is closed when the incarnation crashes.
func (f *Fence) Crashed() <-chan struct{} {
	if f == nil {
		return nil
	}
	return f.crashed
}

// Context returns a context that is canceled when the incarnation crashes.
func (f *Fence) Context() context.Context {
	if f == nil {
		return context.Background()
	}
	return f.ctx
}

// OnCrash registers note. Crash calls the registered functions in order on its own goroutine. If
// the incarnation has already crashed, note is called immediately.
func (f *Fence) OnCrash(note func(Ending)) {
	if f == nil {
		return
	}
	f.mu.Lock()
	if f.ended {
		ending := f.ending
		f.mu.Unlock()
		note(ending)
		return
	}
	f.onCrash = append(f.onCrash, note)
	f.mu.Unlock()
}

// OnResume registers note, which Resume calls after each pause.
func (f *Fence) OnResume(note func()) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.onResume = append(f.onResume, note)
}

// Crash ends the incarnation, so that no pending or later I/O call returns. It returns false if the
// incarnation had already crashed. It does not wait: each call ends when its goroutine next runs.
func (f *Fence) Crash(how Ending) bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	if f.ended {
		f.mu.Unlock()
		return false
	}
	f.ended, f.ending, f.traps = true, how, nil
	f.attention.Store(true)
	notes := f.onCrash
	f.onCrash, f.onResume = nil, nil
	f.mu.Unlock()
	close(f.crashed)
	f.marks.Counter("process." + how.String()).Hit("")
	for _, note := range notes {
		note(how)
	}
	f.cancel()
	close(f.canceled)
	return true
}

// Pause blocks the incarnation's I/O calls until Resume. It reports whether the incarnation was
// running.
func (f *Fence) Pause() bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended || f.resumed != nil {
		return false
	}
	f.resumed = make(chan struct{})
	f.attention.Store(true)
	return true
}

// Resume ends a pause and reports whether there was one.
func (f *Fence) Resume() bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	if f.ended || f.resumed == nil {
		f.mu.Unlock()
		return false
	}
	close(f.resumed)
	f.resumed = nil
	f.attention.Store(len(f.traps) > 0)
	notes := slices.Clone(f.onResume)
	f.mu.Unlock()
	for _, note := range notes {
		note()
	}
	return true
}

// Enter starts an I/O call on name, which is a file, an address or empty. It blocks while the
// incarnation is paused, and exits the goroutine if it has crashed. The caller must hold no lock.
func (f *Fence) Enter(op Op, name string) {
	yield.Point()
	if f != nil && f.attention.Load() {
		f.gate(f.fenced)
		f.spring(Before, op, name)
		f.gate(f.cut)
	}
}

// Leave ends an I/O call, and blocks or exits as Enter does. The call's work has taken effect, but
// a crashed incarnation never sees its result.
func (f *Fence) Leave(op Op, name string) {
	if f != nil && f.attention.Load() {
		f.gate(f.cut)
		f.spring(After, op, name)
		f.gate(f.cut)
	}
}

// Part reports whether a trap fires in the middle of this call. If so, the caller does a part of
// its work and then calls Spring.
func (f *Fence) Part(op Op, name string) (Spring func(), within bool) {
	if f == nil || !f.attention.Load() {
		return nil, false
	}
	t := f.take(Within, op, name)
	if t == nil {
		return nil, false
	}
	return func() {
		f.run(t)
		f.gate(f.cut)
	}, true
}

// Wait blocks until ch receives or is closed. It exits the goroutine if the incarnation crashes
// first.
func (f *Fence) Wait(ch <-chan struct{}) {
	select {
	case <-ch:
	case <-f.Crashed():
		f.gate(f.cut)
	}
}

// Sleep waits for d on the time base. It returns false if stop is closed first, and exits the
// goroutine if the incarnation crashes first.
func (f *Fence) Sleep(base Timebase, d time.Duration, stop <-chan struct{}) bool {
	if d <= 0 {
		return true
	}
	done := make(chan struct{})
	alarm := base.AfterFunc(d, func() { close(done) })
	defer alarm.Stop()
	select {
	case <-done:
		return true
	case <-stop:
		return false
	case <-f.Crashed():
		f.gate(f.cut)
		return false // not reached
	}
}

// gate blocks while the incarnation is paused, and exits the goroutine if it has crashed.
func (f *Fence) gate(ended *Counter) {
	held := false
	for {
		f.mu.Lock()
		over, resumed := f.ended, f.resumed
		f.mu.Unlock()
		if over {
			ended.Add()
			if f.returns {
				// The caller retries until its context is canceled. It must not run before Crash has
				// canceled all contexts, because its retries take no time and could starve Crash.
				<-f.canceled
				return
			}
			runtime.Goexit()
		}
		if resumed == nil {
			return
		}
		if !held {
			held = true
			f.frozen.Add()
		}
		select {
		case <-resumed:
		case <-f.crashed:
		}
	}
}
