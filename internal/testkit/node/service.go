package node

import (
	"bufio"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/coverage"
)

// serviceTimeout is how long a service may take to become ready on a busy host.
const serviceTimeout = 90 * time.Second

// ServiceProcess is a running service.
type ServiceProcess struct {
	URL     string
	Process *os.Process
	log     *logBuffer
}

// Log returns the tail of the service's log.
func (p *ServiceProcess) Log() string { return p.log.String() }

// Service is like StartService, but returns only the URL.
func Service(t testing.TB, name, brokers string, set ...string) (url string) {
	t.Helper()
	return StartService(t, name, brokers, set...).URL
}

// StartService runs `moldau NAME` on a free port until the test ends, with settings as
// name=value.
func StartService(t testing.TB, name, brokers string, set ...string) *ServiceProcess {
	t.Helper()
	return StartServiceOn(t, localhost{}, name, brokers, set...)
}

// StartServiceOn is like StartService, but runs the service on a host.
func StartServiceOn(t testing.TB, host Host, name, brokers string, set ...string) *ServiceProcess {
	t.Helper()
	args := []string{name, "-b", brokers, "--listen", addressOn(host, 0)}
	if name == "sql" {
		args = append(slices.Insert(args, 1, "server"), "--set", "moldau.sql.postgres.listener="+postgresListener(host, set))
	}
	if name == "mirror" {
		args = slices.Insert(args, 1, "run")
	}
	for _, s := range set {
		args = append(args, "--set", s)
	}
	args = slices.Concat(host.Wrap(), []string{Binary(t)}, args)
	cmd := exec.Command(args[0], args[1:]...)
	log := &logBuffer{began: make(chan struct{})}
	cmd.Stderr = log
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		coverage.Save(cmd.Process, cmd.Wait)
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("end of the log of %s:\n%s", name, log.tail())
		}
	})
	ready := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(out).ReadString('\n')
		ready <- line
	}()
	select {
	case line := <-ready:
		url, ok := strings.CutPrefix(strings.TrimSpace(line), "ready "+name+"=")
		if !ok {
			t.Fatalf("%s printed %q\n%s", name, line, log.tail())
		}
		return &ServiceProcess{url, cmd.Process, log}
	case <-time.After(serviceTimeout):
		t.Fatalf("%s is not ready\n%s", name, log.tail())
		return nil
	}
}

// postgresListener returns a free port for a SQL server, unless strict mode disables that listener.
func postgresListener(host Host, set []string) string {
	if slices.Contains(set, "moldau.sql.strict=true") {
		return "none"
	}
	return addressOn(host, 0)
}

// PostgresAddress returns the host and port at which the SQL server at url serves PostgreSQL clients.
func PostgresAddress(t testing.TB, url string) string {
	t.Helper()
	resp, err := http.Get(url + "/moldau/catalog")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var catalog struct{ Postgres string }
	if err := json.NewDecoder(resp.Body).Decode(&catalog); err != nil {
		t.Fatal(err)
	}
	return catalog.Postgres
}
