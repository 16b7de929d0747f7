// Package profilelabel labels goroutines, so that a CPU profile can be filtered by subsystem, query or
// connector. A goroutine inherits the labels of the goroutine that starts it, so labels cost nothing
// per request.
package profilelabel

import (
	"context"
	"runtime/pprof"
)

// The names of the labels. The name of Subsystem is released.
const (
	Subsystem = "room"
	Query     = "query"
	Connector = "connector"
)

// Start labels the calling goroutine with a subsystem, and returns a context for Do.
func Start(ctx context.Context, subsystem string) context.Context {
	ctx = pprof.WithLabels(ctx, pprof.Labels(Subsystem, subsystem))
	pprof.SetGoroutineLabels(ctx)
	return ctx
}

// Do calls run with the labels of ctx and one more label. Afterwards, the goroutine has the labels of
// ctx. If ctx does not derive from Start, Do changes no label, because the simulator identifies its
// processes by their labels.
func Do(ctx context.Context, name, value string, run func()) {
	if _, started := pprof.Label(ctx, Subsystem); !started {
		run()
		return
	}
	pprof.Do(ctx, pprof.Labels(name, value), func(context.Context) { run() })
}
