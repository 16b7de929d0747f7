// Package proc reads process and host counters from Linux's /proc. It divides the CPU time of an
// interval among the server, the driver, kernel threads, and other processes.
//
// Process times come from /proc/PID/stat. They include user and system time of all threads, even
// exited ones, and have a resolution of 10 ms. This package is not a profiler. On systems other
// than Linux, every call fails.
package proc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

const (
	// tick is the unit of times in /proc: USER_HZ is 100 on every architecture that Go runs on.
	tick = 10 * time.Millisecond
	// kernelThread is the flag PF_KTHREAD of a process.
	kernelThread = 0x0020_0000
)

// FS reads a /proc file system. Tests use a fake one.
type FS struct{ Dir string }

// Real returns the host's /proc.
func Real() FS { return FS{Dir: "/proc"} }

// Process holds values from /proc/PID/stat.
type Process struct {
	CPU    time.Duration // user and system time since its start
	Kernel bool          // whether it is a kernel thread
}

// Process reads /proc/PID/stat. To read a thread's file, pass "task" and the thread ID as below.
func (f FS) Process(pid int, below ...string) (Process, error) {
	data, err := os.ReadFile(filepath.Join(f.Dir, strconv.Itoa(pid), filepath.Join(below...), "stat"))
	if err != nil {
		return Process{}, fmt.Errorf("read the times of process %d: %w", pid, err)
	}
	return parseProcess(string(data))
}

// parseProcess parses fields 9, 14 and 15. Field 2, the command name in parentheses, may contain
// any character.
func parseProcess(line string) (Process, error) {
	end := strings.LastIndexByte(line, ')')
	fields := strings.Fields(line[end+1:])
	if end < 0 || len(fields) < 13 {
		return Process{}, fmt.Errorf("times of a process: %d fields", len(fields))
	}
	numbers, err := parse(fields[6], fields[11], fields[12])
	if err != nil {
		return Process{}, fmt.Errorf("times of a process: %w", err)
	}
	return Process{CPU: time.Duration(numbers[1]+numbers[2]) * tick, Kernel: numbers[0]&kernelThread != 0}, nil
}

// JavaThread returns the CPU time of the JVM thread with the given Java name. Linux truncates
// thread names, so the thread ID comes from a jcmd thread dump.
func (f FS) JavaThread(pid int, name string) (time.Duration, error) {
	out, err := exec.Command("jcmd", strconv.Itoa(pid), "Thread.print").Output()
	if err != nil {
		return 0, fmt.Errorf("dump the threads of process %d: %w", pid, err)
	}
	id, err := ThreadID(string(out), name)
	if err != nil {
		return 0, fmt.Errorf("process %d: %w", pid, err)
	}
	t, err := f.Process(pid, "task", strconv.Itoa(id))
	return t.CPU, err
}

// ThreadID finds a thread's Linux ID in a JVM thread dump.
func ThreadID(stacks, name string) (int, error) {
	for line := range strings.Lines(stacks) {
		if !strings.HasPrefix(line, strconv.Quote(name)) {
			continue
		}
		if _, after, found := strings.Cut(line, " nid="); found {
			id, _, _ := strings.Cut(after, " ")
			n, err := strconv.ParseInt(id, 0, 32) // hexadecimal in some JVM versions
			return int(n), err
		}
	}
	return 0, fmt.Errorf("no thread %q", name)
}

// Memory is the memory usage of a process.
type Memory struct{ RSS, PeakRSS int64 } // bytes

