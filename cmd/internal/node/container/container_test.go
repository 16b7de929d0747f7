package container

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
)

// The variables in Compose files for the Apache Kafka image produce equivalent nodes.
func TestKafkaImageVariables(t *testing.T) {
	const combined = `CLUSTER_ID=4L6g3nShT-eMCtK--X86sw
KAFKA_NODE_ID=1
KAFKA_PROCESS_ROLES=broker,controller
KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
KAFKA_ADVERTISED_LISTENERS=PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092
KAFKA_LISTENERS=CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092
KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker:29093
KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT
KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER
KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1
KAFKA_HEAP_OPTS=-Xmx1g
KAFKA_SERVICE_HOST=10.0.0.1
KAFKA_PORT=tcp://10.0.0.1:9092
KAFKA_SSL_PORT=tcp://10.0.0.2:9093
KAFKA_SSL_PORT_9093_TCP_ADDR=10.0.0.2
KAFKA_CONTROLLER_QUORUM_SERVICE_PORT_TCP_RAFT=9093
KAFKA_UI_SERVICE_HOST=10.0.0.3
HOME=/root
MOLDAU_LOG_FORMAT=json
MOLDAU_BROKERS=elsewhere:9092`
	for name, c := range map[string]struct{ environ, want string }{
		"no variables": {"PATH=/usr/bin", "node 1 [PLAINTEXT://:9092 CONTROLLER://:9093] advertised [PLAINTEXT://localhost:9092] voters [] data [/var/lib/kafka/data] text"},
		"its own controller": {"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=localhost:9093",
			"node 1 [PLAINTEXT://:9092 CONTROLLER://:9093] advertised [PLAINTEXT://localhost:9092] voters [] data [/var/lib/kafka/data] text"},
		"combined": {combined, "node 1 [CONTROLLER://:29093 PLAINTEXT_HOST://:9092 PLAINTEXT://:19092] advertised [PLAINTEXT_HOST://localhost:9092 PLAINTEXT://broker:19092] voters [{1 broker 29093}] data [/var/lib/kafka/data] json"},
		"a broker only": {"KAFKA_NODE_ID=4\nKAFKA_PROCESS_ROLES=broker\nKAFKA_CONTROLLER_QUORUM_VOTERS=1@c1:9093\nKAFKA_LOG_DIRS=/a,/b",
			"node 4 [PLAINTEXT://:9092] advertised [PLAINTEXT://localhost:9092] voters [{1 c1 9093}] data [/a /b] text"},
		"a controller": {"KAFKA_NODE_ID=1\nKAFKA_PROCESS_ROLES=controller\nKAFKA_CONTROLLER_QUORUM_VOTERS=1@c1:9093",
			"node 1 [CONTROLLER://:9093] advertised [] voters [{1 c1 9093}] data [/var/lib/kafka/data] text"},
		"an unset variable": {"KAFKA_NODE_ID=2\nKAFKA_CONTROLLER_QUORUM_VOTERS=", "KAFKA_CONTROLLER_QUORUM_VOTERS: controller.quorum.voters is empty: set a value or remove the property"},
		"a wrong value":     {"KAFKA_NODE_ID=one", `KAFKA_NODE_ID: invalid value "one" for node.id: must be an int in [0,...]`},
		"Bitnami's": {"KAFKA_CFG_NODE_ID=0\nKAFKA_CFG_PROCESS_ROLES=controller,broker\nKAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093\nKAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093\nKAFKA_KRAFT_CLUSTER_ID=x\nALLOW_PLAINTEXT_LISTENER=yes",
			"node 0 [PLAINTEXT://:9092 CONTROLLER://:9093] advertised [PLAINTEXT://:9092] voters [{0 kafka 9093}] data [/var/lib/kafka/data] text"},
		"a typo":    {"KAFKA_CONTROLER_QUORUM_VOTERS=1@c1:9093", `KAFKA_CONTROLER_QUORUM_VOTERS: unknown property "controler.quorum.voters" resembles a cluster, address or directory property and cannot be ignored: did you mean "controller.quorum.voters"?`},
		"ZooKeeper": {"KAFKA_BROKER_ID=1\nKAFKA_ZOOKEEPER_CONNECT=zookeeper:2181", "KAFKA_ZOOKEEPER_CONNECT: zookeeper.connect is not supported"},
	} {
		b, report, _, err := inImage(t, c.environ)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("node %d %v advertised %v voters %v data %v %s", b.NodeID, b.Listeners, b.Advertised, b.Voters, b.LogDirs, b.LogFormat)
			if len(report.Unknown) > 0 {
				t.Errorf("%s: unknown properties: %v", name, report.Unknown)
			}
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
	if _, _, warnings, _ := inImage(t, combined); len(warnings) != 2 {
		t.Errorf("got warnings %q", warnings)
	}
}

// testSecrets holds files at the paths where Compose files mount them.
var testSecrets = map[string]string{
	"/etc/kafka/secrets/creds": "s3cret\n",
	"/etc/kafka/secrets/broker_jaas.conf": `KafkaServer {
    org.apache.kafka.common.security.plain.PlainLoginModule required
    username="admin"
    password="admin-secret"
    user_alice="alice-secret";
};`,
	"/etc/kafka/secrets/client.conf": `KafkaClient { M required a="b"; };`,
}

// inImage loads the configuration of a node in a container with the given variables.
func inImage(t *testing.T, environ string) (*config.Broker, *config.Report, []string, error) {
	t.Helper()
	c, err := Load(nil, strings.Split(environ, "\n"), func(file string) ([]byte, error) {
		if text, ok := testSecrets[file]; ok {
			return []byte(text), nil
		}
		return nil, fmt.Errorf("read %s: no such file or directory", file)
	})
	if err != nil {
		return nil, nil, nil, err
	}
	b, report, err := config.Load(c.Properties)
	return b, report, c.Warnings, err
}

// The listeners are derived from the advertised listeners, as in the Apache Kafka image.
func TestListenersFromAdvertised(t *testing.T) {
	for environ, want := range map[string]string{
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://broker:19092,EXTERNAL://localhost:9092\nKAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT": "[PLAINTEXT://:19092 EXTERNAL://:9092 CONTROLLER://:9093]",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://broker:9092\nKAFKA_NODE_ID=2\nKAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@[::1]:29093":                                                      "[PLAINTEXT://:9092 CONTROLLER://:29093]",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://broker:9092\nKAFKA_NODE_ID=4\nKAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093":                                                                    "[PLAINTEXT://:9092]",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://broker:9092\nKAFKA_NODE_ID=4\nKAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:9093":                                                           "[PLAINTEXT://:9092 CONTROLLER://:9093]",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://broker:9092,CONTROLLER://broker:19093":                                                                                                    "[PLAINTEXT://:9092 CONTROLLER://:19093]",
	} {
		b, _, _, err := inImage(t, environ)
		if err != nil || fmt.Sprint(b.Listeners) != want {
			t.Errorf("%s: got %+v, %v, want %s", environ, b, err, want)
		}
	}
}

// The initial controllers come from the storage format arguments of the Apache Kafka image.
func TestInitialControllers(t *testing.T) {
	const three = "KAFKA_NODE_ID=2\nKAFKA_PROCESS_ROLES=broker,controller\nKAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093\n" +
		"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=k1:9093,k2:9093\nSTORAGE_FORMAT_ARGS="
	for arguments, want := range map[string]string{
		"--initial-controllers 1@k1:9093:1kAEUiavFNA51a9ULJXkYg,2@k2:9093:PXGwIzzud543yD-NPVRZhw": "[{1 k1 9093} {2 k2 9093}] []",
		"--initial-controllers=1@[::1]:9093:1kAEUiavFNA51a9ULJXkYg,2@k2:9093":                     "[{1 ::1 9093} {2 k2 9093}] []",
		"--standalone":             "[] []",
		"--no-initial-controllers": "[] [k1:9093 k2:9093]",
	} {
		b, _, warnings, err := inImage(t, three+arguments)
		if err != nil || len(warnings) > 0 || fmt.Sprint(b.Voters, b.Join) != want || !b.IsController {
			t.Errorf("%s: got %+v, %v, got warnings %q, want %s", arguments, b, err, warnings, want)
		}
	}
	if _, _, warnings, err := inImage(t, three+"--standalone --add-scram SCRAM-SHA-256=[name=a,password=b]"); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "--add-scram has no effect") {
		t.Errorf("got warnings %q, %v", warnings, err)
	}
}

