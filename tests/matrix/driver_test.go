package matrix

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"
)

const (
	// stderrBytesMax limits the standard error output that an error includes.
	stderrBytesMax = 1500
	// startTimeout limits the start of a driver. On a busy host, the JVM takes minutes to compile its driver.
	startTimeout = 10 * time.Minute
)

// driver is the process of one client. The package comment describes its commands.
type driver struct {
	command func() *exec.Cmd
	stderr  string // the path of a file

	process *exec.Cmd // nil until the first command, and after kill
	stdin   io.Writer
	lines   chan string // closed when the process exits
}

// installDriver installs a client, or skips the test. The driver logs to a file in dir.
func installDriver(t *testing.T, c client, dir string) *driver {
	t.Helper()
	return &driver{command: c.install(t), stderr: filepath.Join(dir, c.name+".log")}
}

// newDriver is like installDriver, and kills the process when the test ends.
func newDriver(t *testing.T, c client) *driver {
	t.Helper()
	d := installDriver(t, c, t.TempDir())
	t.Cleanup(d.kill)
	return d
}

// send writes a command, and starts the process if necessary.
func (d *driver) send(words ...any) error {
	if d.process == nil {
		err := d.start()
		if err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(d.stdin, words...)
	if err != nil {
		return errors.Join(err, d.exitError())
	}
	return nil
}

// start starts the process, and waits until it is ready.
func (d *driver) start() error {
	stderr, err := os.Create(d.stderr)
	if err != nil {
		return err
	}
	defer stderr.Close()
	process := d.command()
	process.Stderr = stderr
	d.stdin, err = process.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	err = process.Start()
	if err != nil {
		return err
	}
	lines := make(chan string)
	go func() {
		defer close(lines)
		scanner := bufio.NewScanner(stdout)
		for scanner.Scan() {
			lines <- scanner.Text()
		}
	}()
	d.process = process
	d.lines = lines
	select {
	case line := <-lines:
		if line == "ready" {
			return nil
		}
	case <-time.After(startTimeout):
	}
	d.kill()
	return fmt.Errorf("the driver did not start: %s", d.log())
}

// kill ends the process. The next command starts a new one.
func (d *driver) kill() {
	if d.process == nil {
		return
	}
	_ = d.process.Process.Kill() // it may have exited
	for range d.lines {
	}
	_ = d.process.Wait() // it reports the signal
	d.process = nil
}

// log returns the end of the standard error output, without the stack of a Go panic.
func (d *driver) log() string {
	text, err := os.ReadFile(d.stderr)
	if err != nil {
		return err.Error()
	}
	text = regexp.MustCompile(`(?s)\s+goroutine \d+ \[running\].*`).ReplaceAll(text, nil)
	return string(text[max(0, len(text)-stderrBytesMax):])
}

func (d *driver) exitError() error { return fmt.Errorf("the client exited: %s", d.log()) }
