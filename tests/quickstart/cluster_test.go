package quickstart

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// cluster is a running `make cluster` and its output.
type cluster struct {
	running
	data  string
	cmd   *exec.Cmd
	lines []string
	ended <-chan struct{}
}

const lastLineOfCluster = "Ctrl-C stops all nodes."

// makeCluster runs `make cluster` until it has printed all its instructions.
func makeCluster(t *testing.T) *cluster {
	t.Helper()
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	program := peer.Program(t, "make")
	base := ports.Base(t, 1, 2, 3, 101, 102, 103, 201, 202, 203) // see tools/cluster
	c := &cluster{running: running{root: root, path: os.Getenv("PATH")}, data: filepath.Join(t.TempDir(), "cluster")}
	c.cmd = exec.Command(program, "cluster", "DATA="+c.data, fmt.Sprint("BASE=", base))
	c.cmd.Dir = root
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a shell also gives each job its own process group
	if !c.start(t) {
		t.Fatalf("`make cluster` exited:\n%s", strings.Join(c.lines, "\n"))
	}
	return c
}

// start reports whether all instructions were printed. If not, the job has exited.
func (c *cluster) start(t *testing.T) bool {
	t.Helper()
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	c.cmd.Stderr = c.cmd.Stdout
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	late := time.AfterFunc(waitTimeout, func() { _ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGKILL) })
	defer late.Stop()
	output := bufio.NewScanner(out)
	for output.Scan() {
		c.lines = append(c.lines, output.Text())
		if output.Text() == lastLineOfCluster {
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				for output.Scan() { // drain make's message about the interrupt
				}
				_ = c.cmd.Wait() // it was terminated by a signal
			}()
			c.ended = ended
			return true
		}
	}
	_ = c.cmd.Wait()
	return false
}

// interrupt stops the job as Ctrl-C does.
func (c *cluster) interrupt(t *testing.T) {
	t.Helper()
	if err := syscall.Kill(-c.cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Error(err)
	}
	select {
	case <-c.ended:
	case <-time.After(waitTimeout):
		_ = syscall.Kill(-c.cmd.Process.Pid, syscall.SIGKILL)
		t.Error("`make cluster` did not exit")
	}
}

// shown returns the commands under a heading, without their comments.
func (c *cluster) shown(heading string) (commands []string) {
	text := strings.ReplaceAll(strings.Join(c.lines, "\n"), "\\\n", " ")
	_, text, _ = strings.Cut(text, heading+"\n")
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, "  ") {
			break
		}
		commands = append(commands, regexp.MustCompile(` {3,}[a-z].*`).ReplaceAllString(strings.TrimSpace(line), ""))
	}
	return commands
}

// until repeats a command until its output contains text.
func (c *cluster) until(t *testing.T, command, text string) {
	t.Helper()
	wait.Contains(t, waitTimeout, text, func() string { return c.run(t, command) })
}

// `make cluster` starts three nodes. The commands that it prints to inspect the cluster, kill a
// node and restart it work as written.
func TestMakeCluster(t *testing.T) {
	c := makeCluster(t)
	defer c.interrupt(t)
	watch, breaks, again := c.shown("Three nodes are running. To inspect the cluster:"), c.shown("To simulate a failure:"), c.shown("To restart node 2:")
	if len(watch) < 3 || len(breaks) < 1 || len(again) < 1 {
		t.Fatalf("printed:\n%s", strings.Join(c.lines, "\n"))
	}
	status := watch[0]
	c.until(t, status, "3 of 3 brokers in service")
	for _, command := range watch[1:] {
		if !strings.HasPrefix(command, "tail -f") {
			c.run(t, command)
		}
	}
	c.run(t, breaks[0])
	c.until(t, status, "2 of 3 brokers in service")

	var log bytes.Buffer
	revived := exec.Command("sh", "-c", "exec "+again[0])
	revived.Dir, revived.Stdout, revived.Stderr = c.root, &log, &log
	if err := revived.Start(); err != nil {
		t.Fatal(err)
	}
	c.until(t, status, "3 of 3 brokers in service")
	if pid, err := os.ReadFile(filepath.Join(c.data, "2.pid")); err != nil || strings.TrimSpace(string(pid)) != fmt.Sprint(revived.Process.Pid) {
		t.Errorf("2.pid has %q, but the restarted node has PID %d: %v", pid, revived.Process.Pid, err)
	}
	if err := revived.Process.Signal(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	if err := revived.Wait(); err != nil {
		t.Errorf("the restarted node: %v\n%s", err, log.String())
	}
}
