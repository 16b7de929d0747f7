// Package preempt keeps one expensive request from delaying all others.
//
// Go's monitor thread preempts a goroutine that runs for too long. While the process is idle, that thread
// sleeps until the next timer or ordinary system call. A node's socket calls and commits deliberately do
// not wake it, so work that may take milliseconds must.
package preempt
