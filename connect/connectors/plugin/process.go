package plugin

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// responseBytesMax is the maximum size of a line from a plugin.
	responseBytesMax = 16 << 20
	// graceTime is how long a plugin may take to complete a request after its task was stopped, and
	// to exit after its standard input was closed.
	graceTime = 3 * time.Second
)

// process is a running plugin. One goroutine at a time may call its methods.
type process struct {
	name    string
	timeout time.Duration
	cmd     *exec.Cmd
	group   *group
	log     *stderrLog
	// The worker's ends of the standard streams.
	stdin, stdout, stderr *os.File

	lines   chan []byte   // unbuffered, so that a flood blocks the plugin; closed at the end of stdout
	readErr error         // valid after lines is closed
	exited  chan struct{} // closed when the process has exited
	logged  chan struct{} // closed at the end of stderr
	running sync.WaitGroup

	lastID int64
	err    error // set when the process is stopped; all later calls return it
}

// start starts a process for a configuration.
func (p *plugin) start(c *sdk.Config, logger *slog.Logger) (*process, error) {
	path, err := p.executable()
	if err != nil {
		return nil, err
	}
	child := &process{
		name: p.Name, timeout: c.Millis(timeoutKey), cmd: exec.Command(path, p.Command[1:]...), log: newStderrLog(logger, p.secrets(c)),
		lines: make(chan []byte), exited: make(chan struct{}), logged: make(chan struct{}),
	}
	child.cmd.Dir = p.dir
	child.cmd.Env = slices.DeleteFunc(child.cmd.Environ(), func(v string) bool { // these hold the worker's settings and credentials
		return strings.HasPrefix(v, "MOLDAU_") || strings.HasPrefix(v, "KAFKA_")
	})
	if err := child.spawn(); err != nil {
		child.closeStreams()
		return nil, fmt.Errorf("cannot start plugin %s: %w", p.Name, err)
	}
	child.running.Go(child.readLines)
	child.running.Go(func() {
		defer close(child.logged)
		child.log.copyFrom(child.stderr)
	})
	child.running.Go(func() {
		defer close(child.exited)
		_ = child.cmd.Wait() // the result is in ProcessState
		child.group.kill()   // the plugin's children would keep the streams open
	})
	return child, nil
}

// spawn creates the standard streams and the process. It does not use the pipes of exec.Cmd, because
// Wait closes them before the last output is read.
func (p *process) spawn() (err error) {
	var in, out, errs *os.File
	defer func() { closeAll(in, out, errs) }()
	if in, p.stdin, err = os.Pipe(); err != nil {
		return err
	}
	if p.stdout, out, err = os.Pipe(); err != nil {
		return err
	}
	if p.stderr, errs, err = os.Pipe(); err != nil {
		return err
	}
	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = in, out, errs
	p.group, err = startInGroup(p.cmd)
	return err
}

func closeAll(files ...*os.File) {
	for _, f := range files {
		_ = f.Close() // a pipe that is nil or already closed needs nothing more
	}
}

func (p *process) closeStreams() { closeAll(p.stdin, p.stdout, p.stderr) }

func (p *process) readLines() {
	defer close(p.lines)
	s := bufio.NewScanner(p.stdout)
	s.Buffer(nil, responseBytesMax)
	for s.Scan() {
		p.lines <- slices.Clone(s.Bytes())
	}
	p.readErr = s.Err()
}

// call sends a request and decodes the result. An error that the plugin reports wraps a *failure.
// After any other error, the process is stopped.
func (p *process) call(ctx context.Context, method string, params, result any) error {
	if p.err != nil {
		return p.err
	}
	p.lastID++
	req := request{p.lastID, method, params}
	text, err := json.Marshal(req)
	if err != nil {
		return p.fail(fmt.Errorf("cannot receive %s: %w", method, err))
	}
	line, err := p.exchange(ctx, method, append(text, '\n'))
	if err != nil {
		return p.fail(err)
	}
	reported, err := parseResponse(line, req, result)
	switch {
	case err != nil:
		return p.fail(fmt.Errorf("sent an invalid response to %s: %w; the line starts with %.80q; a plugin must print its own messages to standard error", method, err, p.log.hide(string(line))))
	case reported == nil:
		return nil
	}
	reported.Message = shorten(p.log.hide(reported.Message))
	err = fmt.Errorf("plugin %s: %w", p.name, reported)
	if reported.Kind == kindRetriable {
		return sdk.Retriable(err)
	}
	return err
}

// exchange writes a request and waits for the next line.
func (p *process) exchange(ctx context.Context, method string, text []byte) (line []byte, err error) {
	written := make(chan struct{})
	p.running.Go(func() {
		defer close(written)
		_, _ = p.stdin.Write(text) // if the plugin has exited, its exit status is the better error
	})
	timeout := p.timeout
	if p.lastID == 1 {
		timeout = max(timeout, startTimeMin)
	}
	expired, canceled := time.After(timeout), ctx.Done()
	var graceOver <-chan time.Time
	for lines, writing := p.lines, written; lines != nil || writing != nil; {
		select {
		case <-writing:
			writing = nil
		case next, ok := <-lines:
			if !ok {
				return nil, p.outputEnded(method)
			}
			line, lines = next, nil
		case <-canceled:
			if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) && !errors.Is(cause, context.DeadlineExceeded) {
				return nil, fmt.Errorf("was killed during %s: %w", method, cause) // another task may own the partitions
			}
			canceled, graceOver = nil, time.After(graceTime) // a plugin that completes the request can still flush and commit
		case <-graceOver:
			return nil, fmt.Errorf("did not respond to %s in time and was killed", method)
		case <-expired:
			return nil, fmt.Errorf("did not respond to %s within %s and was killed: if it needs more time, increase %s", method, timeout, timeoutKey)
		}
	}
	return line, nil
}

// outputEnded returns the reason why there are no more lines.
func (p *process) outputEnded(method string) error {
	if errors.Is(p.readErr, bufio.ErrTooLong) {
		return fmt.Errorf("sent a line of more than %d MiB in response to %s", responseBytesMax>>20, method)
	}
	if closedInTime(p.exited) {
		return fmt.Errorf("exited before it responded to %s (%s)", method, p.cmd.ProcessState)
	}
	return fmt.Errorf("closed its standard output before it responded to %s", method)
}

// closedInTime reports whether c is closed within graceTime.
func closedInTime(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-time.After(graceTime):
		return false
	}
}

// fail stops the process and returns the error of all later calls. The text of cause continues a
// sentence whose subject is the plugin.
func (p *process) fail(cause error) error {
	p.kill()
	p.err = fmt.Errorf("plugin %s %w%s", p.name, cause, p.log.tail())
	return p.err
}

// close asks the process to exit, and kills it if it does not. The outcome is only logged, because
// no delivery depends on it.
func (p *process) close() {
	if p.err != nil {
		return
	}
	closeAll(p.stdin)
	if !closedInTime(p.exited) {
		p.log.logger.Warn("the plugin did not exit at the end of its standard input and is killed")
	} else if !p.cmd.ProcessState.Success() {
		p.log.logger.Warn("the plugin did not exit cleanly", "status", p.cmd.ProcessState.String())
	}
	p.kill()
	p.err = fmt.Errorf("plugin %s is closed", p.name)
}

// kill kills the process and its children, and waits for the goroutines that serve it.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have exited already
	<-p.exited
	closedInTime(p.logged) // a child that has left the group may keep stderr open
	p.closeStreams()
	for range p.lines { // unblocks readLines
	}
	p.running.Wait()
}
