package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// startWorker runs a Connect worker for the duration of the test, and returns its address.
func startWorker(t *testing.T, brokers string) string {
	def := connect.Service()
	settings, _, err := service.Load(&def, []properties.Property{{Name: "bootstrap.servers", Value: brokers}, {Name: "listeners", Value: "http://127.0.0.1:0"}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- service.Run(ctx, &def, settings, service.Edges{
			Life: context.Background(), Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Dial: new(net.Dialer).DialContext,
			Listen:   func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
			ReadFile: os.ReadFile, Logger: slog.New(slog.DiscardHandler), Hostname: "machine", Told: func(url string) { ready <- url },
		})
	}()
	select {
	case url := <-ready:
		t.Cleanup(func() {
			cancel()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
		return url
	case err := <-ended:
		cancel()
		t.Fatal(err)
		return ""
	}
}

// A connector can be validated, created, inspected, paused, stopped and deleted from the command
// line.
func TestConnectorCommands(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	in := write("in", "line\n")
	good := write("lines.json", fmt.Sprintf(`{"connector.class": "file-source", "file": %q, "topic": "t", "value.converter": "string"}`, in))
	bad := write("bad.properties", "connector.class=FileStreamSource\ntopic=t\nfiel=x\n")
	env := map[string]string{"MOLDAU_CONNECT": startWorker(t, fakeCluster(t, 1).ListenAddrs()[0])}
	expect := func(want string, args ...string) {
		t.Helper()
		wait.For(t, 30*time.Second, func() error {
			got := scrub(invoke(env, "", append([]string{"connector"}, args...)...))
			ok := got == want || want != "" && strings.Contains(got, want)
			return wait.Expect(ok, "connector %s printed\n%s\nwant\n%s", strings.Join(args, " "), got, want)
		})
	}
	expect("fiel: ", "validate", bad)
	expect("exit 1", "create", bad)
	expect("the configuration is valid", "validate", good)
	expect("connector lines is configured", "create", good)
	expect("lines      source  RUNNING  1 of 1 running", "list")
	expect(`"topic": "t"`, "config", "lines")
	expect(`"position":5`, "offsets", "lines")
	expect("", "pause", "lines")
	expect("PAUSED", "status", "lines")
	expect("", "resume", "lines")
	expect("task 0     RUNNING", "status", "lines")
	expect("", "restart", "lines", "--task", "0")
	expect("STOPPED state", "offsets", "lines", "--reset")
	expect("", "stop", "lines")
	expect("0 of 0 running", "list")
	expect("", "offsets", "lines", "--reset")
	if got := invoke(env, "", "connector", "offsets", "lines"); strings.Contains(got, "position") {
		t.Errorf("after a reset there is %s", got)
	}
	expect("", "delete", "lines")
	if got := invoke(env, "", "connector", "list"); strings.Contains(got, "lines") {
		t.Errorf("after its deletion there is %s", got)
	}
	expect("file-source", "plugins")
	expect("created connector later in the stopped state", "create", write("later.json", fmt.Sprintf(`{"initial_state": "STOPPED", "config": {"connector.class": "file-source", "file": %q, "topic": "t"}}`, in)))
	expect("STOPPED", "status", "later")
}
