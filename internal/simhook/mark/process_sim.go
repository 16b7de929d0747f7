//go:build moldau_sim

package mark

import (
	"context"
	"runtime/pprof"
)

// Process returns the name that Attribute gave to the process of the calling goroutine, or "".
func Process() string { return processes[labels()] }

// Fork distinguishes the calling goroutine and its future descendants from the rest of their process.
// The result reports whether its caller is one of them.
func Fork() (inside func() bool) {
	process := Process()
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels(Label, process)))
	Attribute(process)
	own := labels()
	return func() bool { return labels() == own }
}
