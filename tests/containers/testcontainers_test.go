package containers

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// module is the start sequence of a Testcontainers module. The container waits for a script, which the
// module copies into it when it knows the published port.
type module struct {
	name    string
	env     string // separated by white space
	port    string
	starter string // the command that runs the script; the script's path is its last word
	script  string // PUBLISHED is replaced with the published address
	line    string // the regular expression for which the module waits
	ports   string // or the ports for which it waits
}

const (
	clusterID = "4L6g3nShT-eMCtK--X86sw"
	commonEnv = `KAFKA_INTER_BROKER_LISTENER_NAME=BROKER KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1
		KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807 KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0 `
	zookeeperEnv = commonEnv + `KAFKA_BROKER_ID=1 KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092
		KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT `
	controllerEnv = commonEnv + `KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER
		KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
		CLUSTER_ID=` + clusterID + " "
	kraftListeners = "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094"
	kraftEnv       = controllerEnv + "KAFKA_BROKER_ID=1 KAFKA_LISTENERS=" + kraftListeners + " "

	scripts   = "/etc/confluent/docker/"
	advertise = "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://PUBLISHED,BROKER://"
)

// format returns the command that appends kafka-storage to the script configure.
func format(arguments string) string {
	return "echo 'kafka-storage format --ignore-formatted -c /etc/kafka/kafka.properties -t " + arguments + "' >> " + scripts + "configure\n"
}

func modules() []module {
	const (
		transactions = "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1 "
		javaEnv      = controllerEnv + transactions + "KAFKA_LISTENERS=CONTROLLER://0.0.0.0:9094,BROKER://0.0.0.0:9093,PLAINTEXT://0.0.0.0:9092"
		nodeEnv      = "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1 KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE=false KAFKA_ADVERTISED_LISTENERS=BROKER://localhost:9092 "
		connect      = "KAFKA_ZOOKEEPER_CONNECT=localhost:2181"

		starter   = "/testcontainers_start.sh"
		prepare   = advertise + "broker:9092\necho '' > " + scripts + "ensure\n"
		edit      = "sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' " + scripts + "configure\n"
		source    = ". " + scripts + "bash-config\n"
		steps     = scripts + "configure\n" + scripts + "launch"
		run       = scripts + "run"
		python    = advertise + "$(hostname -i | cut -d' ' -f1):9092\n" + source + steps
		zookeeper = `echo 'clientPort=2181' > zookeeper.properties
			echo 'dataDir=/var/lib/zookeeper/data' >> zookeeper.properties
			echo 'dataLogDir=/var/lib/zookeeper/log' >> zookeeper.properties
			zookeeper-server-start zookeeper.properties &
		`

		running = "Transitioning from RECOVERY to RUNNING"
		started = `\[KafkaServer id=\d+\] started`
	)
	return []module{
		{"java-apache", javaEnv, "9092", "/tmp" + starter, advertise + "broker:9093\n/etc/kafka/docker/run", running, ""},
		{"java-confluent", javaEnv, "9092", "/tmp" + starter, advertise + "broker:9093\n" + run, running, ""},
		{"java-deprecated", zookeeperEnv + transactions + connect, "9093", "/tmp" + starter,
			prepare + strings.ReplaceAll(zookeeper, "zookeeper.properties", "/tmp/zookeeper.properties") + run, started, ""},
		{"java-deprecated-older", zookeeperEnv + transactions + connect, "9093", starter, prepare + zookeeper + run, started, ""},
		{"java-deprecated-kraft", kraftEnv + transactions, "9093", starter, prepare + edit + format(clusterID) + run, running, ""},
		{"go", kraftEnv + transactions + "KAFKA_REST_BOOTSTRAP_SERVERS=" + kraftListeners, "9093", "bash /usr/sbin" + starter,
			source + prepare + edit + format(`"$(kafka-storage random-uuid)"`) + steps, running, ""},
		{"python", zookeeperEnv, "9093", "sh /tc-start.sh", zookeeper + "export " + connect + "\n" + python, started, ""},
		{"python-kraft", kraftEnv, "9093", "sh /tc-start.sh", edit + format(clusterID) + python, "Kafka Server started", ""},
		{"node", zookeeperEnv + nodeEnv + connect, "9093", starter, prepare + zookeeper + run, "", "9093 2181"},
		{"node-kraft", kraftEnv + nodeEnv, "9093", starter, advertise + "broker:9092\n" + run, "", "9093"},
	}
}

