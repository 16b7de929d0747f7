package sql_test

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/sql/internal/sqltest"
)

const (
	typeV1        = "application/vnd.ksql.v1+json"
	typeDelimited = "application/vnd.ksqlapi.delimited.v1"
	waitTimeout   = time.Minute
	clicks        = "CREATE STREAM clicks (page STRING KEY, n INT) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON', PARTITIONS=2);"
	totals        = "CREATE TABLE totals AS SELECT page, SUM(n) AS total FROM clicks GROUP BY page;"
)

// Settings for a server, which select the behavior of ksqlDB outside strict mode.
const (
	ksqlDBRules     = "moldau.sql.rules=ksqldb"
	skipsBadRecords = "moldau.sql.bad.records=skip"
	trustsKeys      = "moldau.sql.repartition.sources=false"
)

type object = map[string]any

// cluster is a Kafka cluster in memory, with a client.
type cluster struct {
	t       *testing.T
	brokers []string
	fake    *kfake.Cluster
	*kgo.Client
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	t.Parallel()
	return newSerialCluster(t)
}

// newSerialCluster is for a test that changes the state of the process.
func newSerialCluster(t *testing.T) *cluster {
	t.Helper()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	must(t, err)
	t.Cleanup(fake.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	must(t, err)
	t.Cleanup(client.Close)
	return &cluster{t, fake.ListenAddrs(), fake, client}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) write(topic, key, value string) {
	c.t.Helper()
	must(c.t, c.ProduceSync(c.t.Context(), &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}).FirstErr())
}

type server struct {
	t *testing.T
	*sqltest.Server
}

func (c *cluster) start(settings ...string) server {
	c.t.Helper()
	s, err := sqltest.Start(c.brokers, c.t.Output(), append([]string{"moldau.http.log=none", "ksql.streams.commit.interval.ms=20"}, settings...)...)
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, s.Stop()) })
	return server{c.t, s}
}

func (s server) post(path, accept string, body any) (status int, text string) {
	s.t.Helper()
	resp, err := s.Post(s.t.Context(), path, accept, body)
	return s.read(resp, err)
}

func (s server) get(path string) (status int, text string) {
	s.t.Helper()
	return s.read(s.Client.Get(s.URL + path))
}

func (s server) read(resp *http.Response, err error) (status int, text string) {
	s.t.Helper()
	must(s.t, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	must(s.t, err)
	return resp.StatusCode, string(data)
}

// run executes statements, and checks that the response contains each of want.
func (s server) run(statements string, want ...string) string {
	s.t.Helper()
	status, text := s.post("/ksql", typeV1, object{"ksql": statements})
	if status != http.StatusOK {
		s.t.Fatalf("%s: status %d: %s", statements, status, text)
	}
	contains(s.t, text, want...)
	return text
}

// rejects checks that statements fail with a response that contains each of want.
func (s server) rejects(statements string, want ...string) {
	s.t.Helper()
	status, text := s.post("/ksql", typeV1, object{"ksql": statements})
	if status == http.StatusOK {
		s.t.Errorf("%s succeeded: %s", statements, text)
	}
	contains(s.t, text, want...)
}

func contains(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(text, part) {
			t.Errorf("%s is missing from %s", part, text)
		}
	}
}

// rows returns the sorted rows of a query that ends, or else its error.
func (s server) rows(query string) string {
	s.t.Helper()
	status, text := s.post("/query-stream", typeDelimited, object{"sql": query})
	if status != http.StatusOK {
		return text
	}
	lines := strings.Split(strings.TrimSpace(text), "\n")[1:]
	slices.Sort(lines)
	return strings.Join(lines, " ")
}

func (s server) awaitRows(query, want string) {
	s.t.Helper()
	await(s.t, want, func() (string, bool) { got := s.rows(query); return got, got == want })
}

func (s server) awaitResponse(statement, want string) {
	s.t.Helper()
	await(s.t, want, func() (string, bool) { got := s.run(statement); return got, strings.Contains(got, want) })
}

func await(t *testing.T, want string, check func() (got string, ok bool)) {
	t.Helper()
	wait.For(t, waitTimeout, func() error {
		got, ok := check()
		return wait.Expect(ok, "got %s, want %s", got, want)
	})
}

// push starts a query, and returns its ID and the lines after its header.
func (s server) push(query string) (id string, lines *bufio.Scanner) {
	s.t.Helper()
	resp, err := s.Post(s.t.Context(), "/query-stream", typeDelimited, object{"sql": query})
	must(s.t, err)
	s.t.Cleanup(func() { _ = resp.Body.Close() })
	lines = bufio.NewScanner(resp.Body)
	var header struct{ QueryID string }
	if !lines.Scan() || json.Unmarshal(lines.Bytes(), &header) != nil || header.QueryID == "" {
		s.t.Fatalf("%s: the header is %q", query, lines.Text())
	}
	return header.QueryID, lines
}
