package limits

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/bits"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// loadTimeout is how long a load may take on a busy host.
	loadTimeout = 15 * time.Minute
	// pollPause is long, so that the requests of the test add little to the CPU time of a service.
	pollPause = 500 * time.Millisecond
	// backoffSecondsMax is the longest pause of a client between two attempts.
	backoffSecondsMax = 16
)

// site is a node that runs services with their default memory limit.
type site struct {
	t         *testing.T
	node      *node.Node
	options   node.Options
	services  []string
	url       map[string]string // by service; nothing listens at the URL of a service that does not run
	source    *site             // the source of the mirror, if the node runs one
	cpuBefore time.Duration     // the CPU time of the measured service that does not count
}

func startSite(t *testing.T, services []string, flags ...string) *site {
	s := &site{t: t, services: services, url: map[string]string{}}
	for _, name := range []string{"registry", "connect", "console", "sql", "rest", "balancer", "mirror"} {
		s.url[name] = "http://" + ports.Address(t)
	}
	dir := t.TempDir()
	registry := "schema.registry.url=" + s.url["registry"]
	properties := map[string][]string{
		"console": {registry, "connect.url=" + s.url["connect"], "moldau.console.sql.url=" + s.url["sql"]},
		"rest":    {registry},
		"sql":     {"ksql." + registry, "moldau.sql.postgres.listener=none", "ksql.streams.state.dir=" + t.TempDir()},
	}
	if slices.Contains(services, "mirror") {
		s.source = startSite(t, nil)
		properties["mirror"] = []string{"source.bootstrap.servers=" + s.source.node.Kafka, "topics=.*"}
	}
	s.options = node.Options{Data: filepath.Join(dir, "data"), Env: []string{"GOGC=", "GOMEMLIMIT="}}
	s.options.Flags = flags
	for _, name := range services {
		file := filepath.Join(dir, name+".properties")
		text := strings.Join(append(properties[name], "listeners="+s.url[name]), "\n")
		s.must(os.WriteFile(file, []byte(text), 0o600))
		s.options.Flags = append(s.options.Flags, "--with", name+"="+file)
	}
	s.start()
	return s
}

func (s *site) start() {
	s.node = node.Start(s.t, s.options)
	for _, name := range s.services {
		s.await(func() error { return s.try(http.MethodGet, s.url[name]+"/readyz", nil, nil) })
	}
}

// restart restarts the node and its services. Clients must be created again.
func (s *site) restart() {
	s.checkRunning()
	s.must(s.node.Stop())
	s.cpuBefore = 0
	s.start()
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.checkRunning()
		s.t.Fatal(err)
	}
}

// checkRunning fails the test if a service has crashed.
func (s *site) checkRunning() {
	s.t.Helper()
	if strings.Contains(s.node.Log(), "a service exited") {
		s.t.Fatal("a service has crashed")
	}
}

// await waits until check succeeds. It fails the test as soon as a service crashes.
func (s *site) await(check func() error) {
	s.t.Helper()
	s.must(wait.Every(loadTimeout, pollPause, func() error {
		s.checkRunning()
		return check()
	}))
}

// client returns a Kafka client that is closed at the end of the test.
func (s *site) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.node.Kafka))...)
	s.must(err)
	s.t.Cleanup(client.Close)
	return client
}

func (s *site) createTopic(name string, partitions int) {
	_, err := kadm.NewClient(s.client()).CreateTopic(s.t.Context(), int32(partitions), 1, nil, name)
	s.must(err)
}

// statusError is a response with a status of 300 or more.
type statusError struct {
	status     int
	retryAfter string
	body       []byte
}

func (e *statusError) Error() string { return fmt.Sprintf("status %d: %.300s", e.status, e.body) }

// call is like try, but fails the test after an error.
func (s *site) call(method, url string, body, result any) {
	s.t.Helper()
	s.must(s.try(method, url, body, result))
}

// try sends a request, and decodes the response unless result is nil. It encodes the body as JSON unless the body
// is nil or a []byte. Any goroutine may call it.
func (s *site) try(method, url string, body, result any) error {
	return s.stream(method, url, body, func(response io.Reader) error {
		text, err := io.ReadAll(response)
		if err != nil || result == nil {
			return err
		}
		return json.Unmarshal(text, result)
	})
}

// stream is like try, but passes the body of a successful response to read.
func (s *site) stream(method, url string, body any, read func(io.Reader) error) error {
	data, isRaw := body.([]byte)
	if !isRaw && body != nil {
		data, _ = json.Marshal(body) // the tests pass maps and strings
	}
	request, err := http.NewRequestWithContext(s.t.Context(), method, url, bytes.NewReader(data))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: loadTimeout}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		text, _ := io.ReadAll(response.Body) // the status suffices
		return &statusError{response.StatusCode, response.Header.Get("Retry-After"), text}
	}
	return read(response.Body)
}

// concurrently runs clients at the same time. A client starts again after a refusal that asks for a retry.
// Its backoff doubles, as in real clients. Otherwise the cost of the refusals would depend on the host.
func (s *site) concurrently(clients int, client func(i int) error) {
	s.t.Helper()
	results := make(chan error, clients)
	var attempts atomic.Int64
	for i := range clients {
		go func() {
			var err error
			seconds := 0
			results <- wait.Every(loadTimeout, time.Second, func() error {
				seconds++
				if bits.OnesCount(uint(seconds)) > 1 && seconds%backoffSecondsMax != 0 {
					return err
				}
				attempts.Add(1)
				err = client(i)
				refusal, isStatus := err.(*statusError)
				if err == nil || (isStatus && refusal.retryAfter != "") {
					return err
				}
				return wait.Abort(err)
			})
		}()
	}
	for range clients {
		s.must(<-results)
	}
	s.t.Logf("%d attempts of %d clients", attempts.Load(), clients)
}
