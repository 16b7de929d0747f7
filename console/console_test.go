package console_test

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
	"github.com/moldau/moldau/console"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// start runs a console with authentication for two clusters. The topic secrets has a field that is
// masked for all users except those in unmasked.
func start(t *testing.T, unmasked string, more ...properties.Property) (url string) {
	t.Helper()
	var brokers []string
	for range 2 {
		cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "admin", "pass"), kfake.SeedTopics(1, "secrets", "open"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cluster.Close)
		brokers = append(brokers, cluster.ListenAddrs()[0])
	}
	def := console.Service()
	settings, warnings, err := service.Load(&def, append([]properties.Property{
		{Name: "bootstrap.servers", Value: brokers[0]}, {Name: "listeners", Value: "http://127.0.0.1:0"}, {Name: "authentication.method", Value: "BASIC"},
		{Name: "security.protocol", Value: "SASL_PLAINTEXT"}, {Name: "sasl.mechanism", Value: "PLAIN"},
		{Name: "sasl.jaas.config", Value: `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="pass";`},
		{Name: "moldau.console.name", Value: "one"}, {Name: "moldau.console.clusters", Value: "two=" + brokers[1]}, {Name: "moldau.console.masks", Value: "secrets:value.x"},
		{Name: "schema.registry.url", Value: ""}, {Name: "connect.url", Value: ""}, {Name: "moldau.console.sql.url", Value: ""}, {Name: "moldau.console.masks.except", Value: unmasked},
	}, more...))
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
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
	case url = <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return url
}

// TestRejectedRequests checks which requests a console with authentication rejects.
func TestRejectedRequests(t *testing.T) {
	url := start(t, "")
	for _, c := range []struct {
		method, path, body string
		want               int
	}{
		{"POST", "/api/sign-in", `{"user":"admin","password":"pass"}`, http.StatusOK},
		{"POST", "/api/sign-in", `{"user":"admin","password":"` + strings.Repeat("x", 5000) + `"}`, http.StatusBadRequest},
		{"GET", "/api/clusters/two/topics/secrets", "", http.StatusOK},
		{"DELETE", "/api/clusters/two/topics/secrets", "", http.StatusForbidden}, // would use the console's own credentials
		{"POST", "/api/clusters/one/topics/secrets/redrive?from=oldest", `{"to":"open"}`, http.StatusForbidden},
		{"POST", "/api/clusters/one/topics/open/redrive?from=oldest", `{"to":"secrets"}`, http.StatusOK},
		{"POST", "/api/clusters/one/topics/open/records", `{"value":"v","partition":5}`, http.StatusBadRequest},
		{"DELETE", "/api/clusters/one/topics/secrets", "", http.StatusOK},
	} {
		req, err := http.NewRequestWithContext(t.Context(), c.method, url+c.path, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		req.SetBasicAuth("admin", "pass")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != c.want {
			t.Errorf("%s %s: got %d %.200s, want %d (%v)", c.method, c.path, resp.StatusCode, body, c.want, err)
		}
	}
}
