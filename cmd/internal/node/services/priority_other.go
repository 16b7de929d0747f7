//go:build !linux

package services

// lowerPriority does nothing on this platform. Production servers run on Linux.
func lowerPriority() error { return nil }
