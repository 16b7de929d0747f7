package console

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// changing is a topic that grows and is then recreated while a client uses it.
type changing struct {
	*copier
	topic string
}

// send posts JSON to a service, and returns the response.
func (c changing) send(url, contentType, body string) string {
	resp, err := http.Post(url, contentType, strings.NewReader(body))
	c.must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	c.must(err)
	if resp.StatusCode >= http.StatusBadRequest {
		c.Fatalf("%s: %s %s", body, resp.Status, text)
	}
	return string(text)
}

func (c changing) sql(url, statement string) {
	c.send(url+"/ksql", "application/json", fmt.Sprintf(`{"ksql":%q}`, statement))
}

func (c changing) grow() {
	_, err := c.admin.UpdatePartitions(c.Context(), 6, c.topic)
	c.must(err)
}

// awaitRecord calls write until a partition has a record. The key a belongs to partition 4 of 6.
func (c changing) awaitRecord(partition int32, write func()) {
	c.Helper()
	wait.Contains(c.T, waitTimeout, "true", func() string {
		write()
		ends, _ := c.admin.ListEndOffsets(c.Context(), c.topic)
		return fmt.Sprint(ends[c.topic][partition].Offset > 0)
	})
}

// checkWriter checks a client that writes the key a at each call of write.
func (c changing) checkWriter(write func()) {
	c.awaitRecord(0, write)
	c.grow()
	c.awaitRecord(4, write)
	c.recreate(1, c.topic)
	c.awaitRecord(0, write)
}

// putFresh writes a value with a new client, which knows the current topic.
func (c changing) putFresh(partition int32, value string) {
	r := &kgo.Record{Topic: c.topic, Partition: partition, Value: []byte(value)}
	c.must(c.client(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(c.Context(), r).FirstErr())
}

func (c changing) awaitFile(path, want string) {
	c.Helper()
	wait.Contains(c.T, waitTimeout, want, func() string {
		text, _ := os.ReadFile(path)
		return string(text)
	})
}

// checkReader checks a client that appends values to a file. last is its output after the recreation.
func (c changing) checkReader(path, last string) {
	c.putFresh(0, "first")
	c.awaitFile(path, "first")
	c.grow()
	c.putFresh(5, "grown")
	c.awaitFile(path, "grown")
	c.recreate(1, c.topic)
	c.putFresh(0, "recreated")
	c.awaitFile(path, last)
}

// start runs a command until the test ends, and returns its input and the file with its output.
func (c changing) start(args ...string) (input io.Writer, path string) {
	path = filepath.Join(c.TempDir(), "output")
	out, err := os.Create(path)
	c.must(err)
	defer out.Close()
	cmd := exec.CommandContext(c.Context(), node.Binary(c.T), append(args, "-b", c.brokers)...)
	cmd.Stdout, cmd.Stderr = out, out
	input, err = cmd.StdinPipe()
	c.must(err)
	c.must(cmd.Start())
	c.Cleanup(func() { _ = cmd.Wait() })
	return input, path
}

func TestClientsFollowTopicChanges(t *testing.T) {
	peer.Heavy(t)
	dir := t.TempDir()
	flags := node.SetFlags("moldau.audit.file="+filepath.Join(dir, "audit"), "moldau.audit.topic=audit",
		"auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0")
	brokers := node.Start(t, node.Options{Flags: flags}).Kafka
	sql := node.Service(t, "sql", brokers, "ksql.schema.registry.url=", "ksql.connect.url=")
	rest := node.Service(t, "rest", brokers, "schema.registry.url=")
	worker := node.Service(t, "connect", brokers)
	connector := func(c changing, settings string) {
		c.send(worker+"/connectors", "application/json", fmt.Sprintf(`{"name":%q,"config":{%s,
			"key.converter":"org.apache.kafka.connect.storage.StringConverter"}}`, c.topic, settings))
	}
	const asText = `"value.converter":"org.apache.kafka.connect.storage.StringConverter"`
	const deleted = "the topic was deleted"
	for topic, check := range map[string]func(changing){
		"produce": func(c changing) {
			input, output := c.start("produce", c.topic, "--key-separator", ":")
			write := func() { _, _ = io.WriteString(input, "a:1\n") }
			c.awaitRecord(0, write)
			c.grow()
			c.awaitRecord(4, write)
			c.recreate(1, c.topic)
			write()
			c.awaitFile(output, deleted)
		},
		"consume": func(c changing) {
			_, output := c.start("consume", c.topic)
			c.checkReader(output, deleted)
		},
		"rest": func(c changing) {
			const body = `{"records":[{"key":"YQ==","value":"YQ=="}]}`
			c.checkWriter(func() {
				response := c.send(rest+"/topics/rest", "application/vnd.kafka.binary.v2+json", body)
				if !strings.Contains(response, `"error":null`) {
					c.Errorf("the proxy responds %s", response)
				}
			})
		},
		"inserts": func(c changing) {
			c.sql(sql, "CREATE STREAM i (k STRING KEY, n INT) WITH (KAFKA_TOPIC='inserts', VALUE_FORMAT='JSON');")
			c.checkWriter(func() { c.sql(sql, "INSERT INTO i VALUES ('a', 1);") })
		},
		"results": func(c changing) {
			c.create("inputs")
			c.sql(sql, "CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='inputs', VALUE_FORMAT='JSON');"+
				"CREATE STREAM r WITH (KAFKA_TOPIC='results') AS SELECT * FROM s;")
			c.checkWriter(func() { c.put(&kgo.Record{Topic: "inputs", Key: []byte("a"), Value: []byte(`{"n":1}`)}) })
		},
		"letters": func(c changing) {
			c.create("invalid")
			connector(c, fmt.Sprintf(`"connector.class":"FileStreamSink","topics":"invalid","file":%q,
				"value.converter":"org.apache.kafka.connect.json.JsonConverter","errors.tolerance":"all",
				"errors.deadletterqueue.topic.name":"letters"`, filepath.Join(dir, "none")))
			c.checkWriter(func() { c.put(&kgo.Record{Topic: "invalid", Key: []byte("a"), Value: []byte("{")}) })
		},
		"sink": func(c changing) {
			output := filepath.Join(dir, "sink")
			connector(c, fmt.Sprintf(`"connector.class":"FileStreamSink","topics":"sink","file":%q,%s`, output, asText))
			c.checkReader(output, "recreated")
		},
		"audit": func(c changing) {
			c.awaitRecord(0, func() {})
			c.recreate(1, c.topic)
			c.awaitRecord(0, func() {})
		},
	} {
		t.Run(topic, func(t *testing.T) {
			t.Parallel()
			c := changing{&copier{ledger: newLedger(t, brokers, "")}, topic}
			c.manual = c.plain
			if topic != "audit" {
				c.create(topic)
			}
			check(c)
		})
	}
}
