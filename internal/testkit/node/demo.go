package node

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/coverage"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// demoTimeout limits the start and the end of a demo.
const demoTimeout = 4 * time.Minute

// Demo is a running `moldau demo`.
type Demo struct {
	Console string
	// Output returns the standard output and the standard error so far.
	Output func() string
	// Interrupt acts like Ctrl-C, and waits for the process to exit.
	Interrupt func() error
}

// StartDemo runs the demo on free ports until the test ends. env is its whole environment.
func StartDemo(t testing.TB, env ...string) *Demo {
	t.Helper()
	out := &logBuffer{began: make(chan struct{})}
	cmd := exec.Command(Binary(t), "demo", "--free-ports")
	cmd.Env, cmd.Stdout, cmd.Stderr = append([]string{"TMPDIR=" + t.TempDir()}, env...), out, out
	cmd.Env = append(cmd.Env, coverage.Env()...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	d := &Demo{Output: out.String, Interrupt: sync.OnceValue(func() error {
		_ = cmd.Process.Signal(os.Interrupt) // Wait reports an earlier exit
		late := time.AfterFunc(demoTimeout, func() { _ = cmd.Process.Kill() })
		defer late.Stop()
		return cmd.Wait()
	})}
	t.Cleanup(func() {
		if err := d.Interrupt(); err != nil || t.Failed() {
			t.Errorf("the demo exited with %v and printed:\n%s", err, out.tail())
		}
	})
	wait.True(t, demoTimeout, "the demo has started or failed", func() bool {
		return strings.Contains(d.Output(), "Ctrl-C") || strings.Contains(d.Output(), "moldau: ")
	})
	d.Console = strings.TrimSpace(regexp.MustCompile(`(?m)^  http://\S+$`).FindString(d.Output()))
	if d.Console == "" {
		t.Fatal("the demo printed no address")
	}
	return d
}
