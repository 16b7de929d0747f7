// Package engine builds and runs a guest, which is the whole simulated system compiled into one
// binary. Two runs of a guest differ only if their parameters differ.
//
//	Choose ─► Build ─► Guest ─► Run(Params) ─► Result
//	            │                 │
//	   go build -overlay     native: the guest's own process
//	   (sim/internal/overlay)         wasm: a worker process with wazero in it, for run after run
//
// Two engines run the same guest. The native engine builds it for the host with a patched runtime
// that has one thread, seeded randomness and virtual time. It requires a toolchain that the overlay
// supports. The wasm engine builds the guest for wasip1 and needs only the run queue patches. It is
// slower and serves as a cross-check. The same seed produces a different run on each engine.
//
// A guest's input is fixed: no arguments, one set of fixed-width environment variables, an empty
// standard input, and files for its output. Its wall-clock time, memory and output are limited. A
// run that exceeds a limit or exits with a nonzero status is broken (see Result.Broken), and its
// standard error contains the guest's stacks.
//
// This package does not interpret the output and does not schedule runs. Run may be called
// concurrently, and the caller chooses the parallelism.
//
// A Guest owns its idle worker processes until it is closed and is otherwise immutable. Its files
// are stored below Config.Out and named by their content, so a concurrent build does not disturb a
// run.
package engine
