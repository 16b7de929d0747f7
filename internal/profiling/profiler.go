package profiling

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"runtime/metrics"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/grafana/pyroscope-go/godeltaprof"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/base/profilelabel"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	// windowLength is the length of a window that no request ends early.
	windowLength = 10 * time.Second
	// windowMsMin is the age below which a request for the history does not end a window. It limits the
	// work that such requests cause.
	windowMsMin = 1000
)

// Config configures a Profiler.
type Config struct {
	// History makes the Profiler keep the last hour.
	History   bool
	Pyroscope Pyroscope
	Clock     clock.Clock
	Logger    *slog.Logger
}

// Profiler owns the CPU profiler of the process. A nil Profiler is valid, and profiles only on request.
type Profiler struct {
	config  Config
	pusher  *pusher          // nil without Pyroscope
	cuts    chan chan []byte // each request ends the current window, and receives it once it is stored
	stop    func()
	stopped chan struct{}

	// The goroutine of run owns these fields.
	heap       *godeltaprof.HeapProfiler
	heapFromMs int64
	gcCycles   uint64

	// recording is set while the current window belongs to a request for /debug/pprof/profile.
	recording atomic.Bool
	summing   longlock.Lock // one request at a time, because each needs megabytes

	mu        sync.Mutex
	fromMs    int64 // the start of the current window
	functions *functions
	histories map[healthapi.ProfileKind]*history
}

// Start starts profiling. It returns nil if the configuration enables neither the history nor Pyroscope.
func Start(ctx context.Context, c Config) (*Profiler, error) {
	if !c.History && c.Pyroscope.URL == "" {
		return nil, nil
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	now := c.Clock.Wall()
	p := &Profiler{
		config: c, cuts: make(chan chan []byte), stop: stop, stopped: make(chan struct{}), heap: godeltaprof.NewHeapProfiler(),
		heapFromMs: now, fromMs: now, functions: newFunctions(),
		histories: map[healthapi.ProfileKind]*history{healthapi.CPUProfile: {}, healthapi.AllocationProfile: {}},
	}
	var err error
	profilelabel.Do(ctx, profilelabel.Subsystem, "profiler", func() { err = p.start(ctx) })
	if err != nil {
		stop()
		return nil, err
	}
	return p, nil
}

func (p *Profiler) start(ctx context.Context) (err error) {
	cpu := new(bytes.Buffer)
	if err := pprof.StartCPUProfile(cpu); err != nil {
		return fmt.Errorf("start the CPU profiler: %w", err)
	}
	p.pusher, err = startPusher(p.config.Pyroscope, p.config.Clock, p.config.Logger)
	if err != nil {
		pprof.StopCPUProfile()
		return err
	}
	go p.run(ctx, cpu)
	return nil
}

// Stop stops profiling, and pushes the last window.
func (p *Profiler) Stop() {
	if p != nil {
		p.stop()
		<-p.stopped
	}
}

// KeepsHistory reports whether Profile can succeed.
func (p *Profiler) KeepsHistory() bool { return p != nil && p.config.History }

// NeedsClusterID reports whether the profiles for Pyroscope have no tag for the cluster yet.
func (p *Profiler) NeedsClusterID() bool {
	return p != nil && p.pusher != nil && !p.pusher.hasTag(clusterTag)
}

// SetClusterID sets the tag for the cluster, unless that is configured.
func (p *Profiler) SetClusterID(id string) {
	if p.NeedsClusterID() {
		p.pusher.setTag(clusterTag, id)
	}
}

// run records windows until ctx is done. The CPU profiler is already writing to cpu.
func (p *Profiler) run(ctx context.Context, cpu *bytes.Buffer) {
	defer close(p.stopped)
	defer p.pusher.stop(p.config.Clock)
	timer := p.config.Clock.NewTimer(windowLength)
	defer timer.Stop()
	for running := true; running; timer.Reset(windowLength) {
		stored := make(chan []byte, 1)
		select {
		case <-timer.C():
			if p.recording.Load() {
				continue
			}
		case stored = <-p.cuts:
		case <-ctx.Done():
			running = false
		}
		pprof.StopCPUProfile()
		ended := cpu.Bytes()
		cpu = new(bytes.Buffer)
		if running {
			if err := pprof.StartCPUProfile(cpu); err != nil {
				p.config.Logger.Warn("cannot restart the CPU profiler", "error", err)
			}
		}
		p.endWindow(ended)
		stored <- ended
	}
}

func (p *Profiler) endWindow(cpu []byte) {
	now := p.config.Clock.Wall()
	p.mu.Lock()
	fromMs := p.fromMs
	p.fromMs = now
	p.mu.Unlock()
	p.store(healthapi.CPUProfile, fromMs, now, cpu)

	// The runtime updates the heap profile only when it collects garbage.
	cycles := []metrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}}
	metrics.Read(cycles)
	if cycles[0].Value.Uint64() == p.gcCycles {
		return
	}
	var heap bytes.Buffer
	if err := p.heap.Profile(&heap); err != nil {
		p.config.Logger.Warn("cannot read the heap profile", "error", err)
		return
	}
	p.store(healthapi.AllocationProfile, p.heapFromMs, now, heap.Bytes())
	p.heapFromMs, p.gcCycles = now, cycles[0].Value.Uint64()
}

// store passes a window in pprof's format to Pyroscope and to the history.
func (p *Profiler) store(kind healthapi.ProfileKind, fromMs, toMs int64, profile []byte) {
	p.pusher.push(kind, fromMs, toMs, profile)
	if !p.config.History {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := stacks{}
	if err := s.read(profile, p.functions); err != nil {
		p.config.Logger.Warn("cannot store a profile", "error", err)
		return
	}
	p.histories[kind].add(fromMs, toMs, s)
}

// cut ends the current window, waits until it is stored, and returns its CPU profile.
func (p *Profiler) cut() []byte {
	stored := make(chan []byte, 1)
	select {
	case p.cuts <- stored:
		return <-stored
	case <-p.stopped:
		return nil
	}
}

// Profile returns a part of the history.
func (p *Profiler) Profile(r healthapi.ProfileRequest) (*healthapi.Profile, error) {
	if !p.KeepsHistory() {
		return nil, healthapi.ErrNotProfiled
	}
	h := p.histories[r.Kind]
	if h == nil {
		return nil, fmt.Errorf("unknown kind of profile %q: must be %s or %s", r.Kind, healthapi.CPUProfile, healthapi.AllocationProfile)
	}
	p.summing.Lock()
	defer p.summing.Unlock()
	p.mu.Lock()
	current := p.fromMs
	p.mu.Unlock()
	if r.ToMs > current && p.config.Clock.Wall()-current >= windowMsMin && !p.recording.Load() {
		p.cut()
	}
	p.mu.Lock()
	windows, names := h.overlapping(r.FromMs, r.ToMs), p.functions.names // the table only grows
	p.mu.Unlock()
	result := &healthapi.Profile{Kind: r.Kind}
	if len(windows) > 0 {
		result.FromMs, result.ToMs = windows[0].fromMs, windows[len(windows)-1].toMs
	}
	sum(windows).export(result, names)
	return result, nil
}
