package soak

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/s3peer"
)

const (
	// released and current are the directories of the two binaries.
	released, current = "released", "current"
	// waitTimeout is generous, because a busy host must not fail the test.
	waitTimeout = 6 * time.Minute
	pollPause   = time.Second
)

// company is the state of a run. Only the test's goroutine uses it.
type company struct {
	*testing.T
	dir    string
	began  time.Time
	victim string
	// version is the binary of commands and of new processes.
	version string
	members map[string]*member

	// network is nil, and hosts is empty, in a run with an upgrade.
	network *hosts.Network
	hosts   map[string]*hosts.Host // by node
	// instances selects the instance of a service that a fault affects.
	instances *rand.Rand
	client    *http.Client

	primary, standby *site
	store            s3peer.Bucket
	databasePort     int
	source, sink     *pgx.Conn
	// diskPID is a process whose mount namespace has the victim's disk.
	diskPID int
}

// member is a process that must run until the end.
type member struct {
	name    string
	version string
	line    string
	// url is the HTTP address, or empty if there is none.
	url string
	// process is nil while the schedule keeps the member down.
	process *shell.Process
	starts  int
	// childrenKilled counts the faults that have ended a service of the current process.
	childrenKilled int
}

// say prints the progress.
func (c *company) say(format string, args ...any) {
	fmt.Printf("%s %7s  %s\n", time.Now().Format(time.TimeOnly), time.Since(c.began).Round(time.Second), fmt.Sprintf(format, args...))
}

func (c *company) path(name string) string { return filepath.Join(c.dir, name) }

func (c *company) writeFile(name string, lines ...string) {
	must(c, os.WriteFile(c.path(name), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// install copies a binary, because another build may replace the original during the run.
func (c *company) install(version, binary string) {
	c.run(nil, fmt.Sprintf("install -D '%s' %s/moldau", binary, version))
}

// spawn starts a command line whose output goes to a file in logs.
func (c *company) spawn(version, log string, env []string, line string) *shell.Process {
	must(c, os.MkdirAll(c.path("logs"), 0o755))
	out, err := os.Create(c.path("logs/" + log))
	must(c, err)
	env = slices.Concat(env, s3peer.Env(), []string{"PATH=" + c.path(version) + ":" + os.Getenv("PATH"), "HOME=" + c.dir})
	return shell.Start(c, c.dir, env, out, line)
}

// try runs a command line as the administrator of a site, which may be nil.
func (c *company) try(s *site, line string) (string, error) {
	var env []string
	if s != nil {
		env = s.env("admin")
		line += " --timeout 1m"
	}
	p := c.spawn(c.version, "last-command.log", env, line)
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout) // cleanups run commands too
	defer cancel()
	err := wait.Until(ctx, func() error { return wait.Expect(p.Exited(), "%s is still running", line) })
	if err != nil {
		p.Kill()
		return "", fmt.Errorf("%w:\n%s", err, p.Output())
	}
	return p.Wait()
}

// run is like try, but the command must succeed.
func (c *company) run(s *site, line string) string {
	c.Helper()
	out, err := c.try(s, line)
	must(c, err)
	return out
}

// add starts a new member.
func (c *company) add(name, url, line string) *member {
	m := &member{name: name, version: c.version, url: url, line: line}
	c.members[name] = m
	c.start(m)
	return m
}

func (c *company) start(m *member) {
	m.starts++
	m.childrenKilled = 0
	m.process = c.spawn(m.version, fmt.Sprintf("%s.%d.log", m.name, m.starts), nil, m.line)
}

// awaitReady waits for the ready lines of members.
func (c *company) awaitReady(members ...*member) {
	c.Helper()
	for _, m := range members {
		c.await("the start of "+m.name, func() error {
			return wait.Expect(m.url == "" || strings.Contains("\n"+m.process.Output(), "\nready "), "it has printed no ready line")
		})
	}
}

// crashed returns an error if a member has exited on its own.
func (c *company) crashed() error {
	for _, name := range slices.Sorted(maps.Keys(c.members)) {
		m := c.members[name]
		if m.process != nil && m.process.Exited() {
			out := m.process.Output()
			return fmt.Errorf("%s (%s binary) has exited with %v:\n%s", name, m.version, m.process.State, out[max(0, len(out)-2000):])
		}
		if m.process != nil && c.hosts[name] != nil {
			if err := childCrashed(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// poll repeats a check until it passes, the deadline has passed or a member has crashed.
func (c *company) poll(deadline time.Time, check func() error) error {
	return wait.Every(time.Until(deadline), pollPause, func() error {
		err := c.crashed()
		if err != nil {
			return wait.Abort(err)
		}
		return check()
	})
}

// await waits for a condition, and ends the run if it does not occur.
func (c *company) await(what string, check func() error) {
	c.Helper()
	err := c.poll(time.Now().Add(waitTimeout), check)
	if err != nil {
		c.saveDiagnostics()
		c.Fatalf("waiting for %s: %v", what, err)
	}
}

// idleUntil lets the company work until a time of the schedule.
func (c *company) idleUntil(end time.Time) {
	c.Helper()
	ctx, cancel := context.WithDeadline(c.Context(), end)
	defer cancel()
	<-ctx.Done()
	must(c, c.crashed())
}

// saveDiagnostics records the state of the processes before a failure ends them.
func (c *company) saveDiagnostics() {
	out, _ := c.spawn(current, "doctor.log", c.primary.env("admin"), "moldau doctor --bundle report.zip").Wait() // the output has the error
	c.Logf("moldau doctor:\n%s", out)
}
