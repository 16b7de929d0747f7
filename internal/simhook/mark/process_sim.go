//go:build moldau_sim

package mark

// Process returns the name that Attribute gave to the process of the calling goroutine, or "".
func Process() string { return processes[labels()] }
