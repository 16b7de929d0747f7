package start

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/cli/clitest"
	"github.com/moldau/moldau/internal/client/clikit"
)

// A typical properties file either starts the intended node, with a warning if the node is exposed
// to the network, or fails with a one-line error that names the line and the fix.
func TestKindsOfServerProperties(t *testing.T) {
	const own = "node.id=1\nnum.partitions=3\n"
	for name, c := range map[string]struct{ text, warned, wantErr string }{
		"ZooKeeper mode":        {"broker.id=0\nlog.dirs=/tmp/kafka-logs\nzookeeper.connect=localhost:2181\n", "", ":3: zookeeper.connect is not supported because ZooKeeper is not used: set controller.quorum.voters"},
		"Kafka's default":       {kafkaProperties + own, "open to the network without authentication: PLAINTEXT://:9092, CONTROLLER://:9093", ""},
		"a controller":          {"process.roles=controller\nnode.id=1\ncontroller.quorum.bootstrap.servers=localhost:9093\nlisteners=CONTROLLER://localhost:9093\nnum.partitions=3\n", "", ""},
		"several listeners":     {"listeners=IN://localhost:9092,OUT://:9094\nlistener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT,CONTROLLER:PLAINTEXT\n" + own, "without authentication: OUT://:9094;", ""},
		"Windows line ends":     {strings.ReplaceAll(own, "\n", "\r\n"), "", ""},
		"UTF-16":                {savedUTF16(own), "", ""},
		"UTF-16 with a mistake": {savedUTF16("# mine\nnum.partitions=0\n"), "", ":2: invalid value \"0\" for num.partitions"},
		"Latin-1":               {own + "broker.rack=Z\xfcrich\n", "", ":3: this line is not UTF-8"},
		"a byte-order mark":     {"\ufeff" + own, "", ""},
		"a trailing comment":    {"node.id=1 # mine\n", "", ":1: the value of node.id is \"1 # mine\", up to the end of the line: put comments on their own line"},
		"a comment alone":       {"metadata.log.dir= # none yet\n", "", ":1: the value of metadata.log.dir is \"# none yet\", up to the end of the line: put comments on their own line"},
		"no ZooKeeper":          {"broker.id=1\nzookeeper.connect=\n", "", ":2: zookeeper.connect is not supported"},
		"quorum misspelled":     {own + "quorum.voters=1@a:9093\n", "", ":3: unknown property \"quorum.voters\" resembles a cluster, address or directory property and cannot be ignored"},
		"protocols misspelled":  {own + "listeners.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\n", "", ":3: unknown property \"listeners.security.protocol.map\" resembles a security property"},
		"no authorizer":         {own + "authorizer.class.name=\n", "authorizer.class.name is empty: authorization is disabled", ""},
		"a client file":         {"bootstrap.servers=localhost:9092\n", "", ":1: the file contains no known property, only \"bootstrap.servers\""},
		"quotes around names":   {"\"num.partitions\"=\"3\"\n", "", ":1: the name \"num.partitions\" must not contain quotes"},
		"copied from a page":    {own + "log.dirs\u00a0=/data\n", "", ":3: the name \"log.dirs\\u00a0\" contains an invisible character, a no-break space"},
		"JSON":                  {"{\n \"node.id\": 1\n}\n", "", ":1: this looks like JSON"},
		"a template":            {own + "broker.rack=${RACK}\n", "", ":3: the value of broker.rack is ${RACK}, but variables are not expanded"},
		"every interface":       {own + "listeners=PLAINTEXT://0.0.0.0:9092\n", "", ":3: listeners is PLAINTEXT://0.0.0.0:9092, which clients cannot connect to: set advertised.listeners=PLAINTEXT://HOST:9092"},
	} {
		file := filepath.Join(t.TempDir(), "server.properties")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if c.wantErr != "" {
			command := func(a *clikit.App) *cobra.Command { return Command(a, nil) }
			got := clitest.RunCommand(command, "--config", file, "--data", t.TempDir(), "--http", "127.0.0.1:0")
			if !strings.HasPrefix(got, "stderr: moldau: "+file+c.wantErr) || strings.Count(got, "\n") != 2 || !strings.HasSuffix(got, "exit 1\n") {
				t.Errorf("%s: got %s", name, got)
			}
			continue
		}
		s := options{config: file, nodeID: -1}
		properties, err := startProperties(&s)
		if err != nil {
			t.Fatal(err)
		}
		b, report, err := config.Load(properties)
		if err != nil || b.NodeID != 1 || b.NumPartitions != 3 {
			t.Errorf("%s: got %+v, %v", name, b, err)
			continue
		}
		warnings := strings.Join(append(s.warnings, report.Warnings...), "\n")
		if !strings.Contains(warnings, c.warned) || c.warned == "" && warnings != "" {
			t.Errorf("%s: got warnings %q", name, warnings)
		}
	}
}

// kafkaProperties is the default server.properties of Apache Kafka 4.4.
const kafkaProperties = `process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kraft-combined-logs
num.partitions=1
num.recovery.threads.per.data.dir=2
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
`

// Apache Kafka's default file describes a single-node cluster.
func TestKafkaDefaultProperties(t *testing.T) {
	properties, err := config.ParseProperties("f", strings.NewReader(kafkaProperties))
	if err != nil {
		t.Fatal(err)
	}
	b, report, err := config.Load(properties)
	if err != nil {
		t.Fatal(err)
	}
	if len(b.Join) > 0 || len(b.Voters) > 1 || !b.IsBroker || !b.IsController {
		t.Errorf("not a single-node cluster: join %v, voters %v", b.Join, b.Voters)
	}
	for _, w := range report.Warnings {
		if strings.Contains(w, "unknown") {
			t.Error(w)
		}
	}
}

// savedUTF16 encodes text as Windows does, with a byte order mark and CRLF.
func savedUTF16(s string) string {
	b := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(strings.ReplaceAll(s, "\n", "\r\n"))) {
		b = binary.LittleEndian.AppendUint16(b, u)
	}
	return string(b)
}
