package services

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

func loadSettings(t *testing.T, def *service.Definition, pairs ...string) *service.Settings {
	t.Helper()
	given := []properties.Property{{Name: "bootstrap.servers", Value: "127.0.0.1:0"}}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		given = append(given, properties.Property{Name: name, Value: value})
	}
	settings, _, err := service.Load(def, given)
	if err != nil {
		t.Fatal(err)
	}
	return settings
}

func childEnvironment(name string) string {
	return map[string]string{childVariable: "1", memoryVariable: "0"}[name]
}

func TestHangingServiceExitsAfterItsTimeout(t *testing.T) {
	errKilled := errors.New("killed")
	statuses := make(chan int, 2)
	var status int
	node, nodeAlive := io.Pipe()
	defer nodeAlive.Close()
	def := &service.Definition{Name: "hanging", Run: func(context.Context, *service.Host) error {
		stopped := &Supervisor{stopping: make(chan struct{})}
		close(stopped.stopping)
		stopped.inform(&child{}, nodeAlive, nil, nil)
		status = <-statuses
		return errKilled
	}}
	var log strings.Builder
	p := &Process{
		Stdin: node, Stdout: io.Discard, Stderr: &log, Getenv: childEnvironment, Unlisted: true,
		Exit: func(status int) { statuses <- status },
	}
	err := p.Run(def, loadSettings(t, def, "moldau.stop.timeout.ms=1", "moldau.http.stop.ms=1"), nil)
	if !errors.Is(err, errKilled) || status != 1 || !strings.Contains(log.String(), "did not stop in time") {
		t.Errorf("got %v, status %d and this log:\n%s", err, status, &log)
	}
}

// A shutdown would wait for the node's broker, and keep the port and the state from the node's next child.
func TestServiceOfCrashedNodeExitsWithoutShutdown(t *testing.T) {
	errKilled := errors.New("killed")
	exited := make(chan struct{})
	node, nodeAlive := io.Pipe()
	def := &service.Definition{Name: "orphan", Run: func(ctx context.Context, _ *service.Host) error {
		_ = nodeAlive.Close() // never fails
		select {
		case <-ctx.Done():
			return errors.New("the service was asked to shut down")
		case <-exited:
			return errKilled
		}
	}}
	p := &Process{
		Stdin: node, Stdout: io.Discard, Stderr: io.Discard, Getenv: childEnvironment, Unlisted: true,
		Exit: func(int) { close(exited) },
	}
	err := p.Run(def, loadSettings(t, def), nil)
	if !errors.Is(err, errKilled) {
		t.Errorf("got %v", err)
	}
}

func TestShutdownTimeoutIncludesConfiguredWaits(t *testing.T) {
	def := &service.Definition{
		Name: "patient", StopWaitSetting: "wait.ms",
		Settings: []service.Setting{{Name: "wait.ms", Kind: service.Millis, Default: "0"}},
	}
	settings := loadSettings(t, def, "wait.ms=100000", "moldau.http.stop.ms=60000")
	alone := (&Process{Getenv: func(string) string { return "" }}).shutdownTimeout(settings)
	child := (&Process{Getenv: childEnvironment}).shutdownTimeout(settings)
	if alone != 3*time.Minute || child != stopTimeout {
		t.Errorf("got %s alone and %s for a child", alone, child)
	}
}
