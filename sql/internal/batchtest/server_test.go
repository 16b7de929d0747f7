package batchtest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/sqltest"
)

// settleTimeout is how long a persistent query may take to reach the expected result.
const settleTimeout = time.Minute

// TestServer runs the queries on a SQL server and a Moldau broker. It reads the result of a persistent
// query from its topic and with a pull query.
func TestServer(t *testing.T) {
	peer.Heavy(t)
	first, last := seeds(t, 1, 120)
	events, pg, broker := newEvents(first), newOracle(t), node.Start(t, node.Options{Flags: node.SetFlags("group.initial.rebalance.delay.ms=0")}).Kafka
	pg.load(t, events)
	cl, err := kgo.NewClient(kgo.SeedBrokers(broker))
	must(t, err)
	defer cl.Close()
	s, err := startServer(t, broker)
	must(t, err)
	defer func() { must(t, s.Stop()) }()
	for _, source := range sources {
		_, err := kadm.NewClient(cl).CreateTopic(t.Context(), source.partitions, 1, map[string]*string{"retention.ms": new("-1")}, source.name)
		if must(t, err); source.kind != "" {
			post(t, s, "/ksql", "ksql", source.declaration())
		}
	}
	for _, e := range events {
		must(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: e.name, Key: e.key, Value: e.value, Timestamp: time.UnixMilli(e.time)}).FirstErr())
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			tr := newTrial(t, seed, events, false)
			t.Log(tr.statement)
			want := pg.rows(t, tr)
			if tr.plan.Mode != plan.Persistent {
				if text := tr.difference(query(t, s, tr.statement), want); text != "" {
					t.Error(text)
				}
				return
			}
			post(t, s, "/ksql", "ksql", tr.statement)
			defer post(t, s, "/ksql", "ksql", "TERMINATE ALL;")
			tr.await(t, want, topicReader(t, broker, tr.plan.Sink))
			tr.await(t, want, func() []string { return query(t, s, "SELECT * FROM "+tr.plan.Sink.Name+";") })
		})
	}
}

// startServer starts a SQL server with ksqlDB's rules, which the batch equivalents of these trials emulate.
func startServer(t *testing.T, broker string, properties ...string) (*sqltest.Server, error) {
	properties = append(properties, "moldau.sql.rules=ksqldb", "moldau.http.log=none",
		"ksql.streams.auto.offset.reset=earliest", "ksql.schema.registry.url=http://"+ports.Address(t))
	return sqltest.Start([]string{broker}, t.Output(), properties...)
}

// await calls read until it returns the expected rows.
func (tr *trial) await(t *testing.T, want []string, read func() []string) {
	t.Helper()
	wait.For(t, settleTimeout, func() error {
		text := tr.difference(read(), want)
		return wait.Expect(text == "", "%s", text)
	})
}

// topicReader returns a function that returns the rows that a query has committed so far.
func topicReader(t *testing.T, broker string, sink *catalog.Source) func() []string {
	cl, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics(sink.Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	must(t, err)
	t.Cleanup(cl.Close)
	o := &output{sink, map[string]string{}}
	return func() []string {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { o.add(t, r.Key, r.Value) })
		return slices.Collect(maps.Values(o.rows))
	}
}

func post(t *testing.T, s *sqltest.Server, path, field, statement string) string {
	t.Helper()
	resp, err := s.Post(t.Context(), path, "*/*", map[string]string{field: statement})
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if must(t, err); resp.StatusCode != http.StatusOK {
		t.Fatalf("%s\n%s", statement, body)
	}
	return string(body)
}

// query returns the rows of a query that ends.
func query(t *testing.T, s *sqltest.Server, statement string) (rows []string) {
	lines := strings.Split(strings.TrimSpace(post(t, s, "/query-stream", "sql", statement)), "\n")
	var header struct{ ColumnNames []string }
	must(t, decode([]byte(lines[0]), &header))
	for _, line := range lines[1:] {
		var values []any
		if err := decode([]byte(line), &values); err != nil {
			t.Fatalf("%s\n%s", statement, line)
		}
		r := map[string]any{}
		for i, name := range header.ColumnNames {
			r[name] = values[i]
		}
		rows = append(rows, format(r))
	}
	return rows
}
