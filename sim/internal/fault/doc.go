// Package fault defines the named faults that can affect the simulated hosts, and the injector that
// applies them.
//
//	All() ─ the named faults ─► Draw: a seed's subset and rates (a Swarm)
//	                                  └─► Injector: one goroutine per fault ─► inject, hold, heal
//
// A fault acts on a World from outside, through the process fence, the network, the disk or the
// clock. Each fault has a mark, a counter in simcore.Marks, that proves that the fault had an
// effect. Its description states how it heals and which guarantees must still hold. The event that
// it leaves in the history determines which losses the checkers accept.
//
// Each fault has its own random stream, so removing one fault does not change the timing or the
// choices of the others.
//
// The simulated hosts are in package sim/internal/world. This package never calls into a broker.
package fault
