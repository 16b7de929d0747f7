package engine

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// workerMemory is the memory, in bytes, that a worker process may use in addition to its guest's.
// It holds wazero and the guest's machine code.
const workerMemory = 2 << 30

// limit sets the kernel resource limits of a process for its next run. The memory limit covers
// writable memory (RLIMIT_DATA), not address space that is only reserved. The CPU limit stops a
// spinning guest even if its host has exited. At the soft limit, a native guest prints its stacks
// (see sim/internal/overlay) and has until the hard limit to do so, and a worker exits. Each new run in a
// worker raises the CPU limit.
func (r *run) limit(p *process) error {
	memory, cpu := uint64(r.Memory), uint64((p.cpu+r.CPULimit+time.Second-1)/time.Second)
	cpuHard := cpu + uint64(quitTimeout/time.Second)
	if r.guest.Engine == Wasm {
		memory += workerMemory
		cpuHard = unix.RLIM_INFINITY
	}
	set := func(resource int, soft, hard uint64) error {
		var old unix.Rlimit
		if err := unix.Prlimit(p.cmd.Process.Pid, resource, nil, &old); err != nil {
			return err
		}
		hard = min(hard, old.Max)
		return unix.Prlimit(p.cmd.Process.Pid, resource, &unix.Rlimit{Cur: min(soft, hard), Max: hard}, nil)
	}
	return errors.Join(
		set(unix.RLIMIT_DATA, memory, memory), set(unix.RLIMIT_FSIZE, uint64(r.StdoutMax), uint64(r.StdoutMax)), set(unix.RLIMIT_CPU, cpu, cpuHard))
}
