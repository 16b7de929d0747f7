package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// quitTimeout is the time that a guest has to print its stacks after SIGQUIT.
const quitTimeout = 10 * time.Second

// stderrKeep is the number of bytes retained from each end of standard error.
const stderrKeep = 128 << 10

// killed is the exit status of a process that was terminated by a signal.
const killed = -1

// Run runs the guest once. A broken run is not an error; see Result.Broken. Run returns an error if
// a parameter is out of range, if the host fails, or if ctx is canceled, which also stops the
// guest.
func (g *Guest) Run(ctx context.Context, p Params) (Result, error) {
	slowness := time.Duration(1)
	if g.Engine == Wasm {
		slowness = wasmSlowness
	}
	p.WallLimit = cmp.Or(p.WallLimit, slowness*WallLimitDefault)
	p.CPULimit = cmp.Or(p.CPULimit, slowness*CPULimitDefault)
	p.Memory = cmp.Or(p.Memory, MemoryDefault)
	p.StdoutMax = cmp.Or(p.StdoutMax, StdoutMaxDefault)
	r := run{guest: g, Params: p}
	if err := r.do(ctx); err != nil {
		return Result{}, fmt.Errorf("engine: %w", err)
	}
	return r.result, nil
}

// run is a run in progress.
type run struct {
	Params
	guest       *Guest
	environment []string // the guest's environment variables
	stdout      *os.File
	result      Result
}

// do executes the run in a process and writes its output to a file.
func (r *run) do(ctx context.Context) (err error) {
	if r.environment, err = r.Environment(); err != nil {
		return err
	}
	if r.Stdout, err = filepath.Abs(r.Stdout); err != nil {
		return err
	}
	if r.stdout, err = os.Create(r.Stdout); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.stdout.Close()) }()
	r.result.Stdout = r.Stdout
	begin := time.Now()
	p, err := r.process()
	if err != nil {
		return err
	}
	if p.runs != nil {
		p.send(r)
	}
	alive, err := r.await(ctx, p)
	r.result.Wall = time.Since(begin)
	if err == nil {
		err = r.readStderr(p)
	}
	if err != nil || !alive {
		err = errors.Join(err, p.close())
	} else {
		err = r.guest.workers.put(p)
	}
	r.classify()
	return err
}

// process reuses or starts a process for the run and sets its limits.
func (r *run) process() (p *process, err error) {
	if r.guest.Engine == Native {
		p, err = r.startNative()
	} else if p = r.guest.workers.take(r.workerConfig()); p == nil {
		p, err = r.startWorker()
	}
	if err != nil {
		return nil, err
	}
	if err := r.limit(p); err != nil && !errors.Is(err, syscall.ESRCH) {
		return nil, errors.Join(err, ignoreDone(p.cmd.Process.Kill()), p.close())
	}
	return p, nil
}

// await waits for the run to end and reports whether its process is still alive.
func (r *run) await(ctx context.Context, p *process) (alive bool, err error) {
	select {
	case done := <-p.done:
		r.result.CPU, r.result.Start, p.cpu = done.CPU-max(p.cpu, done.Ready), done.Start, done.CPU
		return true, nil
	case err = <-p.ended:
	case <-ctx.Done():
		return false, errors.Join(ctx.Err(), ignoreDone(p.cmd.Process.Kill()), ignoreExit(<-p.ended))
	case <-time.After(r.WallLimit):
		r.result.Ending = OverTime
		if err := ignoreDone(p.cmd.Process.Signal(syscall.SIGQUIT)); err != nil {
			return false, errors.Join(err, p.cmd.Process.Kill(), <-p.ended)
		}
		err = afterQuit(p)
	}
	state := p.cmd.ProcessState
	r.result.Exit, r.result.CPU = state.ExitCode(), state.UserTime()+state.SystemTime()-p.cpu
	if r.result.Exit == killed && 2*r.result.CPU >= r.CPULimit { // the kernel counts CPU time in coarse ticks
		r.result.Ending = OverTime
	}
	return false, ignoreExit(err)
}

// afterQuit waits for a guest to print its stacks and exit after SIGQUIT.
func afterQuit(p *process) error {
	select {
	case err := <-p.ended:
		return err
	case <-time.After(quitTimeout):
		return errors.Join(ignoreDone(p.cmd.Process.Kill()), ignoreExit(<-p.ended))
	}
}

// classify determines from the output and standard error which limit a guest exceeded.
func (r *run) classify() {
	if r.result.Ending != Exited || r.result.Exit == 0 {
		return
	}
	if size, err := r.stdout.Seek(0, io.SeekEnd); err == nil && size >= r.StdoutMax {
		r.result.Ending = OverOutput
		return
	}
	for _, words := range limitMessages {
		if strings.Contains(r.result.Stderr, words.text) {
			r.result.Ending = words.ending
			return
		}
	}
}

// limitMessages are the messages that the runtime or a worker prints when it reaches a kernel
// limit.
var limitMessages = [...]struct {
	text   string
	ending Ending
}{
	{WorkerOverTime, OverTime},
	{"SIGXCPU: cpu limit exceeded", OverTime},
	{"fatal error: runtime: out of memory", OverMemory},
	{"fatal error: runtime: cannot allocate memory", OverMemory},
	{"fatal error: out of memory", OverMemory},
	{"cannot map pages in arena", OverMemory},
	{"goroutine stack exceeds", OverMemory},
}

// readStderr reads the start and the end of what the process wrote to standard error during the
// run.
func (r *run) readStderr(p *process) error {
	info, err := p.stderr.Stat()
	if err != nil {
		return err
	}
	read := func(at, n int64) (string, error) {
		b := make([]byte, n)
		_, err := p.stderr.ReadAt(b, at)
		return string(b), err
	}
	from, to := p.stderrSize, info.Size()
	p.stderrSize = to
	if to-from <= 2*stderrKeep {
		r.result.Stderr, err = read(from, to-from)
		return err
	}
	first, err := read(from, stderrKeep)
	last, errLast := read(to-stderrKeep, stderrKeep)
	r.result.Stderr = fmt.Sprintf("%s\n... %d bytes omitted ...\n%s", first, to-from-2*stderrKeep, last)
	return errors.Join(err, errLast)
}

// ignoreExit returns nil if err only reports a nonzero exit status.
func ignoreExit(err error) error {
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return nil
	}
	return err
}

// ignoreDone returns nil if err only reports that the process has already exited.
func ignoreDone(err error) error {
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}
