package cluster

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/tests/confluent"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// others holds the Java and librdkafka client programs.
type others struct {
	jars   kafkajvm.Jars
	python string
}

// otherClients finds the client programs, or skips the test.
func otherClients(t *testing.T) others {
	t.Helper()
	return others{kafkajvm.Tools(t), confluent.Python(t)}
}

// Settings for the Java clients: short retry backoffs and a two-second request timeout.
const (
	javaSettings = "request.timeout.ms=2000\nretry.backoff.ms=50\nretry.backoff.max.ms=100\nreconnect.backoff.max.ms=200\nmetadata.max.age.ms=2000\n"
	javaProducer = javaSettings + "enable.idempotence=true\nretries=2147483647\ndelivery.timeout.ms=600000\nlinger.ms=2\nmax.block.ms=600000\n"
	javaConsumer = javaSettings + "fetch.max.wait.ms=200\ndefault.api.timeout.ms=5000\n"
)

// add adds an idempotent producer and a group consumer for each client library. Each library gets
// its own topic.
func (c *chaos) add(o others) {
	c.t.Helper()
	java := &topic{name: "java", partitions: 2, durability: history.DurabilitySync, foreign: true}
	librdkafka := &topic{name: "librdkafka", partitions: 2, durability: history.DurabilitySync, foreign: true}
	c.create(java, librdkafka)
	seeds, dir := c.cluster.Seeds(), c.t.TempDir()
	settings := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			c.t.Fatal(err)
		}
		return path
	}
	script := func(name string, args ...any) *exec.Cmd {
		words := []string{filepath.Join("testdata", name), seeds, librdkafka.name}
		for _, arg := range args {
			words = append(words, fmt.Sprint(arg))
		}
		return exec.Command(o.python, words...)
	}
	c.foreign = []*foreign{
		{topic: java, number: programJava, program: program{load: c.load, name: "java", cmd: o.jars.Command("org.apache.kafka.tools.VerifiableProducer",
			"--bootstrap-server", seeds, "--topic", java.name, "--value-prefix", fmt.Sprint(programJava), "--throughput", fmt.Sprint(recordsPerSecond),
			"--acks", "-1", "--command-config", settings("producer.properties", javaProducer))}},
		{topic: librdkafka, number: programPython, program: program{load: c.load, name: "librdkafka", cmd: script("produce.py", programPython, recordsPerSecond)}},
	}
	c.readers = []*foreignReader{
		{topic: java, program: program{load: c.load, name: "java-reader", cmd: o.jars.Command("org.apache.kafka.tools.VerifiableConsumer",
			"--bootstrap-server", seeds, "--topic", java.name, "--group-id", "java", "--reset-policy", "earliest", "--verbose",
			"--command-config", settings("consumer.properties", javaConsumer))}},
		{topic: librdkafka, program: program{load: c.load, name: "librdkafka-reader", cmd: script("consume.py")}},
	}
}

// foreignReader is a group consumer that runs as an external process.
type foreignReader struct {
	program
	topic *topic
	asked int64                      // start time of the current poll
	got   map[int32][]history.Record // records of the current poll, by partition
}

// start runs the consumer until ctx is done.
func (r *foreignReader) start(ctx context.Context) {
	r.asked, r.got = r.load.record.now(), map[int32][]history.Record{}
	r.run(ctx, func(line outputLine, text string) {
		switch line.Name {
		case "record_data":
			value, ok := foreignValue(line.Value)
			if !ok {
				r.load.problem("%s: %s was never written", r.name, text)
				return
			}
			r.got[line.Partition] = append(r.got[line.Partition], history.Record{
				Offset: line.Offset, Epoch: history.Unknown, Value: value,
				ProducerID: history.Unknown, ProducerEpoch: history.Unknown, Sequence: history.Unknown,
			})
		case "records_consumed":
			r.polled()
		case "partitions_assigned", "partitions_revoked": // it resumes from the committed offsets
			for _, p := range line.Partitions {
				r.record(&history.Op{Kind: history.KindSeek, Partition: p.Partition})
			}
		case "consumer_error":
			r.load.problem("%s: %s", r.name, text)
		}
	})
}

// polled records what one poll returned.
func (r *foreignReader) polled() {
	for _, p := range slices.Sorted(maps.Keys(r.got)) {
		r.record(&history.Op{Kind: history.KindPoll, Partition: p, Read: &history.Read{
			Position: history.Unknown, LeaderEpoch: history.Unknown, HighWatermark: history.Unknown,
			LastStable: history.Unknown, LogStart: history.Unknown, Records: r.got[p],
		}})
	}
	clear(r.got)
	r.asked = r.load.record.now()
}

// record records an operation that has just completed.
func (r *foreignReader) record(op *history.Op) {
	op.Client, op.Node, op.Topic = r.name, history.Unknown, r.topic.id
	r.load.record.began(op)
	op.Invoke = r.asked
	r.load.record.ended(op, history.OutcomeOK)
}