// Memory reads /proc/PID/status.
func (f FS) Memory(pid int) (Memory, error) {
	data, err := os.ReadFile(filepath.Join(f.Dir, strconv.Itoa(pid), "status"))
	if err != nil {
		return Memory{}, fmt.Errorf("read the memory of process %d: %w", pid, err)
	}
	m := Memory{RSS: -1, PeakRSS: -1}
	for line := range strings.Lines(string(data)) {
		fields := strings.Fields(line)
		if len(fields) != 3 || (fields[0] != "VmRSS:" && fields[0] != "VmHWM:") {
			continue
		}
		numbers, err := parse(fields[1])
		if err != nil {
			return Memory{}, fmt.Errorf("memory of process %d: %w", pid, err)
		}
		if fields[0] == "VmRSS:" {
			m.RSS = int64(numbers[0]) << 10
		} else {
			m.PeakRSS = int64(numbers[0]) << 10
		}
	}
	if m.RSS < 0 || m.PeakRSS < 0 {
		return Memory{}, fmt.Errorf("memory of process %d: not in its status", pid)
	}
	return m, nil
}

// Machine is the first line of /proc/stat.
type Machine struct {
	Busy time.Duration // sum over all CPUs, including steal time
	CPUs int
}

// Machine reads /proc/stat.
func (f FS) Machine() (Machine, error) {
	data, err := os.ReadFile(filepath.Join(f.Dir, "stat"))
	if err != nil {
		return Machine{}, fmt.Errorf("read host CPU times: %w", err)
	}
	var m Machine
	for line := range strings.Lines(string(data)) {
		fields := strings.Fields(line)
		switch {
		case len(fields) == 0 || !strings.HasPrefix(fields[0], "cpu"):
		case fields[0] != "cpu":
			m.CPUs++
		case len(fields) < 9:
			return Machine{}, fmt.Errorf("host CPU times: %d fields", len(fields))
		default:
			// user nice system idle iowait irq softirq steal; guests are in user.
			n, err := parse(fields[1:9]...)
			if err != nil {
				return Machine{}, fmt.Errorf("host CPU times: %w", err)
			}
			m.Busy = time.Duration(n[0]+n[1]+n[2]+n[5]+n[6]+n[7]) * tick
		}
	}
	if m.CPUs == 0 || m.Busy == 0 {
		return Machine{}, errors.New("host CPU times: no CPUs in /proc/stat")
	}
	return m, nil
}

// kernelThreads returns the CPU time of each kernel thread, by process ID.
func (f FS) kernelThreads() (map[int]time.Duration, error) {
	entries, err := os.ReadDir(f.Dir)
	if err != nil {
		return nil, fmt.Errorf("list the processes: %w", err)
	}
	out := map[int]time.Duration{}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		p, err := f.Process(pid)
		if errors.Is(err, fs.ErrNotExist) || err == nil && !p.Kernel {
			continue
		}
		if err == nil {
			out[pid] = p.CPU
		}
	}
	return out, nil
}

func parse(fields ...string) ([]uint64, error) {
	out := make([]uint64, len(fields))
	for i, field := range fields {
		n, err := strconv.ParseUint(field, 10, 63)
		if err != nil {
			return nil, err
		}
		out[i] = n
	}
	return out, nil
}

// Switches returns how often the living threads of the processes were given a CPU. It is 0 if the kernel
// keeps no such statistics.
func (f FS) Switches(pids ...int) (switches int64) {
	for _, pid := range pids {
		names, _ := filepath.Glob(filepath.Join(f.Dir, strconv.Itoa(pid), "task", "*", "schedstat")) // the pattern is valid
		for _, name := range names {
			var running, waiting, slices int64
			data, _ := os.ReadFile(name) // the thread may have ended
			if _, err := fmt.Sscan(string(data), &running, &waiting, &slices); err == nil {
				switches += slices
			}
		}
	}
	return switches
}

// Calls returns the number of system calls with which the processes have read or written.
func (f FS) Calls(pids ...int) (calls int64) {
	for _, pid := range pids {
		var read, written, reads, writes int64
		data, _ := os.ReadFile(filepath.Join(f.Dir, strconv.Itoa(pid), "io")) // the kernel may not count them
		_, _ = fmt.Sscanf(string(data), "rchar: %d\nwchar: %d\nsyscr: %d\nsyscw: %d", &read, &written, &reads, &writes)
		calls += reads + writes
	}
	return calls
}
