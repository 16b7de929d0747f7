// Package registrytest starts a Schema Registry for tests, on a free loopback port.
//
//	b := brokertest.New(t)
//	registry := registrytest.New(t, b.Addrs())
//	client, err := sr.NewClient(sr.URLs(registry.URL()))
//
// It is separate from package brokertest, so that a test without schemas does not compile the registry.
package registrytest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/registry"
)

// TB is the part of [testing.TB] that New uses.
type TB interface {
	Helper()
	Cleanup(func())
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// Registry is a running Schema Registry.
type Registry struct{ service *service.Background }

// New starts a registry that stores its schemas in the given brokers, and stops when the test ends. Its
// warnings go to the test's log. The test fails if the registry cannot start or fails later.
func New(t TB, brokers []string) *Registry {
	t.Helper()
	r, err := Start(brokers, t.Logf)
	if err != nil {
		t.Fatalf("registrytest: %v", err)
		return nil
	}
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Errorf("registrytest: %v", err)
		}
	})
	return r
}

// Start starts a registry outside a test. Its warnings go to logf, which may be nil. The caller must call
// [Registry.Close] before it stops the brokers.
func Start(brokers []string, logf func(format string, args ...any)) (*Registry, error) {
	if logf == nil {
		logf = func(string, ...any) {}
	}
	if err := createTopic(brokers); err != nil {
		return nil, fmt.Errorf("cannot create the registry's topic at %q: %w", brokers, err)
	}
	running, err := service.Start(registry.Service(), []properties.Property{
		{Name: "bootstrap.servers", Value: strings.Join(brokers, ",")},
		{Name: "listeners", Value: "http://127.0.0.1:0"},
		{Name: "kafkastore.init.timeout.ms", Value: "2000"}, // the brokers are ready, so an error is permanent
	}, service.Edges{
		Clock: sysclock.New(), Entropy: sysclock.Entropy{}, ReadFile: os.ReadFile, Hostname: "localhost",
		Dial:   new(net.Dialer).DialContext,
		Listen: func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
	}, logf)
	if err != nil {
		return nil, err
	}
	return &Registry{running}, nil
}

// createTopic creates the registry's topic. A registry that creates it takes a second longer to start.
func createTopic(brokers []string) error {
	if len(brokers) == 0 {
		return errors.New("no broker given")
	}
	client, err := kadm.NewOptClient(kgo.SeedBrokers(brokers...), kgo.DisableClientMetrics())
	if err != nil {
		return err
	}
	defer client.Close()
	compacted := map[string]*string{"cleanup.policy": new("compact")}
	_, err = client.CreateTopic(context.Background(), 1, -1, compacted, "_schemas")
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

// URL returns the registry's address, for schema.registry.url.
func (r *Registry) URL() string { return r.service.URL }

// Close stops the registry. It returns an error if the registry has failed. Close may be called more than once.
func (r *Registry) Close() error { return r.service.Close() }
