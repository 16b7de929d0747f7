//go:build !linux

package engine

// limit does nothing on this platform. The worker limits the memory of a wasm guest.
func (r *run) limit(*process) error { return nil }
