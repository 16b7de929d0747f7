package kafkajvm

import (
	"errors"
	"os/exec"
	"strings"
	"testing"
)

// Result is the output and the exit status of a command.
type Result struct {
	Stdout, Stderr string
	Status         int
}

// Capture runs a command to completion.
func Capture(t testing.TB, cmd *exec.Cmd, stdin string) Result {
	t.Helper()
	var out, errs strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatal(err)
	}
	return Result{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// Session runs Kafka's tools without their logging, for tests that compare the complete output.
type Session struct {
	jars Jars
	host *host
}

// NewSession starts a JVM for the tools, or skips the test. The JVM exits when the test ends.
func NewSession(t testing.TB) *Session {
	t.Helper()
	jars := Tools(t)
	jars.Flags = append(jars.Flags, "-Dlog4j2.level=OFF")
	h := startHost(jars)
	if h.err != nil {
		t.Fatal(h.err)
	}
	t.Cleanup(func() { _ = h.in.Close() })
	return &Session{jars, h}
}

// Call runs a main class in the session's JVM.
func (s *Session) Call(t testing.TB, stdin, class string, args ...string) Result {
	t.Helper()
	s.host.busy.Lock()
	defer s.host.busy.Unlock()
	result, status, err := s.host.call(stdin, class, args)
	if err != nil {
		t.Fatalf("the JVM exited during %s %q: %v", class, args, err)
	}
	return Result{result.stdout, result.stderr, int(status)}
}

// CallAlone runs a main class in a new JVM, for a call that would end or disturb the session's JVM.
func (s *Session) CallAlone(t testing.TB, stdin, class string, args ...string) Result {
	t.Helper()
	return Capture(t, s.jars.Command(class, args...), stdin)
}
