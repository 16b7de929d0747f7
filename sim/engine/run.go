package engine

import (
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

// lastWords is how long a guest may take to print its stacks, once told to
// end.
const lastWords = 10 * time.Second

// stderrKeep is how many bytes of standard error are kept from each end.
const stderrKeep = 128 << 10

// killed is the exit status of a process that a signal ended.
const killed = -1

// Run runs the guest once. A guest that breaks is no error: see Result.Broken.
// An error is a parameter out of range or a machine in trouble; or ctx ended,
// and the guest with it.
func (g *Guest) Run(ctx context.Context, p Params) (Result, error) {
	slowness := time.Duration(1)
	if g.Engine == Wasm {
		slowness = wasmSlowness
	}
	if p.WallLimit == 0 {
		p.WallLimit = slowness * WallLimitDefault
	}
	if p.CPULimit == 0 {
		p.CPULimit = slowness * CPULimitDefault
	}
	if p.Memory == 0 {
		p.Memory = MemoryDefault
	}
	if p.StdoutMax == 0 {
		p.StdoutMax = StdoutMaxDefault
	}
	r := run{guest: g, Params: p}
	if err := r.do(ctx); err != nil {
		return Result{}, fmt.Errorf("engine: %w", err)
	}
	return r.result, nil
}

// run is one run under way.
type run struct {
	Params
	guest       *Guest
	environment []string // the guest's
	stdout      *os.File
	result      Result
}

// do makes the run in a process, with a file for its output.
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
		p.tell(r)
	}
	lives, err := r.await(ctx, p)
	r.result.Wall = time.Since(begin)
	if err == nil {
		err = r.readStderr(p)
	}
	if err != nil || !lives {
		err = errors.Join(err, p.close())
	} else {
		err = r.guest.workers.keep(p)
	}
	r.judge()
	return err
}

// process takes or starts the process for the run, and bounds it.
func (r *run) process() (p *process, err error) {
	if r.guest.Engine == Native {
		p, err = r.startNative()
	} else if p = r.guest.workers.take(r.surroundings()); p == nil {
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

// await waits for the end of the run, and says whether its process lives on.
func (r *run) await(ctx context.Context, p *process) (lives bool, err error) {
	wall := time.NewTimer(r.WallLimit)
	defer wall.Stop()
	select {
	case done := <-p.done:
		r.result.CPU, r.result.Start, p.cpu = done.CPU-max(p.cpu, done.Ready), done.Start, done.CPU
		return true, nil
	case err = <-p.ended:
	case <-ctx.Done():
		return false, errors.Join(ctx.Err(), ignoreDone(p.cmd.Process.Kill()), ignoreExit(<-p.ended))
	case <-wall.C:
		r.result.Ending = OverTime
		if err := ignoreDone(p.cmd.Process.Signal(syscall.SIGQUIT)); err != nil {
			return false, errors.Join(err, p.cmd.Process.Kill(), <-p.ended)
		}
		err = afterQuit(p)
	}
	state := p.cmd.ProcessState
	r.result.Exit, r.result.CPU = state.ExitCode(), state.UserTime()+state.SystemTime()-p.cpu
	if r.result.Exit == killed && 2*r.result.CPU >= r.CPULimit { // the kernel's limit counts by ticks, which are coarse
		r.result.Ending = OverTime
	}
	return false, ignoreExit(err)
}

// afterQuit waits for the stacks of a guest that was told to end.
func afterQuit(p *process) error {
	patience := time.NewTimer(lastWords)
	defer patience.Stop()
	select {
	case err := <-p.ended:
		return err
	case <-patience.C:
		return errors.Join(ignoreDone(p.cmd.Process.Kill()), ignoreExit(<-p.ended))
	}
}

// judge tells by its output and last words which bound a guest met.
func (r *run) judge() {
	if r.result.Ending != Exited || r.result.Exit == 0 {
		return
	}
	if size, err := r.stdout.Seek(0, io.SeekEnd); err == nil && size >= r.StdoutMax {
		r.result.Ending = OverOutput
		return
	}
	for _, words := range lastWordsOf {
		if strings.Contains(r.result.Stderr, words.text) {
			r.result.Ending = words.ending
			return
		}
	}
}

// lastWordsOf are what the runtime, or a worker, says when the kernel keeps it to a
// bound.
var lastWordsOf = [...]struct {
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

// readStderr keeps both ends of what a process has written during the run.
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
	from, to := p.said, info.Size()
	p.said = to
	if to-from <= 2*stderrKeep {
		r.result.Stderr, err = read(from, to-from)
		return err
	}
	first, err := read(from, stderrKeep)
	last, errLast := read(to-stderrKeep, stderrKeep)
	r.result.Stderr = fmt.Sprintf("%s\n... %d bytes left out ...\n%s", first, to-from-2*stderrKeep, last)
	return errors.Join(err, errLast)
}

// ignoreExit drops the error that a status other than 0 is.
func ignoreExit(err error) error {
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return nil
	}
	return err
}

// ignoreDone drops the error that a process has ended already.
func ignoreDone(err error) error {
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
}
