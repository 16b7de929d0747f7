package connect

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// tableSite is a node with a registry and a worker that has a warehouse.
type tableSite struct {
	t                 *testing.T
	brokers, registry string
	settings          []string
	worker            *node.ServiceProcess
	client            *kgo.Client
}

func newTableSite(t *testing.T, o node.Options, settings ...string) *tableSite {
	o.Flags = slices.Concat(flags, o.Flags)
	return newTableSiteAt(t, node.Start(t, o).Kafka, settings...)
}

func newTableSiteAt(t *testing.T, brokers string, settings ...string) *tableSite {
	s := &tableSite{t: t, brokers: brokers, registry: node.Service(t, "registry", brokers)}
	s.settings = append([]string{
		"moldau.tables.warehouse=" + filepath.Join(t.TempDir(), "tables"), "offset.storage.partitions=1",
		"value.converter.schema.registry.url=" + s.registry, "consumer.session.timeout.ms=3000",
		"session.timeout.ms=3000", "rebalance.timeout.ms=3000", "heartbeat.interval.ms=300",
		"consumer.auto.offset.reset=latest", "consumer.isolation.level=read_uncommitted", // tables ignore both
	}, settings...)
	s.worker = node.StartService(t, "connect", brokers, s.settings...)
	var err error
	s.client, err = kgo.NewClient(kgo.SeedBrokers(brokers), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	s.must(err)
	t.Cleanup(s.client.Close)
	return s
}

// in returns the site for a subtest.
func (s *tableSite) in(t *testing.T) *tableSite {
	sub := *s
	sub.t = t
	return &sub
}

func (s *tableSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// try runs shell commands, in which moldau addresses the site.
func (s *tableSite) try(script string) (string, error) {
	dir := s.t.TempDir()
	shell := exec.CommandContext(s.t.Context(), "timeout", fmt.Sprint(waitTimeout.Seconds()), "bash", "-e", "-c",
		`moldau() { "$BINARY" "$@"; }`+"\n"+script)
	shell.Dir = dir
	shell.Env = append(os.Environ(), "BINARY="+node.Binary(s.t), "HOME="+dir, "XDG_CONFIG_HOME="+dir,
		"MOLDAU_BROKERS="+s.brokers, "MOLDAU_CONNECT="+s.worker.URL, "MOLDAU_REGISTRY="+s.registry)
	out, err := shell.CombinedOutput()
	return string(out), err
}

func (s *tableSite) run(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// await repeats commands until their output matches all patterns.
func (s *tableSite) await(script string, patterns ...string) {
	s.t.Helper()
	wait.For(s.t, waitTimeout, func() error {
		out, _ := s.try(script) // the output tells the cause
		differs := func(pattern string) bool { return !regexp.MustCompile(pattern).MatchString(out) }
		return wait.Expect(!slices.ContainsFunc(patterns, differs), "%s: want %q, got\n%s", script, patterns, out)
	})
}

// awaitRows waits until a topic's table has caught up with a number of rows.
func (s *tableSite) awaitRows(topic string, rows int, patterns ...string) {
	s.t.Helper()
	line := fmt.Sprintf(`topics.\S+ +%s +RUNNING +%d +\d+ .* 0 +20\d\d-`, topic, rows)
	s.await("moldau table list", append(patterns, line)...)
}

func (s *tableSite) create(topic, options string) {
	s.t.Helper()
	s.run("moldau topic create " + topic + " -c moldau.table.enable=true -c moldau.table.commit.ms=100 " + options)
}

// produce writes records to partition 0. Each is KEY=VALUE, or KEY for a tombstone.
func (s *tableSite) produce(topic string, records ...string) {
	s.t.Helper()
	for _, text := range records {
		key, value, hasValue := strings.Cut(text, "=")
		r := &kgo.Record{Topic: topic, Key: []byte(key), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}}}
		if hasValue {
			r.Value = []byte(value)
		}
		s.must(s.client.ProduceSync(s.t.Context(), r).FirstErr())
	}
}

// transact writes records like produce, in one transaction.
func (s *tableSite) transact(topic string, end kgo.TransactionEndTry, records ...string) {
	s.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers), kgo.TransactionalID(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	s.must(err)
	defer client.Close()
	s.must(client.BeginTransaction())
	within := *s
	within.client = client
	within.produce(topic, records...)
	s.must(client.EndTransaction(s.t.Context(), end))
}

// pause returns when the task of a topic's table has stopped.
func (s *tableSite) pause(topic string) {
	s.t.Helper()
	s.run("moldau connector pause moldau-table-" + topic)
	s.await("moldau connector status moldau-table-"+topic, `(?s)PAUSED.*PAUSED`)
}

func (s *tableSite) deleteBefore(topic string, offset int64) {
	s.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset})
	responses, err := kadm.NewClient(s.client).DeleteRecords(s.t.Context(), offsets)
	s.must(err)
	s.must(responses.Error())
}

// metadata returns the names of a table's columns, and its properties.
func (s *tableSite) metadata(namespace, name string) (columns string, properties map[string]string) {
	s.t.Helper()
	fields, properties := s.fields(namespace, name)
	for _, f := range fields {
		columns += f.Name + " "
	}
	return strings.TrimSpace(columns), properties
}

// tableColumn is a top-level field of a table.
type tableColumn struct {
	Name string
	Type any
}

func (s *tableSite) fields(namespace, name string) (columns []tableColumn, properties map[string]string) {
	s.t.Helper()
	var table struct {
		Metadata struct {
			Schemas    []struct{ Fields []tableColumn }
			Properties map[string]string
		}
	}
	var body json.RawMessage
	catalog := jsonapi.Endpoint{Name: "the catalog", URL: s.worker.URL, HTTP: http.DefaultClient}
	s.must(catalog.Call(s.t.Context(), "GET", "/iceberg/v1/namespaces/"+namespace+"/tables/"+name, nil, &body))
	s.must(json.Unmarshal(body, &table))
	return table.Metadata.Schemas[len(table.Metadata.Schemas)-1].Fields, table.Metadata.Properties
}

func (s *tableSite) expectColumns(name, want string) {
	s.t.Helper()
	if got, _ := s.metadata("topics", name); got != want {
		s.t.Errorf("the table %s has the columns %q, want %q", name, got, want)
	}
}

// register registers a version of a record with the given Avro fields.
func (s *tableSite) register(subject, fields string) {
	s.t.Helper()
	s.run(`echo '{"type":"record","name":"R","fields":[` + fields + `]}' >s.avsc
		moldau schema register ` + subject + " s.avsc")
}
