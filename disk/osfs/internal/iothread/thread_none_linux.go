//go:build !amd64 && !arm64

package iothread

import "golang.org/x/sys/unix"

// thread is never started, because the arguments of pwrite differ between the other architectures.
type thread struct{ next *thread }

func startThread() *thread { return nil }

func (*thread) stop() {}

func (*thread) pwrite(fd int, b []byte, off int64) (int, error) { return unix.Pwrite(fd, b, off) }
