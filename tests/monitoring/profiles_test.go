package monitoring

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestProfilesHaveComponentLabels checks that a node's goroutines carry the pprof label "room".
// Pyroscope samples inherit that label.
func TestProfilesHaveComponentLabels(t *testing.T) {
	n := node.Start(t, node.Options{})
	resp, err := http.Get("http://" + n.HTTP + "/debug/pprof/goroutine?debug=1")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	profile, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, room := range []string{"server", "shard", "seglog", "quorum", "fetcher", "cleaner", "controller", "uplink", "http", "node"} {
		if !strings.Contains(string(profile), `"room":"`+room+`"`) {
			t.Errorf("no goroutine is labelled %s", room)
		}
	}
}

// TestCPUProfileWithPyroscope checks that the HTTP endpoint returns a CPU profile while Pyroscope uses
// the process's only CPU profiler.
func TestCPUProfileWithPyroscope(t *testing.T) {
	pyroscope := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(pyroscope.Close)
	n := node.Start(t, node.Options{Flags: []string{"--set", "moldau.pyroscope.url=" + pyroscope.URL}})
	resp, err := http.Get("http://" + n.HTTP + "/debug/pprof/profile?seconds=1")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	unzipped, err := gzip.NewReader(resp.Body)
	if err != nil {
		t.Fatalf("status %s: %v", resp.Status, err)
	}
	if profile, err := io.ReadAll(unzipped); err != nil || !strings.Contains(string(profile), "nanoseconds") {
		t.Errorf("the response is not a CPU profile: %v\n%q", err, profile)
	}
	if err := n.Stop(); err != nil {
		t.Error(err)
	}
}

// TestEveryGoroutineHasSubsystem checks the labels of a node. A CPU
// sample has the labels of its goroutine. The goroutines that only run Go's own code are exempt.
func TestEveryGoroutineHasSubsystem(t *testing.T) {
	n := node.Start(t, node.Options{Flags: []string{"--set", "moldau.profiling.enable=true"}})
	resp, err := http.Get("http://" + n.HTTP + "/debug/pprof/goroutine?debug=1")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	profile, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	for stack := range strings.SplitSeq(string(profile), "\n\n") {
		if strings.Contains(stack, "github.com/") && !strings.Contains(stack, `"room":`) {
			t.Errorf("this goroutine has no subsystem:\n%s", stack)
		}
	}
}
