package recovery

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/s3peer"
)

// waitTimeout is generous, because a busy host must not fail the test.
const waitTimeout = 3 * time.Minute

// process is a command line that a shell runs.
type process struct {
	line string
	cmd  *exec.Cmd
	file string // has stdout and stderr
	done chan struct{}
	err  error
}

// prepare creates the files that all sites share.
func (s *scenario) prepare() {
	must(s.T, os.Symlink(node.Binary(s.T), filepath.Join(s.dir, "moldau")))
	must(s.T, os.WriteFile(filepath.Join(s.dir, "master.key"), []byte(strings.Repeat("5a", 32)), 0o600))
	must(s.T, os.WriteFile(filepath.Join(s.dir, "password"), []byte("a long password"), 0o600))
}

// spawn starts a command line in a directory. The process is killed at the end of the test.
func (c *site) spawn(dir, line string) *process {
	out, err := os.CreateTemp(c.dir, "output")
	must(c.T, err)
	defer out.Close()
	p := &process{line: line, cmd: exec.Command("bash", "-c", "exec "+line), file: out.Name(), done: make(chan struct{})}
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = dir, out, out
	p.cmd.Env = append(s3peer.Env(), "PATH="+c.dir+":"+os.Getenv("PATH"), "HOME="+c.dir, "MOLDAU_BROKERS="+c.seeds(),
		"MOLDAU_REGISTRY="+c.urls["registry"], "MOLDAU_CONNECT="+c.urls["connect"], "MOLDAU_SQL="+c.urls["sql"])
	must(c.T, p.cmd.Start())
	go func() {
		p.err = p.cmd.Wait()
		close(p.done)
	}()
	c.Cleanup(p.kill)
	return p
}

func (p *process) output() string {
	text, _ := os.ReadFile(p.file) // a failure gives no output
	return string(text)
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.done
}

// wait returns the output, and an error unless the process succeeds.
func (p *process) wait() (string, error) {
	select {
	case <-p.done:
	case <-time.After(waitTimeout):
		p.kill()
	}
	if p.err != nil {
		return p.output(), fmt.Errorf("%s: %w\n%s", p.line, p.err, p.output())
	}
	return p.output(), nil
}

func (p *process) stop() error {
	err := p.cmd.Process.Signal(syscall.SIGTERM)
	_, exit := p.wait()
	return errors.Join(err, exit)
}

// command starts a client command on the first host.
func (c *site) command(line string) *process {
	return c.spawn(c.hosts[0].dir, line+" --timeout 1m")
}

// run runs a command that must succeed.
func (c *site) run(line string) string {
	c.Helper()
	out, err := c.command(line).wait()
	must(c.T, err)
	return out
}

// step runs the page's next command, which must succeed.
func (c *site) step(text string) string {
	c.Helper()
	out := c.run(c.next(text))
	c.Log(out)
	return out
}

// fail runs a command that must fail.
func (c *site) fail(line string) string {
	c.Helper()
	out, err := c.command(line).wait()
	if err == nil {
		c.Fatalf("%s succeeded:\n%s", line, out)
	}
	return out
}

// interrupt kills a command as soon as it has reached a point. The command may finish first.
func (c *site) interrupt(line string, reached func(output string) bool) {
	c.Helper()
	p := c.command(line)
	must(c.T, wait.Every(waitTimeout, time.Millisecond, func() error {
		return wait.Expect(p.exited() || reached(p.output()), "%s makes no progress", line)
	}))
	p.kill()
	if p.cmd.ProcessState.ExitCode() > 0 {
		c.Fatalf("%s failed before it was killed:\n%s", line, p.output())
	}
	c.Logf("interrupted (%v) after:\n%s", p.cmd.ProcessState, p.output())
}

func printed(text string) func(string) bool {
	return func(output string) bool { return strings.Contains(output, text) }
}

func (s *scenario) await(check func() error) {
	s.Helper()
	must(s.T, wait.Every(waitTimeout, 500*time.Millisecond, check))
}
