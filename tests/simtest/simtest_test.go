// Package simtest tests package sim/simtest and "moldau sim serve" as their users run them.
package simtest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/simtest"
	"github.com/moldau/moldau/tests/confluent"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestServeUntilInterrupted uses the ready line, and gets the verdict from the exit status.
func TestServeUntilInterrupted(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), node.Binary(t), "sim", "serve", "--incident", "none", "--settle", "1ms")
	var log bytes.Buffer
	cmd.Stderr = &log
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	lines := bufio.NewReader(stdout)
	var brokers, url string
	_, err = fmt.Fscanf(lines, "ready kafka=%s http=%s\n", &brokers, &url)
	must(t, err)
	if strings.Count(brokers, "127.0.0.1:") != 3 || !strings.HasPrefix(url, "http://127.0.0.1:") {
		t.Fatalf("the addresses %s and %s are not on the loopback interface", brokers, url)
	}
	for _, path := range []string{"/expect", "/report"} {
		response, err := http.Post(url+path, "application/json", strings.NewReader(`{"id": "1"}`))
		must(t, err)
		must(t, response.Body.Close())
	}
	must(t, cmd.Process.Signal(os.Interrupt))
	rest, _ := io.ReadAll(lines)
	if err := cmd.Wait(); err != nil || !strings.HasPrefix(string(rest), "verdict=ok expected=1 ") {
		t.Errorf("%v: %s", err, rest)
	}
	if !strings.Contains(log.String(), "interrupt again") {
		t.Errorf("the log does not explain the wait for the verdict: %s", &log)
	}
}

// TestPythonExamples runs each example with its mistake and with the fix.
func TestPythonExamples(t *testing.T) {
	peer.Heavy(t)
	binary, python := node.Binary(t), confluent.Python(t)
	root, err := node.Root()
	must(t, err)
	var wg sync.WaitGroup // the examples mostly wait, so they need not share the CPUs in turn
	for _, example := range []struct {
		name     string
		incident simtest.Incident
		anomaly  simtest.Anomaly
	}{
		{"commit_before_processing", simtest.ConsumerPaused, simtest.Lost},
		{"non_idempotent_retry", simtest.LostAck, simtest.Duplicated},
		{"unfenced_zombie", simtest.ConsumerPaused, simtest.Duplicated},
		{"auto_commit_with_async_work", simtest.RebalanceStorm, simtest.Lost},
		{"order_across_retries", simtest.LeaderKilled, simtest.Reordered},
	} {
		for _, flags := range [][]string{nil, {"--fixed"}} {
			wg.Go(func() {
				t.Run(example.name+strings.Join(flags, ""), func(t *testing.T) {
					ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
					defer cancel()
					cmd := exec.CommandContext(ctx, binary, append([]string{
						"sim", "serve", "--seed", "7", "--incident", string(example.incident), "--topic", "orders:3", "--format", "json", "--",
						python, "-B", filepath.Join(root, "sim", "simtest", "examples", "python", example.name+".py"),
					}, flags...)...)
					var log bytes.Buffer
					cmd.Stderr, cmd.Cancel = &log, func() error { return cmd.Process.Signal(os.Interrupt) }
					out, exit := cmd.Output()
					var v simtest.Verdict
					if err := json.Unmarshal(out, &v); err != nil {
						t.Fatalf("%v, %v\n%s", exit, err, &log)
					}
					t.Logf("%v\n%s", v.Err(), strings.Join(v.Log, "\n"))
					if fixed := flags != nil; fixed != (exit == nil) || fixed == (len(v.Anomalies[example.anomaly]) > 0) || len(v.Inconclusive) > 0 {
						t.Errorf("exit: %v\n%s", exit, &log)
					}
				})
			})
		}
	}
	wg.Wait()
}

// TestOutsideModule runs the Go examples and the startup measurement in another module, with the
// standard toolchain.
func TestOutsideModule(t *testing.T) {
	peer.Heavy(t)
	root, err := node.Root()
	must(t, err)
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "sim", "simtest", "examples"))))
	must(t, os.CopyFS(dir, os.DirFS("testdata")))
	for _, args := range [][]string{{"mod", "init", "example.com/shop"}, {"work", "init", ".", root}, {"test", "-tags", "synctests", "-v", "-timeout", "8m", "."}} {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK=")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		for line := range strings.Lines(string(out)) {
			if strings.HasPrefix(line, "--- ") || strings.Contains(line, "ready after") {
				t.Log(strings.TrimSpace(line))
			}
		}
	}
}
