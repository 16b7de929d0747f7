package peer

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// Server is a running process that serves Kafka's protocol.
type Server struct {
	Name string // "moldau" or "kafka"
	Addr string // address of the client listener
	// Guarded is the address of the listener with TLS and authentication, or empty.
	Guarded string
	HTTP    string // address of Moldau's metrics and profiles; empty for Kafka
	Data    string // log directory
	PID     int
	Exec    time.Time // when the process was started

	cmd  *exec.Cmd
	log  *tail
	done chan struct{}
	err  error // exit status; valid after done is closed
}

// Spec describes how to start a server.
type Spec struct {
	Name, Addr, HTTP, Data string
	Command                []string
	Env                    []string
	Attributes             *syscall.SysProcAttr // may be nil
}

// Start executes the command and returns immediately.
func Start(spec Spec) (*Server, error) {
	s := &Server{
		Name: spec.Name, Addr: spec.Addr, HTTP: spec.HTTP, Data: spec.Data,
		log: &tail{}, done: make(chan struct{}),
	}
	s.cmd = exec.Command(spec.Command[0], spec.Command[1:]...)
	s.cmd.Env = append(os.Environ(), spec.Env...)
	s.cmd.SysProcAttr = spec.Attributes
	s.cmd.Stdout, s.cmd.Stderr = s.log, s.log
	s.Exec = time.Now()
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Name, err)
	}
	s.PID = s.cmd.Process.Pid
	go func() {
		s.err = s.cmd.Wait()
		close(s.done)
	}()
	return s, nil
}

// Await polls until ready succeeds. It fails if the process exits or the timeout expires.
func (s *Server) Await(timeout, every time.Duration, ready func() error) error {
	err := wait.Every(timeout, every, func() error {
		err := ready()
		select {
		case <-s.done:
			if err != nil {
				return wait.Abort(fmt.Errorf("because it ended: %v", s.err))
			}
		default:
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%s is not ready %w\n%s", s.Name, err, s.Log())
	}
	return nil
}

// Ended returns a channel that is closed when the process has exited.
func (s *Server) Ended() <-chan struct{} { return s.done }

// Log returns the tail of the process's output.
func (s *Server) Log() string { return s.log.String() }

// Kill sends SIGKILL and waits for the process to exit.
func (s *Server) Kill() {
	_ = s.cmd.Process.Kill() // it may have exited
	<-s.done
}

// Pause sends SIGSTOP and waits until the process has stopped. On a busy host, its threads keep
// running for a while after the signal is sent.
func (s *Server) Pause() error {
	if err := syscall.Kill(s.PID, syscall.SIGSTOP); err != nil {
		return fmt.Errorf("pause %s: %w", s.Name, err)
	}
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(s.PID, &status, syscall.WUNTRACED, nil); err != nil || !status.Stopped() {
		return fmt.Errorf("cannot pause %s: the process exited (%v)", s.Name, err)
	}
	return nil
}

// Resume continues a paused process.
func (s *Server) Resume() error { return syscall.Kill(s.PID, syscall.SIGCONT) }

// stopTimeout is how long a graceful shutdown may take.
const stopTimeout = 30 * time.Second

// Stop sends SIGTERM, and kills the process if it does not exit in time.
func (s *Server) Stop() error {
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-s.done:
		return nil
	case <-time.After(stopTimeout):
		s.Kill()
		return fmt.Errorf("%s did not stop within %s and was killed", s.Name, stopTimeout)
	}
}

// tail keeps the last part of a log.
type tail struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

const tailBytesMax = 64 << 10

func (l *tail) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.buf.Len()+len(p) > tailBytesMax {
		l.buf.Reset()
	}
	return l.buf.Write(p)
}

func (l *tail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}
