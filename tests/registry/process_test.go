package registry

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
)

// waitTimeout limits every wait, allowing for a busy host.
const waitTimeout = 90 * time.Second

// instance is a registry process.
type instance struct{ *node.ServiceProcess }

func start(t *testing.T, brokers string, set ...string) *instance {
	t.Helper()
	return &instance{node.StartService(t, "registry", brokers, set...)}
}

// request sends an HTTP request, as user (name:password) if user is not empty.
func (i *instance) request(t *testing.T, user, method, path, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequest(method, i.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if name, password, ok := strings.Cut(user, ":"); ok {
		req.SetBasicAuth(name, password)
	}
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	client := http.Client{Timeout: waitTimeout}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	response, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(response)
}
