package roundtrip

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// process is a running moldau command.
type process struct {
	command *exec.Cmd
	log     string
	done    chan struct{}
}

// start runs the binary and appends its output to the file log.
func start(binary, log string, args ...string) (*process, error) {
	out, err := os.OpenFile(log, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	p := &process{command: exec.Command(binary, args...), log: log, done: make(chan struct{})}
	p.command.Stdout, p.command.Stderr = out, out
	if err := p.command.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.command.Wait() // the log has the reason
		close(p.done)
	}()
	return p, nil
}

func (p *process) kill() {
	if p != nil {
		_ = p.command.Process.Kill() // it may have exited already
		<-p.done
	}
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// tail returns the end of the log.
func (p *process) tail() string {
	const tailBytes = 3000
	if p == nil {
		return ""
	}
	text := p.output()
	return text[max(0, len(text)-tailBytes):]
}

func (p *process) output() string {
	text, _ := os.ReadFile(p.log) // start has created the file
	return string(text)
}

// serve runs a server until the test ends. It returns when ready returns nil.
func serve(t *testing.T, binary string, ready func() error, args ...string) {
	t.Helper()
	p, err := start(binary, filepath.Join(t.TempDir(), "log"), args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	wait.For(t, 4*time.Minute, func() error {
		if p.exited() {
			t.Fatalf("moldau %s has exited:\n%s", args[0], p.tail())
		}
		return wait.Expect(ready() == nil, "moldau %s did not start:\n%s", args[0], p.tail())
	})
}
