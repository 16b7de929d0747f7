package limits

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
)

const (
	// serviceMemoryBytes is the default of moldau.service.memory.bytes. Go applies it to its own memory, so the
	// resident size may also include the pages of the binary.
	serviceMemoryBytes, binaryBytes = 512 << 20, 96 << 20
	// A load that is sizeFactor times as large may take cpuFactorMax times as much CPU time.
	sizeFactor, cpuFactorMax = 10, 12
	// cpuResolution is the smallest CPU time that the test compares. The kernel counts in steps of 10 ms, and
	// one garbage collection can take longer than a very small load.
	cpuResolution = 100 * time.Millisecond
)

// dimension is one way in which the work of a service grows.
type dimension struct {
	name string
	// services lists the services that the node runs. The test measures the first one.
	services []string
	usual    int // the usual size
	// prepare creates the input. Its CPU time does not count. It may be nil.
	prepare func(s *site, size int)
	// run returns when the service has done the work, and checks the result.
	run func(s *site, size int)
}

func dimensions() []dimension {
	return slices.Concat(
		consoleDimensions(), registryDimensions(), requestDimensions(), mirrorDimensions(), readerDimensions(),
		denseDimensions())
}

// TestDimensions checks that no service restarts or exceeds its memory limit, and that its CPU time grows in
// proportion to the load.
func TestDimensions(t *testing.T) {
	peer.Heavy(t)
	if runtime.GOOS != "linux" {
		// Only Linux reports the peak resident size of another running process.
		t.Skip("the test reads the peak memory from /proc")
	}
	for _, d := range dimensions() {
		t.Run(d.services[0]+"-"+d.name, func(t *testing.T) {
			usual := d.measure(t, d.usual)
			large := d.measure(t, sizeFactor*d.usual)
			if usual > 0 && large > cpuFactorMax*usual {
				t.Errorf("the CPU time has grown from %v to %v, more than %d times", usual, large, cpuFactorMax)
			}
		})
	}
}

// measure runs the load on a new node, and returns the CPU time of the service. It returns 0 if the load has
// failed, or if the flag -run excludes it.
func (d dimension) measure(t *testing.T, size int) (cpu time.Duration) {
	t.Run(fmt.Sprint(size), func(t *testing.T) {
		s := startSite(t, d.services)
		if d.prepare != nil {
			d.prepare(s, size)
		}
		s.cpuBefore = s.cpuTime()
		d.run(s, size)
		s.checkRunning()
		cpu = max(s.cpuTime()-s.cpuBefore, cpuResolution)
		peak := s.peakBytes()
		t.Logf("CPU time: %v, peak RSS: %d MiB", cpu, peak>>20)
		if peak > serviceMemoryBytes+binaryBytes {
			t.Error("the service has exceeded its memory limit")
		}
	})
	return cpu
}
