package world

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
)

// Program is the function that a Host runs. Its ctx is canceled on a stop, a kill or a power loss.
// It must then return and leave no goroutine behind.
type Program func(ctx context.Context, on Seams) error

// Seams holds the simulated interfaces that a program may use.
type Seams struct {
	// Life is canceled when the process dies, but not on a graceful stop, so a stopping program can
	// still send requests. In a real process it is context.Background().
	Life    context.Context
	Net     Net
	Clock   clock.Clock
	Entropy clock.Entropy
	Trace   func(what string)
	Name    string // host name
}

// Host is a simulated host that runs a program built on third-party libraries, such as a service or
// its client.
type Host struct {
	Name string

	world   *World
	clock   *simclock.Machine
	streams simcore.Streams
	program Program

	mu      sync.Mutex
	started int
	current *incarnation
}

// incarnation is one process on a Host.
type incarnation struct {
	name  string
	fence *simcore.Fence
	stop  context.CancelFunc
	ended chan struct{} // closed when its program has returned
}

// AddHost adds a host without starting its program.
func (w *World) AddHost(name string, program Program) *Host {
	return &Host{Name: name, world: w, clock: simclock.New(w.cfg.Timebase, w.Marks), streams: w.cfg.Streams.Sub(name), program: program}
}

// Start starts a process on the host.
func (h *Host) Start() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.current != nil && h.current.fence.Alive() {
		return fmt.Errorf("%s is already running", h.Name)
	}
	h.started++
	fence := simcore.NewReturningFence(h.world.Marks)
	ctx, cancel := context.WithCancel(fence.Context())
	p := &incarnation{name: h.Name + "/" + strconv.Itoa(h.started), fence: fence, stop: cancel, ended: make(chan struct{})}
	h.current = p
	on := Seams{
		Life: fence.Context(), Name: h.Name,
		Net:   Net{Network: h.world.Fabric.Join(h.Name, fence), Base: h.world.cfg.Timebase},
		Clock: h.clock.Boot(fence), Entropy: simclock.NewEntropy(fence, h.streams.Stream("entropy/"+strconv.Itoa(h.started))),
		Trace: func(what string) {
			if fence.Alive() { // a dead process writes no trace
				h.world.Trace(h.Name, what)
			}
		},
	}
	fence.OnCrash(func(how simcore.Ending) {
		h.world.Trace(h.Name, fmt.Sprintf("end of %s: %s", p.name, how))
		h.world.scheduleLeakCheck(history.Unknown, p.name)
	})
	h.world.Trace(h.Name, "start of "+p.name)
	go func() {
		defer close(p.ended)
		label(p.name)
		err := h.program(ctx, on)
		if fence.Alive() {
			h.world.Trace(h.Name, fmt.Sprintf("%s returned: %v", p.name, err))
		}
		fence.Crash(simcore.Exit)
	}()
	return nil
}

func (h *Host) process() *incarnation {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.current
}

// Kill is like Node.Kill.
func (h *Host) Kill() bool { return h.process().fence.Crash(simcore.Kill) }

// PowerLoss is like Node.PowerLoss.
func (h *Host) PowerLoss() bool { return h.process().fence.Crash(simcore.PowerLoss) }

// Pause blocks the process at its next use of a simulated interface. In-memory work and timers of
// libraries continue.
func (h *Host) Pause() bool {
	h.world.Trace(h.Name, "paused")
	return h.process().fence.Pause()
}

// Resume ends a pause.
func (h *Host) Resume() bool {
	h.world.Trace(h.Name, "resumed")
	return h.process().fence.Resume()
}

// Stop stops the process gracefully, as SIGTERM does, and kills it if it has not exited within
// limit.
func (h *Host) Stop(limit time.Duration) error {
	p := h.process()
	h.world.Trace(h.Name, "stop requested")
	p.stop()
	if !h.world.Await(p.ended, limit) {
		h.Kill() // as its supervisor would
		return errors.New(h.Name + " did not stop within " + limit.String())
	}
	return nil
}
