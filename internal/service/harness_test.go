package service_test

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// start runs a service against a cluster with two topics. Settings have the form name=value. It
// returns the service's URL and a function that stops the service.
func start(t *testing.T, def service.Definition, set ...string) (url string, stop func() error) {
	t.Helper()
	return startOn(context.Background(), t, newCluster(t), def, set...)
}

func newCluster(t *testing.T) *kfake.Cluster {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "one", "two"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster
}

// startOn is like start, but uses the given cluster and kills the service when life is canceled.
func startOn(life context.Context, t *testing.T, cluster *kfake.Cluster, def service.Definition, set ...string) (url string, stop func() error) {
	t.Helper()
	given := []properties.Property{{Name: "bootstrap.servers", Value: cluster.ListenAddrs()[0]}}
	for _, text := range set {
		name, value, _ := strings.Cut(text, "=")
		given = append(given, properties.Property{Name: name, Value: value})
	}
	settings, warnings, err := service.Load(&def, given)
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ready, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- service.Run(ctx, &def, settings, service.Edges{
			Life: life, Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Dial: new(net.Dialer).DialContext,
			Listen:   func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
			ReadFile: os.ReadFile, Logger: slog.New(slog.DiscardHandler), Hostname: "machine", Told: func(url string) { ready <- url },
		})
	}()
	select {
	case url = <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	return url, func() error { cancel(); return <-ended }
}

// call sends a request and returns the response. Headers have the form "name: value".
func call(t *testing.T, method, url string, body io.Reader, headers ...string) (status int, reply string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, body)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		if req.Header.Set(name, value); name == "Host" {
			req.Host = value
		}
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	all, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(all)
}
