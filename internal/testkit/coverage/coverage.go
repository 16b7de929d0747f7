// Package coverage collects the coverage counters of the processes that tests start.
//
// A binary that was built with -cover writes its counters to GOCOVERDIR when it exits, so SIGKILL
// loses them. Without that variable, which `make cover` sets, the package does nothing.
package coverage

import (
	"os"
	"syscall"
	"time"
)

const directoryEnv = "GOCOVERDIR"

// exitTimeout is how long a process may take to exit before it is killed.
const exitTimeout = time.Minute

// Env returns the variables that a process needs if it does not inherit the test's environment.
func Env() []string {
	dir := os.Getenv(directoryEnv)
	if dir == "" {
		return nil
	}
	return []string{directoryEnv + "=" + dir}
}

// Save stops a process with SIGTERM, so that it writes its counters. A test's cleanup calls Save
// before it kills the process. wait must return when the process has exited.
func Save(process *os.Process, wait func() error) {
	if os.Getenv(directoryEnv) == "" {
		return
	}
	// The signals fail only if the process has exited. The test may have paused it.
	_ = process.Signal(syscall.SIGCONT)
	_ = process.Signal(syscall.SIGTERM)
	late := time.AfterFunc(exitTimeout, func() { _ = process.Kill() })
	defer late.Stop()
	_ = wait() // the test has ended, so the exit status does not matter
}
