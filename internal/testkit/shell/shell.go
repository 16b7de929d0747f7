// Package shell runs command lines for tests that operate Moldau as a user does.
package shell

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/coverage"
)

// PrivateMounts is the prefix of a command that may mount file systems which no other process sees.
const PrivateMounts = "unshare --user --map-root-user --mount"

// exitTimeout is generous, because a busy host must not fail a test.
const exitTimeout = 3 * time.Minute

// Process is a command line that a shell runs.
type Process struct {
	*os.Process
	// State is set when the process has exited.
	State *os.ProcessState

	line string
	file string
	done chan struct{}
	err  error
}

// Start runs a command line in a directory with only the given environment. The new file out receives stdout and
// stderr, and Start closes it. The process is killed at the end of the test.
func Start(t testing.TB, dir string, env []string, out *os.File, line string) *Process {
	t.Helper()
	defer out.Close()
	cmd := exec.Command("bash", "-c", "exec "+line)
	cmd.Dir = dir
	cmd.Stdout = out
	cmd.Stderr = out
	cmd.Env = append(coverage.Env(), env...)
	err := cmd.Start()
	if err != nil {
		t.Fatal(err)
	}
	p := &Process{Process: cmd.Process, line: line, file: out.Name(), done: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		p.State = cmd.ProcessState
		close(p.done)
	}()
	t.Cleanup(func() {
		coverage.Save(p.Process, func() error {
			<-p.done
			return p.err
		})
		p.Kill()
	})
	return p
}

// Output returns what the process has written so far.
func (p *Process) Output() string {
	text, _ := os.ReadFile(p.file) // a failure gives no output
	return string(text)
}

// Exited reports whether the process has exited.
func (p *Process) Exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (p *Process) Kill() {
	_ = p.Process.Kill() // it may have exited
	<-p.done
}

// Wait returns the output, and an error unless the process succeeds.
func (p *Process) Wait() (string, error) {
	select {
	case <-p.done:
	case <-time.After(exitTimeout):
		p.Kill()
	}
	if p.err != nil {
		return p.Output(), fmt.Errorf("%s: %w\n%s", p.line, p.err, p.Output())
	}
	return p.Output(), nil
}

// Stop sends SIGTERM, and returns an error unless the process then succeeds.
func (p *Process) Stop() error {
	err := p.Signal(syscall.SIGTERM)
	_, exit := p.Wait()
	return errors.Join(err, exit)
}
