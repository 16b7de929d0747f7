//go:build !linux

package preempt

// Allow does nothing, because the read of the request has woken the monitor thread.
func Allow() {}
