// Package node runs the real binary as a process for tests. It builds the binary once, starts it on
// free ports, and watches its ready line and its log.
package node

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/coverage"
	"github.com/moldau/moldau/internal/testkit/install"
)

// readyTimeout is how long a node may take to print its ready line. It is generous, because a busy
// host must not fail a test.
const readyTimeout = 60 * time.Second

// stopTimeout is how long a node may take to exit. stacksTimeout is the timeout for a goroutine
// dump.
const stopTimeout, stacksTimeout = 2 * time.Minute, 10 * time.Second

// Binary builds bin/moldau once per test run and returns its path. If MOLDAU_BINARY is set, it
// returns that path instead.
func Binary(t testing.TB) string {
	t.Helper()
	if path := os.Getenv("MOLDAU_BINARY"); path != "" {
		return path
	}
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var build = sync.OnceValues(func() (string, error) { return buildCommand(".", "cmd/moldau") })

// Crowd builds the command that attacks a node once for the whole test run and
// returns its path.
func Crowd(t testing.TB) string {
	t.Helper()
	path, err := buildCrowd()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var buildCrowd = sync.OnceValues(func() (string, error) { return buildCommand("tests", "hostile/crowd") })

// buildCommand builds a command of a module into bin.
func buildCommand(module, command string) (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, "bin", filepath.Base(command)+"-test")
	cmd := exec.Command("go", "build", "-ldflags=-w", "-o", path, "./"+command)
	cmd.Dir = filepath.Join(root, module)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	// Of several concurrent test processes, the first links the command, and the others find it up to date.
	return path, install.Locked(path, func() error {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", command, err, out)
		}
		return nil
	})
}

