// Package simcore holds the parts that the simulated clock, network and disk share: the Fence that
// crashes or pauses a node, the common time base, the random streams derived from the seed, and the
// counters that prove that a fault had an effect.
//
// An incarnation is one run of a node's process. Goroutines cannot be killed from outside, so a
// crash takes effect at I/O calls. After a crash, each call to the incarnation's clock, network or
// disk exits the calling goroutine with runtime.Goexit, which runs deferred calls. That includes
// calls that are already blocked. Anything that the incarnation computes until then has no effect.
// A pause blocks the goroutines at the same calls until it is resumed.
//
//	injector ─► Fence.Crash / Pause / Arm      every I/O call: Enter, work, Leave
//	                 │ OnCrash                        │ crashed: Goexit
//	                 ▼                                ▼ paused: blocks
//	   clock, network and disk release the node       trap: crashes at this call
//
// The code under test must release any lock that it holds across an I/O call in a deferred call. If
// it unlocks in order to wait, it must relock in a deferred call. Goroutines that wait only on
// channels are not stopped, and must watch Fence.Context.
//
// This package does not decide when faults happen or in which order goroutines run.
//
// Each incarnation has one Fence. Its mutex is never held while callbacks run. Invariant: no caller
// enters or leaves a Fence with a lock held, because the goroutine may exit there.
package simcore
