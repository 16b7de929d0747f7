package connect

import (
	"context"
	"fmt"
	"io"
	"net/http"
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
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// waitTimeout limits each step of a worker. A JVM takes five seconds to start even on an idle host.
const waitTimeout = 2 * time.Minute

// settings is a connect-distributed.properties file for both kinds of worker.
const settings = `bootstrap.servers=%s
listeners=http://%s
group.id=shared
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=c-configs
offset.storage.topic=c-offsets
status.storage.topic=c-status
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
offset.storage.partitions=3
status.storage.partitions=1
offset.flush.interval.ms=500
exactly.once.source.support=enabled
scheduled.rebalance.max.delay.ms=0
plugin.discovery=service_load
`

// fixture is a source that reads a file into a topic and a sink that writes the topic to another
// file. Either kind of worker can run them.
type fixture struct {
	*testing.T
	brokers, dir, url, properties string
}

func newFixture(t *testing.T, brokers string, more ...string) *fixture {
	t.Helper()
	address := ports.Address(t)
	b := &fixture{t, brokers, t.TempDir(), "http://" + address, filepath.Join(t.TempDir(), "connect-distributed.properties")}
	text := fmt.Sprintf(settings, brokers, address) + strings.Join(more, "\n")
	if err := os.WriteFile(b.properties, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return b
}

// run starts a worker and waits until it is healthy. It returns a function that stops the worker
// gracefully.
func (b *fixture) run(worker *exec.Cmd) (stop func()) {
	b.Helper()
	b.start(worker)
	b.healthy()
	return func() {
		b.Helper()
		if err := worker.Process.Signal(syscall.SIGTERM); err != nil {
			b.Fatal(err)
		}
		_ = worker.Wait() // a JVM exits with status 143
	}
}

func (b *fixture) healthy() {
	b.Helper()
	wait.Equal(b, waitTimeout, "200", func() string {
		status, _ := b.request(http.MethodGet, "/health", "")
		return fmt.Sprint(status)
	})
}

// start starts a worker. It is killed at the end of the test.
func (b *fixture) start(worker *exec.Cmd) {
	b.Helper()
	log, err := os.Create(filepath.Join(b.dir, "log"))
	if err != nil {
		b.Fatal(err)
	}
	worker.Stdout, worker.Stderr = log, log
	if err := worker.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = worker.Process.Kill()
		_ = worker.Wait()
		if text, err := os.ReadFile(log.Name()); b.Failed() && err == nil {
			b.Logf("%s:\n%s", worker.Path, text[max(0, len(text)-8000):])
		}
		_ = log.Close()
	})
}

func (b *fixture) request(method, path, body string) (status int, text string) {
	req, err := http.NewRequest(method, b.url+path, strings.NewReader(body))
	if err != nil {
		b.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	all, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(all)
}

func (b *fixture) create(name, class, more string) {
	b.Helper()
	config := fmt.Sprintf(`{"connector.class": "org.apache.kafka.connect.file.%s", "file": %q, %s}`, class, filepath.Join(b.dir, name), more)
	wait.Equal(b, waitTimeout, "201", func() string { // 409 is returned during a rebalance
		status, text := b.request(http.MethodPut, "/connectors/"+name+"/config", config)
		switch status {
		case http.StatusBadRequest:
			b.Fatal(text)
		case http.StatusOK: // an earlier attempt created it despite reporting a rebalance
			return "201"
		}
		return fmt.Sprint(status)
	})
}

// checkDelivery appends a line to the source file. It waits until the topic has every line once and
// the sink file has every line. A restarted sink may write its last lines again.
func (b *fixture) checkDelivery(all ...string) {
	b.Helper()
	in, err := os.OpenFile(filepath.Join(b.dir, "in"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err == nil {
		_, err = fmt.Fprintln(in, all[len(all)-1])
	}
	if err == nil {
		err = in.Close()
	}
	if err != nil {
		b.Fatal(err)
	}
	wait.Equal(b, waitTimeout, strings.Join(all, "\n")+"\n", func() string {
		text, _ := os.ReadFile(filepath.Join(b.dir, "out")) // the file may not exist yet
		return strings.Join(slices.Compact(strings.SplitAfter(string(text), "\n")), "")
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(b.brokers), kgo.ConsumeTopics("lines"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	var lines []string
	ctx, cancel := context.WithTimeout(b.Context(), waitTimeout)
	defer cancel()
	for len(lines) < len(all) && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { lines = append(lines, string(r.Value)) })
	}
	if !slices.Equal(lines, all) {
		b.Errorf("the topic has %q, the file %q", lines, all)
	}
}

func (b *fixture) connectors() {
	b.Helper()
	b.create("in", "FileStreamSourceConnector", `"topic": "lines", "exactly.once.support": "required", "topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "1"`)
	b.create("out", "FileStreamSinkConnector", `"topics": "lines"`)
}

// Connectors move from a Kafka Connect worker to a Moldau worker and back, on a Moldau broker. No
// line is lost or duplicated.
func TestTakeover(t *testing.T) {
	jars := kafkajvm.Connect(t)
	b := newFixture(t, node.Start(t, node.Options{}).Kafka)
	theirs := func() *exec.Cmd { return jars.Command("org.apache.kafka.connect.cli.ConnectDistributed", b.properties) }
	stop := b.run(theirs())
	b.connectors()
	b.checkDelivery("one")
	stop()
	stop = b.run(exec.Command(node.Binary(t), "connect", "--config", b.properties))
	b.checkDelivery("one", "two")
	stop()
	stop = b.run(theirs())
	b.checkDelivery("one", "two", "three")
	stop()
}

// The Moldau worker runs against an Apache Kafka broker, with exactly-once support.
func TestOnApacheKafka(t *testing.T) {
	brokers := framework.StartKafka(t, framework.Config{}).Address()
	b := newFixture(t, brokers)
	stop := b.run(exec.Command(node.Binary(t), "connect", "--config", b.properties))
	b.connectors()
	b.checkDelivery("one")
	stop()
	stop = b.run(exec.Command(node.Binary(t), "connect", "--config", b.properties))
	b.checkDelivery("one", "two")
	stop()
}