// Variables can name the files that hold keys, passwords and JAAS configurations.
func TestKafkaImageSecrets(t *testing.T) {
	const ssl = "KAFKA_ADVERTISED_LISTENERS=SSL://broker:9093\nKAFKA_LISTENERS=SSL://:9093,CONTROLLER://:29093\nKAFKA_SECURITY_PROTOCOL=SSL\n" +
		"KAFKA_SSL_KEYSTORE_FILENAME=k.jks\nKAFKA_SSL_KEYSTORE_CREDENTIALS=creds\nKAFKA_SSL_KEY_CREDENTIALS=creds\nKAFKA_SSL_TRUSTSTORE_FILENAME=t.jks\nKAFKA_SSL_TRUSTSTORE_CREDENTIALS=creds"
	b, report, _, err := inImage(t, ssl)
	if err != nil || len(report.Unknown) > 0 {
		t.Fatal(err, report)
	}
	for name, want := range map[string]string{
		"ssl.keystore.location": "/etc/kafka/secrets/k.jks", "ssl.keystore.password": "s3cret", "ssl.key.password": "s3cret",
		"ssl.truststore.location": "/etc/kafka/secrets/t.jks", "ssl.truststore.password": "s3cret",
	} {
		if got, _ := b.Static.Get(name); got != want {
			t.Errorf("%s is %q", name, got)
		}
	}
	const sasl = "KAFKA_LISTENERS=SASL_PLAINTEXT://:9092,CONTROLLER://:9093\nKAFKA_SASL_ENABLED_MECHANISMS=PLAIN\nKAFKA_OPTS=-Xlog:gc -Djava.security.auth.login.config="
	b, _, warnings, err := inImage(t, sasl+"/etc/kafka/secrets/broker_jaas.conf")
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "-Xlog:gc has no effect") {
		t.Fatalf("%v, got warnings %q", err, warnings)
	}
	if login, err := b.Login("SASL_PLAINTEXT"); err != nil || login.Passwords["alice"] != "alice-secret" || login.Own["PLAIN"].User != "admin" {
		t.Errorf("%+v, %v", login, err)
	}
	for environ, want := range map[string]string{
		sasl + "/nowhere":                          "KAFKA_OPTS: read /nowhere: no such file",
		sasl + "/etc/kafka/secrets/client.conf":    "KAFKA_OPTS: /etc/kafka/secrets/client.conf has no KafkaServer section",
		sasl + "/etc/kafka/secrets/creds":          "KAFKA_OPTS: cannot parse /etc/kafka/secrets/creds: expected sections such as KafkaServer {",
		"KAFKA_SSL_KEYSTORE_CREDENTIALS=x":         "KAFKA_SSL_KEYSTORE_CREDENTIALS: read /etc/kafka/secrets/x: no such file",
		"KAFKA_SSL_KEYSTORE_FILENAME=k.jks":        "KAFKA_SSL_KEYSTORE_FILENAME: ssl.keystore.location is set, but no listener uses it",
		"KAFKA_SECURITY_PROTOCOL=SSL":              "KAFKA_SECURITY_PROTOCOL: unknown property",
		"KAFKA_CLIENT_USERS=user":                  "KAFKA_CLIENT_USERS: this variable is specific to the Bitnami image: set KAFKA_SASL_JAAS_CONFIG=",
		"KAFKA_CFG_CONTROLLER_QUORUM_VOTER=1@a:93": "KAFKA_CFG_CONTROLLER_QUORUM_VOTER: unknown property",
	} {
		if _, _, _, err := inImage(t, environ); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", environ, err, want)
		}
	}
}

