package preempt

import "syscall"

// Allow wakes the monitor thread with an ordinary system call that has no effect.
func Allow() { _, _, _ = syscall.Syscall(syscall.SYS_GETPID, 0, 0, 0) }
