package containers

import (
	"os"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// testCompose runs the containers of the manual's Compose file, with their variables, commands and
// health checks. It adds the variables that Kubernetes would set for services with the usual names.
func testCompose(n *network) {
	page, err := os.ReadFile("../../docs/how-to/run-in-a-container.md")
	must(n.T, err)
	all := map[string]*container{}
	for _, service := range regexp.MustCompile(`(?m)^  ([a-z-]+):\n((?:    .*\n)+)`).FindAllStringSubmatch(string(page), -1) {
		var env []string
		for _, name := range []string{"KAFKA", "SCHEMA_REGISTRY", "CONNECT", "CONNECT_SSL", "KSQL", "KAFKA_REST"} {
			env = append(env, name+"_PORT=tcp://"+address+":80", name+"_SERVICE_PORT_HTTPS=443", name+"_PORT_80_TCP_PROTO=tcp")
		}
		fields := map[string]string{}
		for line := range strings.Lines(service[2]) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
			fields[name] = value
			if name == strings.ToUpper(name) {
				env = append(env, name+"="+value)
			}
		}
		if command := fields["command"]; command != "" {
			n.run(service[1], env, "sh", "-c", command).await("Created topic orders")
			continue
		}
		if service[1] == "connect" {
			env = append(env, "CONNECT_MOLDAU_CONNECTOR_PATHS=/tmp")
		}
		all[service[1]] = n.run(service[1], env)
		all[service[1]].check(fields["test"])
	}
	if len(all) != 5 {
		n.Fatalf("the manual has %d servers, want 5", len(all))
	}
	all["connect"].await("ready connect=http://connect:8083\nKafka Connect started")
	c := all["broker"]
	c.check(`curl -sf ksqldb:8088/ksql -H 'Content-Type: application/json' -d @- <<END
{"ksql": "CREATE STREAM IF NOT EXISTS orders (item STRING) WITH (kafka_topic='orders', value_format='AVRO'); INSERT INTO orders VALUES ('tea');"}
END`)
	c.check(`curl -sf schema-registry:8081/subjects | grep orders-value`)
	c.check(`curl -sf -X PUT connect:8083/connectors/file/config -H 'Content-Type: application/json' \
		-d '{"connector.class": "FileStreamSink", "topics": "orders", "file": "/tmp/orders"}'`)
	all["connect"].check("grep tea /tmp/orders")
	c.check(`cub kr-ready rest-proxy 8082 1 && curl -sf rest-proxy:8082/topics | grep compose-configs`)
}

// testServiceOfNode checks that a node's service enforces its variables, and stays on loopback.
func testServiceOfNode(n *network) {
	c := n.run("broker", []string{
		"MOLDAU_SERVICES=registry", "SCHEMA_REGISTRY_AUTHENTICATION_METHOD=BASIC", "SCHEMA_REGISTRY_MOLDAU_HTTP_PASSWORD_FILE=/tmp/users",
		"KAFKA_REST_SSL_KEYSTORE_PASSWORD=unused",
	}, "sh", "-c", "echo 'alice: secret,admin' >/tmp/users && exec /etc/kafka/docker/run")
	c.await("ready registry=http://127.0.0.1:8081")
	c.check(`curl -sf -u alice:secret localhost:8081/subjects && [ $(curl -s -o /dev/null -w %{http_code} localhost:8081/subjects) = 401 ]`)
}

// testZooKeeperFile starts a broker with the variables that its rejection prints.
func testZooKeeperFile(n *network) {
	published := n.publish("9092")
	kept := []string{
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://broker:29092,HOST://" + published, "KAFKA_LISTENERS=PLAINTEXT://:29092,HOST://:9092",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT", "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0",
	}
	const message = "remove the ZooKeeper container and KAFKA_BROKER_ID, KAFKA_ZOOKEEPER_CONNECT, and set KAFKA_NODE_ID=2 "
	n.run("broker", append(kept, "KAFKA_BROKER_ID=2", "KAFKA_ZOOKEEPER_CONNECT=localhost:2181"), scripts+"run").fails(message)
	old := n.run("broker", append(kept, "KAFKA_BROKER_ID=2", "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181"))
	old.fails(message)
	n.run("broker", append(kept, regexp.MustCompile(`KAFKA_\w+=\S+`).FindAllString(old.log(), -1)...)).await("ready node=2")
	roundTrip(n, kgo.SeedBrokers(published))
}
