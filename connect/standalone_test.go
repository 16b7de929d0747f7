package connect_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// runStandalone runs connectors in one process and returns the error that ended the run.
func runStandalone(t *testing.T, brokers string, run *connect.Standalone, set ...properties.Property) error {
	t.Helper()
	if testing.Verbose() {
		return runStandaloneTo(t, os.Stderr, brokers, run, set...)
	}
	return runStandaloneTo(t, io.Discard, brokers, run, set...)
}

func runStandaloneTo(t *testing.T, to io.Writer, brokers string, run *connect.Standalone, set ...properties.Property) error {
	t.Helper()
	def := run.Service()
	settings, _, err := service.Load(&def, append(set, properties.Property{Name: "bootstrap.servers", Value: brokers}))
	if err != nil {
		t.Fatal(err)
	}
	return service.Run(t.Context(), &def, settings, service.Edges{
		Life: context.Background(), Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Dial: new(net.Dialer).DialContext,
		Listen:   func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
		ReadFile: os.ReadFile, Logger: slog.New(slog.NewTextHandler(to, nil)), Hostname: "machine",
	})
}

// The idle time starts when a sink has been assigned its partitions. Here the assignment takes
// longer than the idle time.
func TestUntilIdleJoins(t *testing.T) {
	t.Run("topics", func(t *testing.T) { joins(t, "topics", "t") })
	t.Run("regex", func(t *testing.T) { joins(t, "topics.regex", "t.*") })
}

func joins(t *testing.T, key, topics string) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("waits")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	ticks := make(chan struct{})
	cluster.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
		for range 3 {
			cluster.SleepControl(func() { <-ticks })
		}
		return nil, nil, false
	})
	out := filepath.Join(t.TempDir(), "out")
	err = runStandalone(t, cluster.ListenAddrs()[0], &connect.Standalone{
		Idle: time.Second, Configs: []map[string]string{{"name": "w", "connector.class": "file-sink", "file": out, key: topics, "value.converter": "string"}},
		Progress: func(map[string]int64) {
			select {
			case ticks <- struct{}{}:
			default:
			}
		},
	})
	if got := contents(out)(); !errors.Is(err, connect.ErrIdle) || got != "waits\n" {
		t.Errorf("it ended with %v, and the file has %q", err, got)
	}
}

// A run ends when all records are processed, but not while a slow server is still writing. If a
// connector has failed at that point, the run returns its error.
func TestUntilIdle(t *testing.T) {
	brokers, in := fakeCluster(t), filepath.Join(t.TempDir(), "in")
	write(t, in, "{\"n\":1}\nbad\n")
	source := map[string]string{"name": "r", "connector.class": "file-source", "file": in, "topic": "t", "value.converter": "string", "topic.creation.default.partitions": "1"}
	ticks, written := make(chan struct{}), ""
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		for range 4 { // longer than the idle time
			select {
			case <-ticks:
			case <-r.Context().Done():
				return
			}
		}
		if err == nil {
			written += string(body)
		}
	}))
	defer slow.Close()
	err := runStandalone(t, brokers, &connect.Standalone{
		Idle: 2 * time.Second, Configs: []map[string]string{source, {"name": "w", "connector.class": "http-sink", "http.api.url": slow.URL, "topics": "t", "value.converter": "string"}},
		Progress: func(map[string]int64) {
			select {
			case ticks <- struct{}{}:
			default:
			}
		},
	})
	if !errors.Is(err, connect.ErrIdle) || !strings.Contains(written, "bad") {
		t.Errorf("it ended with %v, and the server has %q", err, written)
	}
	err = runStandalone(t, brokers, &connect.Standalone{
		Idle: 2 * time.Second, Configs: []map[string]string{{"name": "f", "connector.class": "file-sink", "file": filepath.Join(t.TempDir(), "out"), "topics": "t", "value.converter": "json", "value.converter.schemas.enable": "false"}},
	})
	if err == nil || !strings.Contains(err.Error(), "connector f: record 1 of t-0") {
		t.Errorf("with a bad record it ended with %v", err)
	}
}
