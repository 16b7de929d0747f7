package engine

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// process is an operating system process: a native guest, or a worker that runs wasm guests
// sequentially.
type process struct {
	cmd        *exec.Cmd
	stderr     *os.File
	stderrSize int64      // size of stderr at the end of the previous run
	ended      chan error // receives the result of Wait
	// These fields are used only for a worker.
	workerConfig workerConfig
	runs         io.WriteCloser
	done         chan WorkerDone
	cpu          time.Duration // CPU time used at the end of the previous run
}

// start starts the process. Its standard error is an unlinked file, because a guest that blocked on
// a pipe would stop its clock.
func (p *process) start(dir string) (err error) {
	if p.stderr, err = os.CreateTemp(dir, ".stderr-*"); err != nil {
		return err
	}
	p.cmd.Stderr, p.ended = p.stderr, make(chan error, 1)
	if err = errors.Join(os.Remove(p.stderr.Name()), p.cmd.Start()); err != nil {
		return errors.Join(err, p.stderr.Close())
	}
	return nil
}

// startNative starts a native guest.
func (r *run) startNative() (*process, error) {
	p := &process{cmd: &exec.Cmd{Path: r.guest.Path, Args: []string{"guest"}, Env: slices.Concat(r.Beside, r.environment), Dir: r.workDir(), Stdout: r.stdout}}
	if err := p.start(filepath.Dir(r.Stdout)); err != nil {
		return nil, err
	}
	go func() { p.ended <- p.cmd.Wait() }()
	return p, nil
}

// WorkerRun describes a run to a worker. It is sent as one line of JSON on the worker's standard
// input.
type WorkerRun struct {
	Environment []string // the guest's environment variables
	Stdout      string   // an empty file for the guest's output
}

// WorkerDone is the message that a worker writes to its standard output after a run exits with
// status 0. After any other status, the worker exits with that status.
type WorkerDone struct {
	Ready time.Duration // CPU time used until the module was ready to run
	CPU   time.Duration // CPU time used since the worker started
	Start time.Duration // time from receiving the run to the guest's first instruction
}

// WorkerOverTime is the message that a worker writes to its standard error when a run exceeds its
// CPU limit.
const WorkerOverTime = "wasmworker: the run's CPU time is over"

// workerConfig holds the settings that are fixed for the lifetime of a worker.
type workerConfig struct {
	dir, extraEnv     string
	memory, stdoutMax int64
}

func (r *run) workerConfig() workerConfig {
	return workerConfig{r.workDir(), strings.Join(r.Beside, "\x00"), r.Memory, r.StdoutMax}
}

// workDir returns the working directory of the run's process.
func (r *run) workDir() string { return cmp.Or(r.CoverDir, r.Dir) }

func (r *run) startWorker() (*process, error) {
	p := &process{cmd: exec.Command(r.guest.worker, r.guest.Path, r.guest.cache, fmt.Sprint(r.Memory)), workerConfig: r.workerConfig(), done: make(chan WorkerDone, 1)}
	p.cmd.Env, p.cmd.Dir = slices.Concat(r.Beside, []string{"GOTRACEBACK=all"}), r.workDir()
	var err error
	if p.runs, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stderrSize, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.start(filepath.Dir(r.Stdout)); err != nil {
		return nil, err
	}
	go func() {
		lines := json.NewDecoder(stderrSize)
		for {
			var done WorkerDone
			if lines.Decode(&done) != nil {
				p.ended <- p.cmd.Wait()
				return
			}
			p.done <- done
		}
	}()
	return p, nil
}

// send sends a run to a worker. If the worker has just exited, the caller notices when it waits for
// the run.
func (p *process) send(r *run) {
	_ = json.NewEncoder(p.runs).Encode(WorkerRun{Environment: r.environment, Stdout: r.Stdout})
}

// close stops an idle worker. It also closes the standard error file of any process.
func (p *process) close() error {
	if p.runs != nil {
		_ = p.runs.Close() // the worker may have exited
	}
	return p.stderr.Close()
}

// idleMax is the maximum number of idle workers per guest.
const idleMax = 8

// workers is a guest's pool of idle workers. Preparing a module takes longer than many runs do.
type workers struct {
	mu   sync.Mutex
	idle []*process
}

// take removes and returns an idle worker with the given configuration, or returns nil.
func (w *workers) take(s workerConfig) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idle = slices.DeleteFunc(w.idle, func(p *process) bool {
		if len(p.ended) == 0 {
			return false
		}
		_ = p.close() // it was killed, for example by the OOM killer
		return true
	})
	at := slices.IndexFunc(w.idle, func(p *process) bool { return p.workerConfig == s })
	if at < 0 {
		return nil
	}
	p := w.idle[at]
	w.idle = slices.Delete(w.idle, at, at+1)
	return p
}

// put adds a worker to the pool. If the pool is full, put stops the worker that has been idle
// longest.
func (w *workers) put(p *process) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idle = append(w.idle, p)
	if len(w.idle) <= idleMax {
		return nil
	}
	oldest := w.idle[0]
	w.idle = slices.Delete(w.idle, 0, 1)
	return oldest.close()
}

// Close stops the guest's idle workers. The guest can still be run afterwards.
func (g *Guest) Close() error {
	g.workers.mu.Lock()
	defer g.workers.mu.Unlock()
	var errs []error
	for _, p := range g.workers.idle {
		errs = append(errs, p.close())
	}
	g.workers.idle = nil
	return errors.Join(errs...)
}
