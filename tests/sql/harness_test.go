package sql

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const waitTimeout = 3 * time.Minute

func startNode(t testing.TB) *node.Node {
	return node.Start(t, node.Options{Flags: []string{"--set", "group.initial.rebalance.delay.ms=0"}})
}

func startServer(t testing.TB, brokers string, set ...string) *node.ServiceProcess {
	return node.StartService(t, "sql", brokers, append(set, "ksql.streams.state.dir="+t.TempDir())...)
}

// post sends statements or a query, and returns the response.
func post(url, text string) (string, error) {
	body, _ := json.Marshal(map[string]string{"ksql": text})
	resp, err := (&http.Client{Timeout: waitTimeout}).Post(url, "application/json", bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: status %d: %s", text, resp.StatusCode, body)
	}
	return string(body), err
}

func run(t testing.TB, s *node.ServiceProcess, statements string) string {
	t.Helper()
	text, err := post(s.URL+"/ksql", statements)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// awaitRows repeats a pull query until it returns the given rows, in any order.
func awaitRows(t testing.TB, s *node.ServiceProcess, query string, want ...string) {
	t.Helper()
	slices.Sort(want)
	wait.For(t, waitTimeout, func() error {
		text, err := post(s.URL+"/query-stream", query)
		got := strings.Split(strings.TrimSpace(text), "\n")[1:]
		slices.Sort(got)
		ok := err == nil && slices.Equal(got, want)
		return wait.Expect(ok, "%s returns %v and the error %v, want %v", query, got, err, want)
	})
}
