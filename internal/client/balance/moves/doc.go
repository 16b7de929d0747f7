// Package moves decides when the replica moves of a plan start, how fast they
// run, and when they are complete.
//
// A [Scheduler] is a pure state machine. It receives observations of a cluster
// and returns the requests to send. Package executor connects it to a cluster.
//
// A [Move] names the state that a partition must reach, not the steps that lead
// there. The scheduler derives each step from the latest observation, so running
// a plan again resumes it.
package moves
