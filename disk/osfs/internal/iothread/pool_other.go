//go:build !linux

package iothread

// Pool is unused, because only Linux has direct writes.
type Pool struct{}