// A warning about an ignored option names only the option, because its value may be a password.
func TestNoPasswordsInWarnings(t *testing.T) {
	for environ, want := range map[string]string{
		"KAFKA_OPTS=-Djavax.net.ssl.keyStorePassword=secret":                                   "KAFKA_OPTS: -Djavax.net.ssl.keyStorePassword has no effect: it configures Java",
		`KAFKA_OPTS="secret"`:                                                                  "KAFKA_OPTS: an argument that is not an option has no effect: it configures Java",
		"STORAGE_FORMAT_ARGS=--add-scram SCRAM-SHA-256=[name=a,password=-secret]":              "STORAGE_FORMAT_ARGS: --add-scram has no effect: Moldau does not format storage",
		"STORAGE_FORMAT_ARGS=--add-scram=SCRAM-SHA-256=[name=a,iterations=1,password=-secret]": "STORAGE_FORMAT_ARGS: --add-scram has no effect: Moldau does not format storage",
	} {
		if _, _, warnings, err := inImage(t, environ); err != nil || len(warnings) != 1 || warnings[0] != want {
			t.Errorf("%s: got warnings %q, %v", environ, warnings, err)
		}
	}
}

// A misspelled MOLDAU_ variable gets a suggestion. Command-line variables are not reported.
func TestMisspelledVariables(t *testing.T) {
	_, report, _, err := inImage(t, "MOLDAU_HTTP_LISTN=:1\nMOLDAU_BROKERS=a:1\nMOLDAU_PORT=tcp://10.0.0.1:9092\nMOLDAU_SERVICE_HOST=10.0.0.1")
	const want = `MOLDAU_HTTP_LISTN: property "moldau.http.listn" is unknown and has no effect: did you mean "moldau.http.listen"?`
	if err != nil || len(report.Unknown) != 1 || !slices.Contains(report.Warnings, want) {
		t.Errorf("%v, got warnings %q", err, report.Warnings)
	}
	if got := IgnoredVariables([]string{"MOLDAU_HTTP_LISTEN=:1", "MOLDAU_USER=a", "KAFKA_NODE_ID=1"}); len(got) != 1 || !strings.HasPrefix(got[0], "MOLDAU_HTTP_LISTEN has no effect") {
		t.Errorf("without --env: %q", got)
	}
}

func TestNamesOfVariables(t *testing.T) {
	for variable, want := range map[string]string{
		"LOG_DIRS": "log.dirs", "LISTENER_NAME_A__B_MAX_CONNECTIONS": "listener.name.a_b.max.connections", "A___B": "a-b",
	} {
		if got := propertyName(variable); got != want {
			t.Errorf("%s is %s, want %s", variable, got, want)
		}
	}
}
