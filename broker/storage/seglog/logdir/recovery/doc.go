// Package recovery brings a log directory into a known state after a crash or a clean shutdown. It
// runs once, when the log directory is opened, and returns a Result from which the disk worker
// starts.
//
//	Run ── Root.Read ── Root.Recover, for each partition ── sync, or commit the tails ── new marks ── Result
//
// For each partition it determines which batches are valid, what the journal adds to them, and what
// must be truncated. It does not access the worker's goroutines or state. The interface Worker
// lists the few writes that it requests from the worker. run.go has the steps in order, and
// logdir's DESIGN.md explains them.
package recovery
