package console

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// startFlowConsole starts a node, and a console without other services.
func startFlowConsole(t *testing.T) *ledger {
	n := node.Start(t, node.Options{Flags: flowFlags()})
	return newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka, append(quickConsole(), "moldau.console.sql.url=")...))
}

// background runs a program with an open standard input until the test ends.
func (l *ledger) background(cmd *exec.Cmd) {
	_, err := cmd.StdinPipe()
	l.must(err)
	l.must(cmd.Start())
	l.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
}

func TestDataFlowOfMirrors(t *testing.T) {
	peer.Heavy(t)
	l, source := startFlowConsole(t), newLedger(t, node.Start(t, node.Options{}).Kafka, "")
	source.create("orders")
	source.write(source.plain, "orders", "a")
	mirror := node.StartService(t, "mirror", l.brokers, "source.bootstrap.servers="+source.brokers, "name=standby", "topics=orders")
	file := filepath.Join(t.TempDir(), "mm2.properties")
	const properties = "clusters=a,b\na.bootstrap.servers=%s\nb.bootstrap.servers=%s\na->b.enabled=true\nmoldau.status.interval.ms=200\n"
	l.must(os.WriteFile(file, fmt.Appendf(nil, properties, source.brokers, l.brokers), 0o600))
	l.background(exec.Command(node.Binary(t), "mirror", "maker", file, "--listen", "127.0.0.1:0"))
	l.awaitEdges("mirror:standby > topic:orders: writes", "mirror:a->b > topic:a.orders: writes")
	l.awaitAPI("/flow", `"name":"standby","health":"ok"`)
	l.must(mirror.Process.Signal(os.Interrupt))
	l.awaitAPI("/flow?problems=1", `"name":"standby","health":"failed","state":"not reporting"`)
}

func TestDataFlowOfKafkaStreams(t *testing.T) {
	peer.Heavy(t)
	jars, l := kafkajvm.Streams(t), startFlowConsole(t)
	l.create("in", "out")
	record := kgo.KeyStringRecord("key", "value")
	record.Topic = "in"
	l.must(l.plain.ProduceSync(t.Context(), record).FirstErr())
	for _, protocol := range []string{"classic", "streams"} {
		l.background(jars.Command("../streams/testdata/CountByValue.java", "bootstrap.servers="+l.brokers, "application.id="+protocol,
			"group.protocol="+protocol, "state.dir="+t.TempDir(), "default.dsl.store=in_memory"))
		l.awaitEdges("topic:in > group:"+protocol+": reads", "group:"+protocol+" > topic:out: writes",
			fmt.Sprintf("group:%s > topic:%[1]s-KSTREAM-AGGREGATE-STATE-STORE-0000000002-changelog: stores state", protocol))
		l.awaitAPI("/flow", `"kind":"Streams application","name":"`+protocol)
	}
}
