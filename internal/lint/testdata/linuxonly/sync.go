// Package linuxonly uses a system call that macOS does not have.
package linuxonly

import "syscall"

func sync(fd int) error { return syscall.Fdatasync(fd) }
