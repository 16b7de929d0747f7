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

// Job is a background job in progress.
type Job struct{}

// Begin marks the start of a job on a partition. The simulator may pause the job here or at any later
// point, until another job on the same data has ended. The caller must hold no mutex.
func Begin(kind Kind, topic [16]byte, partition int32) Job { return Job{} }

// End marks the end of the job, whether or not it has succeeded.
func (Job) End() {}

// Ended marks the end of a job that is never paused, because the other jobs would wait for it.
func Ended(kind Kind, topic [16]byte, partition int32) {}
