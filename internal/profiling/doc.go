// Package profiling profiles a process continuously (ADR 0125).
//
// Go has one CPU profiler per process, so one Profiler owns it. It records consecutive windows, and
// passes each window to all consumers:
//
//	CPU profiler ──┐            ┌─► history: the last hour, for the console
//	               ├─► window ──┼─► Pyroscope
//	heap profile ──┘            └─► running requests for /debug/pprof/profile
//
// The history has call stacks, labels and amounts, but no arguments or contents of memory. Its size is
// limited: it merges old windows, and folds their lightest stacks.
//
// This package makes no authorization decisions.
package profiling
