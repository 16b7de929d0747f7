//go:build !moldau_sim

// Package yield marks the points at which the simulator may switch goroutines: I/O calls, stores
// and loads of the metadata image, and handoffs between goroutines. In production, a mark is an
// empty inlined function. In the simulator's build, it yields at random, so that the simulator also
// finds races in code without locks.
package yield

// Point marks one such place.
func Point() {}

// Message marks a message within a node, which the simulator may delay like a message on the network.
// The caller must hold no lock. The name and the part, such as "request", identify the kind.
func Message(name, part string) {}