// Root returns the repository's root directory.
func Root() (string, error) {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/moldau/moldau").Output()
	if err != nil {
		return "", fmt.Errorf("find the repository: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// Node is a running process.
type Node struct {
	// Kafka, Controller and HTTP are the addresses of the ready line.
	Kafka, Controller, HTTP string
	// Listeners holds the addresses of all client listeners in configuration order. Kafka is the
	// first.
	Listeners []string
	// Data is the log directory.
	Data string
	// Started is the time from exec to the ready line.
	Started time.Duration
	// PID is the process's id.
	PID int

	cmd  *exec.Cmd
	log  *logBuffer
	done chan struct{}
	err  error

	spawned time.Time
	ready   chan string // receives the ready line
}

// Options configures Start.
type Options struct {
	Data  string   // log directory; a temporary one by default
	Flags []string // additional flags for `moldau start`
	Env   []string
	Wrap  []string // a command to run the node under (strace, for example)

	// ReadyTimeout replaces the default for a node with very much data.
	ReadyTimeout time.Duration

	Listens bool // Flags sets the listeners; otherwise free ports are used

	http string        // address of the HTTP listener; a free port by default
	log  *logBuffer    // shared with earlier processes; a new buffer by default
	pid  *atomic.Int64 // receives the PID as soon as the process starts
}

// SetFlags returns a --set flag for each property of the form name=value.
func SetFlags(properties ...string) (flags []string) {
	for _, property := range properties {
		flags = append(flags, "--set", property)
	}
	return flags
}

// Start runs a node on free ports and waits for its ready line. It is killed
// at the end of the test if it still runs.
func Start(t testing.TB, o Options) *Node {
	t.Helper()
	if o.Data == "" {
		o.Data = filepath.Join(t.TempDir(), "data")
	}
	n, err := start(Binary(t), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		coverage.Save(n.cmd.Process, n.Wait)
		n.Kill()
		if t.Failed() {
			t.Logf("end of the node's log:\n%s", n.log.tail())
		}
	})
	return n
}

// Refused starts a node that is expected to fail and returns its error. It returns nil if the node
// started.
func Refused(t testing.TB, o Options) error {
	t.Helper()
	n, err := start(Binary(t), o)
	if err == nil {
		n.Kill()
	}
	return err
}

// StopWhileStarting starts a node, sends SIGTERM when it logs its first line, and returns its exit
// status.
func StopWhileStarting(t testing.TB, o Options) error {
	t.Helper()
	n, err := spawn(Binary(t), o)
	if err != nil {
		return err
	}
	defer n.Kill()
	select {
	case <-n.log.began:
	case <-n.done:
	}
	if err := n.Stop(); err != nil {
		return fmt.Errorf("%w\n%s", err, n.Log())
	}
	return nil
}

// Launch is like Start, but does not wait for the ready line.
func Launch(t testing.TB, o Options) *Node {
	t.Helper()
	o.Data = cmp.Or(o.Data, filepath.Join(t.TempDir(), "data"))
	n, err := spawn(Binary(t), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Kill)
	return n
}

// AwaitReady waits for the ready line of a node from Launch.
func (n *Node) AwaitReady() error { return n.awaitReady(readyTimeout) }

func start(binary string, o Options) (*Node, error) {
	n, err := spawn(binary, o)
	if err != nil {
		return nil, err
	}
	err = n.awaitReady(cmp.Or(o.ReadyTimeout, readyTimeout))
	if err != nil {
		return nil, err
	}
	return n, nil
}

// awaitReady waits for the ready line. After an error, the process has exited.
func (n *Node) awaitReady(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	select {
	case line := <-n.ready:
		n.Started = time.Since(n.spawned)
		n.parse(line)
		return nil
	case <-n.done:
		return fmt.Errorf("the node exited before it was ready: %v\n%s", n.err, n.log.String())
	case <-ctx.Done():
		n.Kill()
		return fmt.Errorf("the node is not ready after %s\n%s", timeout, n.log.String())
	}
}

// spawn starts a node, and does not wait for its ready line.
func spawn(binary string, o Options) (*Node, error) {
	args := append(append([]string{}, o.Wrap...), binary, "start", "--data", o.Data, "--http", cmp.Or(o.http, "127.0.0.1:0"))
	if !o.Listens {
		args = append(args, "--listen", "127.0.0.1:0", "--controller-listen", "127.0.0.1:0")
	}
	args = append(args, o.Flags...)
	n := &Node{Data: o.Data, log: o.log, done: make(chan struct{}), spawned: time.Now(), ready: make(chan string, 1)}
	if n.log == nil {
		n.log = &logBuffer{began: make(chan struct{})}
	}
	n.cmd = exec.Command(args[0], args[1:]...)
	n.cmd.Env = append(os.Environ(), o.Env...)
	n.cmd.Stderr = n.log
	out, err := n.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := n.cmd.Start(); err != nil {
		return nil, err
	}
	n.PID = n.cmd.Process.Pid
	if o.pid != nil {
		o.pid.Store(int64(n.PID))
	}
	go func() {
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			if strings.HasPrefix(lines.Text(), "ready node=") { // services print ready lines too
				n.ready <- lines.Text()
			}
		}
		n.err = n.cmd.Wait()
		close(n.done)
	}()
	return n, nil
}

func (n *Node) parse(line string) {
	for _, field := range strings.Fields(line) {
		key, value, _ := strings.Cut(field, "=")
		switch key {
		case "kafka":
			n.Listeners = strings.Split(value, ",")
			n.Kafka = n.Listeners[0]
		case "controller":
			n.Controller = value
		case "http":
			n.HTTP = value
		}
	}
}

// Log returns the node's standard error output.
func (n *Node) Log() string { return n.log.String() }

// Kill sends SIGKILL and waits for the process to exit.
func (n *Node) Kill() {
	_ = n.cmd.Process.Kill() // it may have exited
	<-n.done
}

// Stop sends SIGTERM and returns the exit status. If the process does not exit, Stop makes it dump
// its goroutines to its log.
func (n *Node) Stop() error {
	if err := n.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-n.done:
		return n.err
	case <-time.After(stopTimeout):
	}
	_ = n.Signal(syscall.SIGQUIT) // it may have exited
	select {
	case <-n.done:
	case <-time.After(stacksTimeout):
		n.Kill()
	}
	return fmt.Errorf("the node did not exit within %s of SIGTERM", stopTimeout)
}

// Goroutines returns a goroutine dump from the node's HTTP listener.
func (n *Node) Goroutines() (string, error) {
	c := http.Client{Timeout: stacksTimeout}
	resp, err := c.Get("http://" + n.HTTP + "/debug/pprof/goroutine?debug=2")
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	stacks, err := io.ReadAll(resp.Body)
	return string(stacks), err
}

// Wait waits for the process to exit and returns its exit status.
func (n *Node) Wait() error {
	<-n.done
	return n.err
}

// Signal sends the process a signal.
func (n *Node) Signal(s os.Signal) error { return n.cmd.Process.Signal(s) }
