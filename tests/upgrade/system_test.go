package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// timeout limits each test. It only ends a test that hangs.
const timeout = 3 * time.Minute

// system is a node with a Schema Registry and a Connect worker, running in a sample directory.
type system struct {
	t                 *testing.T
	ctx               context.Context
	dir, binary       string
	node              *node.Node
	registry, connect *node.ServiceProcess
	sql               *node.ServiceProcess // nil until startSQL
	mirror            *node.ServiceProcess // usually nil
	cluster           *node.Cluster        // nil if node is the only node
}

// start runs binary on the sample in dir, as a node, a Schema Registry and a Connect worker.
func start(t *testing.T, binary, dir string, properties ...string) *system {
	s := startNode(t, binary, dir, nil, properties...)
	s.startServices()
	return s
}

func (s *system) startServices() {
	s.registry = node.StartService(s.t, "registry", s.node.Kafka)
	s.connect = node.StartService(s.t, "connect", s.node.Kafka, "offset.storage.partitions=2", "status.storage.partitions=2", "offset.flush.interval.ms=100",
		"value.converter=io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url="+s.registry.URL,
		"consumer.session.timeout.ms=10000")
}

// nodeProperties let nothing expire, so that a sample's age does not matter.
var nodeProperties = []string{
	"log.retention.ms=-1", "log.cleaner.delete.retention.ms=3000000000000", "offsets.retention.minutes=2147483647",
	"group.initial.rebalance.delay.ms=0", "log.message.timestamp.after.max.ms=9223372036854775807",
	"share.coordinator.state.topic.num.partitions=1",
	"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=2",
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
}

// startNode starts only the node.
func startNode(t *testing.T, binary, dir string, flags []string, properties ...string) *system {
	t.Setenv("MOLDAU_BINARY", binary)
	t.Chdir(dir) // the connector's file has a relative path
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	flags = slices.Concat(flags, node.SetFlags(nodeProperties...), node.SetFlags(properties...))
	s := &system{t: t, ctx: ctx, dir: dir, binary: binary}
	s.node = node.Start(t, node.Options{Data: filepath.Join(dir, "data"), Flags: flags})
	return s
}

// stop stops the services and the nodes cleanly.
func (s *system) stop() {
	s.signalServices(syscall.SIGTERM)
	if s.cluster == nil {
		must(s.t, s.node.Stop())
		return
	}
	for _, id := range s.cluster.Up() {
		must(s.t, s.cluster.Stop(id))
	}
}

// kill kills the services and the nodes.
func (s *system) kill() {
	s.signalServices(syscall.SIGKILL)
	s.node.Kill()
	if s.cluster != nil {
		s.cluster.KillAll()
	}
}

// signalServices sends a signal to each service, and waits until it has exited.
func (s *system) signalServices(signal syscall.Signal) {
	for _, service := range []*node.ServiceProcess{s.mirror, s.sql, s.connect, s.registry} {
		if service != nil {
			endService(s.t, service, signal)
		}
	}
}

func endService(t *testing.T, service *node.ServiceProcess, signal syscall.Signal) {
	must(t, service.Process.Signal(signal))
	_, err := service.Process.Wait()
	must(t, err)
}

// run runs a moldau command line with the given input, and returns its output with single spaces
// between the fields.
func (s *system) run(input, line string) string {
	s.t.Helper()
	out, err := s.try(input, line)
	must(s.t, err)
	return out
}

// try is like run, but returns a failure.
func (s *system) try(input, line string) (string, error) {
	cmd := exec.CommandContext(s.ctx, s.binary, strings.Fields(line)...)
	cmd.Env = os.Environ()
	if s.node != nil {
		cmd.Env = append(cmd.Env, "MOLDAU_BROKERS="+s.node.Kafka)
	} else { // a secured cluster has a saved context, and its 21 processes share one machine
		cmd.Args = append(cmd.Args, "--timeout", "1m")
	}
	if s.registry != nil {
		cmd.Env = append(cmd.Env, "MOLDAU_REGISTRY="+s.registry.URL, "MOLDAU_CONNECT="+s.connect.URL)
	}
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("moldau %s: %w\n%s%s", line, err, out, stderr.Bytes())
	}
	return strings.Join(strings.Fields(string(out)), " "), nil
}

// expect checks that the output of a command line contains want.
func (s *system) expect(line, want string) {
	s.t.Helper()
	if got := s.run("", line); !strings.Contains(got, want) {
		s.t.Errorf("moldau %s:\n got %s\nwant %s", line, got, want)
	}
}

// expectExactly checks the whole output of a command line.
func (s *system) expectExactly(line, want string) {
	s.t.Helper()
	got := s.run("", line)
	if got != want {
		s.t.Errorf("moldau %s:\n got %s\nwant %s", line, got, want)
	}
}

// await is like expect, but repeats the command until it succeeds with that output.
func (s *system) await(line, want string) {
	s.t.Helper()
	must(s.t, wait.Every(timeout/2, time.Second/5, func() error {
		got, err := s.try("", line)
		if err != nil {
			return err
		}
		return wait.Expect(strings.Contains(got, want), "moldau %s:\n got %s\nwant %s", line, got, want)
	}))
}

// expectFailure checks that a command line fails with a message that contains want.
func (s *system) expectFailure(line, want string) {
	s.t.Helper()
	if out, err := s.try("", line); err == nil || !strings.Contains(err.Error(), want) {
		s.t.Fatalf("moldau %s: got %q and the error %v, want an error with %q", line, out, err, want)
	}
}

func (s *system) client(options ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.node.Kafka))...)
	must(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// readUntil returns the committed records of a topic as key=value, up to the first one for which
// last reports true.
func (s *system) readUntil(topic string, last func(string) bool) (records []string) {
	s.t.Helper()
	client := s.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for !slices.ContainsFunc(records, last) {
		fetches := client.PollFetches(s.ctx)
		if err := fetches.Err(); err != nil {
			s.t.Fatalf("read %s: %v; got %q", topic, err, records)
		}
		fetches.EachRecord(func(r *kgo.Record) { records = append(records, string(r.Key)+"="+string(r.Value)) })
	}
	return records
}

func (s *system) glob(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(s.dir, pattern))
	must(s.t, err)
	return paths
}

func prefix(p string) func(string) bool {
	return func(record string) bool { return strings.HasPrefix(record, p) }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
