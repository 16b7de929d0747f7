// Package livetest tests a warehouse sink against the real service, or against an emulator of the
// service. Only tests import it.
package livetest

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Config returns the connector properties in the JSON file that an environment variable names. It
// skips the test if the variable is not set.
func Config(t *testing.T, variable string) (config map[string]string) {
	t.Helper()
	if os.Getenv(variable) == "" {
		peer.LeaveOut(t, "the real service", variable+" does not name a file with the connector's properties")
	}
	text, err := os.ReadFile(os.Getenv(variable))
	if err == nil {
		err = json.Unmarshal(text, &config)
	}
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// Warehouse is a service that the test can write to and query.
type Warehouse struct {
	Connector *sdk.Connector
	Config    map[string]string
	// Upserts holds the properties that enable upserts and deletes. If it is nil, they are not tested.
	Upserts map[string]string
	// FixedSchema means that the warehouse cannot add columns.
	FixedSchema bool
	// Read returns the columns id and name of each row of a table, joined by a space.
	Read func(table string) ([]string, error)
	// Drop removes a table.
	Drop func(table string)
}

// retryTime is how long a task retries. A new BigQuery column can take minutes to become visible.
const retryTime = 15 * time.Minute

// Run writes records with a changing schema, and then changes by key. Each time, three tasks in turn
// start from the first record, as after crashes. The table must hold each record once.
func (w Warehouse) Run(t *testing.T) {
	const n = 300
	table := fmt.Sprint("moldau_test_", time.Now().UnixMilli())
	records, want := sdktest.Records(table, sdktest.Changing(n)...), []string(nil)
	if w.FixedSchema {
		records = sdktest.Records(table, sdktest.Changing(3 * n)[:n]...)
	}
	for i := range n {
		want = append(want, fmt.Sprintf("%d ž%d", i, i))
	}
	w.load(t, records, want)
	if w.Upserts == nil {
		return
	}
	w.Config = maps.Clone(w.Config)
	maps.Copy(w.Config, w.Upserts)
	records = sdktest.Records(table+"_keyed", make([]sdk.Data, 6)...)
	for i, name := range []string{"a", "b", "c", "", `it's \`, ""} {
		if records[i].Key.Value = map[string]any{"id": int64(i % 2 * i % 4)}; name != "" { // the keys 0, 1, 0, 3, 0 and 1
			records[i].Value.Value = map[string]any{"name": name}
		}
	}
	w.load(t, records, []string{`0 it's \`})
}

func (w Warehouse) load(t *testing.T, records []sdk.Record, want []string) {
	t.Helper()
	table := records[0].Topic
	defer w.Drop(table)
	sdktest.New(t, w.Connector, w.Config)
	for part := 1; part <= 3; part++ {
		if err := w.deliver(t.Context(), records[:len(records)*part/3]); err != nil {
			t.Fatal(err)
		}
	}
	got, err := w.Read(table)
	if slices.Sort(got); err != nil || !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("table %s has %d rows, want %d: %v\n%.500s", table, len(got), len(want), err, strings.Join(got, ", "))
	}
}

// deliver passes records to a new task, and retries as the worker does.
func (w Warehouse) deliver(ctx context.Context, records []sdk.Record) error {
	ctx, cancel := context.WithTimeout(ctx, retryTime)
	defer cancel()
	config, _ := sdk.NewConfig(w.Connector.Config, w.Config)
	env := &sdk.Task{
		Connector: "test", Config: config, Logger: slog.Default(), Now: time.Now,
		Reject: func(_ context.Context, _ sdk.Record, reason error) error { return reason },
		Sleep: func(ctx context.Context, d time.Duration) bool {
			time.Sleep(d) // the service needs real time
			return ctx.Err() == nil
		},
	}
	task, err := w.Connector.OpenSink(ctx, env)
	if err != nil {
		return err
	}
	defer task.Close()
	for {
		err = task.Put(ctx, records)
		if records = records[sdk.Written(err):]; err == nil {
			records, err = nil, drain(ctx, task)
		}
		if !sdk.IsRetriable(err) || !env.Sleep(ctx, time.Second) {
			return err
		}
		slog.Warn("retrying", "error", err)
	}
}

// drain makes all records durable.
func drain(ctx context.Context, task sdk.SinkTask) error {
	if d, ok := task.(sdk.Drainer); ok {
		return d.Drain(ctx)
	}
	_, err := task.Flush(ctx)
	return err
}

// Python returns a command that runs Python in the named virtual environment. The environments are
// in /usr/local/lib, or in the directory that WAREHOUSE_PEERS names. See .ci/peers.
func Python(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	peer.Heavy(t)
	dir := os.Getenv("WAREHOUSE_PEERS")
	if dir == "" {
		dir = "/usr/local/lib"
	}
	python := filepath.Join(dir, name, "bin", "python")
	if _, err := os.Stat(python); err != nil {
		peer.Skip(t, name, python+" is not installed")
	}
	c := exec.CommandContext(t.Context(), python, args...)
	c.Env = []string{"HOME=" + t.TempDir(), "PATH=/usr/bin:/bin", "AWS_EC2_METADATA_DISABLED=true", "NO_GCE_CHECK=true"}
	return c
}

// startTimeout is how long an emulator may take to listen on a busy host.
const startTimeout = 5 * time.Minute

// Serve runs a command from Python until the test ends. It returns when the listed ports accept connections.
func Serve(t *testing.T, c *exec.Cmd, listening ...string) {
	t.Helper()
	var output strings.Builder
	c.Stdout, c.Stderr, c.Dir = &output, &output, t.TempDir()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan error, 1)
	go func() { exited <- c.Wait() }()
	t.Cleanup(func() {
		if <-exited; t.Failed() {
			t.Log(output.String()[max(0, output.Len()-3000):])
		}
	})
	for _, port := range listening {
		wait.For(t, startTimeout, func() error {
			if len(exited) > 0 {
				t.Fatal("the emulator did not start")
			}
			return ports.Probe("127.0.0.1:" + port)
		})
	}
}
