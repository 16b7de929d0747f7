package main

import (
	"context"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/registry"
)

// withRegistry starts a broker with topic t and a registry, and returns the environment that
// selects both.
func withRegistry(t *testing.T) map[string]string {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t", "counted", "orders"),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	def, broker := registry.Service(), cluster.ListenAddrs()[0]
	settings, _, err := service.Load(&def, []properties.Property{{Name: "bootstrap.servers", Value: broker}, {Name: "listeners", Value: "http://127.0.0.1:0"}})
	if err != nil {
		t.Fatal(err)
	}
	ready, ended := make(chan string, 1), make(chan struct{})
	go func() {
		defer close(ended)
		err = service.Run(t.Context(), &def, settings, service.Edges{
			Life: context.Background(), Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Dial: new(net.Dialer).DialContext,
			Listen:   func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
			ReadFile: os.ReadFile, Logger: slog.New(slog.DiscardHandler), Hostname: "machine", Told: func(url string) { ready <- url },
		})
	}()
	t.Cleanup(func() { <-ended })
	select {
	case url := <-ready:
		return map[string]string{"MOLDAU_BROKERS": broker, "MOLDAU_REGISTRY": url}
	case <-ended:
		t.Fatal(err)
		return nil
	}
}

// The cases in testdata/schema have the same format as those in testdata/cli. In the input, \0 is a
// zero byte.
func TestSchemaCommands(t *testing.T) {
	env := withRegistry(t)
	datadriven.RunTest(t, "testdata/schema", func(t *testing.T, d *datadriven.TestData) string {
		line, stdin, _ := strings.Cut(d.Input, "\n")
		return strings.ReplaceAll(scrub(invoke(env, strings.ReplaceAll(stdin, `\0`, "\x00"), split(line)...)), "\x00", `\0`)
	})
}
