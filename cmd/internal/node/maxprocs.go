package node

import (
	"math"
	"os"
	"runtime"
	"runtime/metrics"
	"syscall"
	"time"

	"github.com/moldau/moldau/clock"
)

// The node adjusts GOMAXPROCS to its load. While a P is idle, the Go scheduler wakes it for every
// goroutine that becomes runnable, only to find that the goroutine is already running elsewhere. At
// a thousand records per second these wakeups cost more CPU than the records, and they add latency.

const (
	// sampleInterval is how often the CPU time of the process is sampled.
	sampleInterval = 50 * time.Millisecond
	// lateThreshold is the delay at which a sample is assumed to have waited for a P. Other
	// goroutines are then waiting too.
	lateThreshold = sampleInterval / 2
	// shrinkSamples is the number of consecutive samples with low load after which GOMAXPROCS is
	// reduced.
	shrinkSamples = 20
	// busyUtilization is the utilization of the current Ps above which all Ps are restored.
	busyUtilization = 0.8
	// targetUtilization is the expected utilization of the Ps that remain after a reduction. It is
	// well below busyUtilization, so that a steady load does not cause oscillation.
	targetUtilization = 0.6
	// resetSamples is the number of samples after which all Ps are restored unconditionally. The Go
	// runtime follows changes of the container's CPU limit only while GOMAXPROCS has its default
	// value.
	resetSamples = 1200
	// singleProcHeapMax is the largest live heap, in bytes, for which one P is sufficient.
	// GOMAXPROCS cannot be raised until a running garbage collection completes.
	singleProcHeapMax = 64 << 20
)

// procsController computes the value of GOMAXPROCS from CPU samples.
type procsController struct {
	now, all       int
	lowSamples     int // consecutive samples for which fewer Ps were sufficient
	most           int // the most Ps that any of these samples needed
	reducedSamples int // samples since the last reduction
}

// next returns the number of Ps after an interval. The argument used is the CPU usage during the
// interval, in cores. The argument late reports whether the sample was delayed, and least is the
// lower limit.
func (p *procsController) next(used float64, late bool, least int) int {
	if p.now < p.all {
		if p.reducedSamples++; late || used > busyUtilization*float64(p.now) || p.reducedSamples >= resetSamples {
			*p = procsController{now: p.all, all: p.all}
			return p.now
		}
	}
	enough := max(least, int(math.Ceil(used/targetUtilization)))
	if late || enough >= p.now {
		p.lowSamples, p.most = 0, 0
		return p.now
	}
	p.lowSamples, p.most = p.lowSamples+1, max(p.most, enough)
	if p.lowSamples == shrinkSamples {
		*p = procsController{now: p.most, all: p.all}
	}
	return p.now
}

// minProcs returns the minimum number of Ps for a live heap of the given size in bytes.
func minProcs(heap uint64) int {
	if heap > singleProcHeapMax {
		return 2
	}
	return 1
}

// followLoad adjusts GOMAXPROCS to the load until stop is called. It does nothing if the GOMAXPROCS
// environment variable is set.
func followLoad(c clock.Clock) (stop func()) {
	if os.Getenv("GOMAXPROCS") != "" {
		return func() {}
	}
	ending, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		defer runtime.SetDefaultGOMAXPROCS()
		all := runtime.GOMAXPROCS(0)
		p := procsController{now: all, all: all}
		heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		at, used := c.Mono(), cpuTime()
		for c.Sleep(sampleInterval, ending) {
			before, usedBefore := at, used
			at, used = c.Mono(), cpuTime()
			took := max(1, at.Sub(before))
			if p.now == p.all { // the runtime follows the container's CPU limit
				p.all = runtime.GOMAXPROCS(0)
				p.now = p.all
			}
			metrics.Read(heap)
			had := p.now
			switch n := p.next(float64(used-usedBefore)/float64(took), took >= sampleInterval+lateThreshold, minProcs(heap[0].Value.Uint64())); {
			case n == had:
			case n == p.all:
				runtime.SetDefaultGOMAXPROCS()
			default:
				runtime.GOMAXPROCS(n)
			}
		}
	}()
	return func() {
		close(ending)
		<-ended
	}
}

// cpuTime returns the user and system CPU time of the process.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0 // unreachable: both arguments are valid
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
