//go:build !wasip1

// Command wasmworker runs wasm guests sequentially. Package engine builds and starts it. It is not
// meant to be run directly.
//
//	wasmworker MODULE CACHE MEMORY
//
// MODULE is the wasm module, CACHE is a directory for its machine code, and MEMORY is a guest's
// memory limit in bytes. Each line of standard input describes a run (engine.WorkerRun). Each line
// of standard output reports a run that exited with status 0 (engine.WorkerDone). If a guest exits
// with another status, the worker exits with the same status.
//
// A guest shares only standard error with the worker. Its clock is virtual and advances when the
// guest reads it or sleeps. Its randomness derives from SIM_SEED. On SIGQUIT, or on SIGXCPU at the
// CPU limit, the worker revokes the guest's memory, which stops the guest, and prints its stack.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
	"github.com/tetratelabs/wazero/sys"

	"github.com/moldau/moldau/sim/internal/engine"
)

// garbage is the number of bytes that the worker may allocate in addition to the guest's memory
// before it collects garbage.
const garbage = 512 << 20

// failed is the exit status of a worker that has an error of its own.
const failed = 125

func main() {
	status, err := work(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(status)
}

// work executes the runs from standard input and returns the worker's exit status.
func work(args []string) (int, error) {
	if len(args) != 3 {
		return failed, errors.New("usage: wasmworker MODULE CACHE MEMORY")
	}
	memory, err := strconv.ParseUint(args[2], 10, 64)
	if err != nil {
		return failed, fmt.Errorf("MEMORY: %w", err)
	}
	// A spinning guest occupies one CPU indefinitely. A second one must handle signals.
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), 2))
	w := worker{quit: notifyQuit()}
	if err := w.prepare(context.Background(), args[0], args[1], memory); err != nil {
		return failed, err
	}
	ready, err := usedCPU()
	if err != nil {
		return failed, err
	}
	// A garbage collection would wait for the guest to stop, which a spinning guest never does. So
	// collect during a run only if memory runs short.
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(int64(memory) + garbage)
	runs, done := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var run engine.WorkerRun
		if err := runs.Decode(&run); errors.Is(err, io.EOF) {
			return 0, nil
		} else if err != nil {
			return failed, err
		}
		if status, err := w.run(context.Background(), run); status != 0 {
			return status, err
		}
		runtime.GC() // free the guest's memory before the next run
		used, err := usedCPU()
		if err != nil {
			return failed, err
		}
		if err := done.Encode(engine.WorkerDone{Ready: ready, CPU: used, Start: w.start}); err != nil {
			return failed, err
		}
	}
}

// usedCPU returns the CPU time that this process has used.
func usedCPU() (time.Duration, error) {
	var used syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()), err
}

// worker holds a compiled module that is ready to run.
type worker struct {
	runtime wazero.Runtime
	module  wazero.CompiledModule
	quit    context.Context // canceled when the process receives a signal to quit
	start   time.Duration   // startup time of the last guest
}

func (w *worker) prepare(ctx context.Context, path, cacheDir string, memory uint64) error {
	program, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	cache, err := wazero.NewCompilationCacheWithDir(cacheDir)
	if err != nil {
		return err
	}
	const page, pagesMax = 64 << 10, 1 << 16
	w.runtime = wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().
		WithCompilationCache(cache).WithMemoryLimitPages(uint32(min(memory/page, pagesMax))))
	if _, err := wasi_snapshot_preview1.Instantiate(ctx, w.runtime); err != nil {
		return err
	}
	w.module, err = w.runtime.CompileModule(ctx, program)
	return err
}

// run runs a guest and returns its exit status.
func (w *worker) run(ctx context.Context, run engine.WorkerRun) (int, error) {
	stdout, err := os.OpenFile(run.Stdout, os.O_WRONLY, 0)
	if err != nil {
		return failed, err
	}
	defer stdout.Close()
	config, err := w.config(run.Environment, stdout)
	if err != nil {
		return failed, err
	}
	began := time.Now()
	memory, err := newMemory()
	if err != nil {
		return failed, fmt.Errorf("cannot reserve address space for the guest: %w", err)
	}
	guest, err := w.runtime.InstantiateModule(
		experimental.WithMemoryAllocator(ctx, experimental.MemoryAllocatorFunc(memory.allocate)), w.module, config.WithStartFunctions())
	if err != nil {
		return failed, err
	}
	w.start = time.Since(began)
	defer context.AfterFunc(w.quit, func() { memory.revoke(guest.Memory()) })()
	_, err = guest.ExportedFunction("_start").Call(ctx)
	if err := memory.release(); err != nil {
		return failed, err
	}
	var exit *sys.ExitError
	if errors.As(err, &exit) {
		return int(exit.ExitCode()), nil
	}
	if err != nil {
		return failed, err
	}
	if err := guest.Close(ctx); err != nil {
		return failed, err
	}
	return 0, nil
}

// config returns the module configuration for a guest.
func (w *worker) config(environment []string, stdout io.Writer) (wazero.ModuleConfig, error) {
	// Pass plain writers. Given a file, the guest could see its type and modification time.
	c := wazero.NewModuleConfig().WithName("").WithArgs("guest").WithStdout(struct{ io.Writer }{stdout}).WithStderr(struct{ io.Writer }{os.Stderr})
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		switch name {
		case "SIM_SEED":
			seed, err := strconv.ParseUint(value, 10, 64)
			if err != nil {
				return nil, fmt.Errorf("SIM_SEED: %w", err)
			}
			c = c.WithRandSource(random(seed))
		case "GOCOVERDIR":
			c = c.WithFSConfig(wazero.NewFSConfig().WithDirMount(value, "/cover"))
			value = "/cover"
		}
		c = c.WithEnv(name, value)
	}
	clock := &clock{now: begin}
	return c.WithWalltime(clock.wall, 1).WithNanotime(clock.read, 1).WithNanosleep(clock.sleep), nil
}

// random returns the source of a guest's randomness.
func random(seed uint64) *rand.ChaCha8 {
	var key [32]byte
	for i := range 8 {
		key[i] = byte(seed >> (8 * i))
	}
	return rand.NewChaCha8(key)
}

// clock is a virtual clock. It needs no lock, because the guest has one thread.
type clock struct {
	now int64 // ns since 1970
}

const (
	begin = 1257894000e9 // as in a native guest: 10 November 2009, 23:00 UTC
	step  = 100          // ns that each clock read takes, as in a native guest

	quitTimeout = 8 * time.Second // time for the guest to stop after a signal; less than the engine's timeout
	stuck       = 2               // exit status of a worker whose guest did not stop
)

// notifyQuit returns a context that is canceled when the process receives a signal to quit.
func notifyQuit() context.Context {
	quit, end := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGQUIT, syscall.SIGXCPU)
	go func() {
		if <-signals == syscall.SIGXCPU {
			fmt.Fprintln(os.Stderr, engine.WorkerOverTime)
		}
		fmt.Fprintln(os.Stderr, "quit requested: revoking the guest's memory, which stops it at its next loop")
		end()
		time.Sleep(quitTimeout)
		fmt.Fprintln(os.Stderr, "cannot get the guest's stack because it is not in a loop: run the seed on the native engine")
		os.Exit(stuck)
	}()
	return quit
}

func (c *clock) wall() (int64, int32) {
	now := c.read()
	return now / 1e9, int32(now % 1e9)
}

func (c *clock) read() int64 {
	c.now += step
	return c.now
}

func (c *clock) sleep(ns int64) {
	c.now += max(ns, 0)
}