func (m module) path() string { return m.starter[strings.IndexByte(m.starter, '/'):] }

func (m module) create(n *network, env ...string) *container {
	return n.run("broker", append(strings.Fields(m.env), env...), "sh", "-c", "while [ ! -f "+m.path()+" ]; do sleep 0.1; done; "+m.starter)
}

// start copies the script, waits as the module does, and returns the bootstrap server.
func (m module) start(n *network, c *container) string {
	published := n.publish(m.port)
	c.copy(m.path(), "#!/bin/bash\n"+strings.ReplaceAll(m.script, "PUBLISHED", published), "755")
	c.await(m.line)
	for port := range strings.FieldsSeq(m.ports) {
		c.check("nc -vz -w 1 localhost " + port)
	}
	return published
}

func (m module) test(n *network) {
	roundTrip(n, kgo.SeedBrokers(m.start(n, m.create(n))))
}

// testSecureListener runs withSaslSslListener of the module for Node.js. One of its variables has a name
// that shells consider invalid, and its user comes from kafka-storage.
func testSecureListener(n *network) {
	m := module{
		env: kraftEnv + "KAFKA_LISTENERS=SECURE://0.0.0.0:9096," + kraftListeners + `
			KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SECURE:SASL_SSL,CONTROLLER:PLAINTEXT
			KAFKA_SSL_PROTOCOL=TLSv1.2 KAFKA_SSL_KEYSTORE_LOCATION=/etc/kafka/secrets/server.pfx KAFKA_SSL_KEYSTORE_PASSWORD=store-secret
			KAFKA_SSL_KEYSTORE_TYPE=PKCS12 KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512`,
		port: "9096", starter: "/testcontainers_start.sh", ports: "9093 9096",
		script: "export KAFKA_ADVERTISED_LISTENERS=BROKER://broker:9092,PLAINTEXT://broker:9093,SECURE://PUBLISHED\n" +
			format(clusterID+` --add-scram "SCRAM-SHA-512=[name=alice,password=alice-secret]"`) + scripts + "run",
	}
	c := m.create(n, "KAFKA_LISTENER_NAME_SECURE_SCRAM-SHA-512_SASL_JAAS_CONFIG=org.apache.kafka.common.security.scram.ScramLoginModule required;")
	secrets := filepath.Join(c.root, "etc/kafka/secrets")
	shell(n.T, `cd "$1"
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=broker -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem
		openssl pkcs12 -export -inkey key.pem -in cert.pem -passout pass:store-secret -out server.pfx
		chmod 644 server.pfx`, secrets)
	certificate, err := os.ReadFile(filepath.Join(secrets, "cert.pem"))
	must(n.T, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	roundTrip(n, kgo.SeedBrokers(m.start(n, c)), kgo.DialTLSConfig(&tls.Config{RootCAs: roots}), kgo.SASL(scram.Auth{User: "alice", Pass: "alice-secret"}.AsSha512Mechanism()))
}

// roundTrip produces a record from outside the network, and consumes it in a group.
func roundTrip(n *network, options ...kgo.Opt) {
	n.Helper()
	ctx, cancel := context.WithTimeout(n.Context(), timeout)
	defer cancel()
	producer, err := kgo.NewClient(append(options, kgo.AllowAutoTopicCreation())...)
	must(n.T, err)
	defer producer.Close()
	must(n.T, producer.ProduceSync(ctx, &kgo.Record{Topic: "greetings", Value: []byte("hello")}).FirstErr())
	consumer, err := kgo.NewClient(append(options, kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("greetings"))...)
	must(n.T, err)
	defer consumer.Close()
	fetches := consumer.PollFetches(ctx)
	must(n.T, fetches.Err())
	if records := fetches.Records(); len(records) != 1 || string(records[0].Value) != "hello" {
		n.Errorf("consumed %v", records)
	}
}
