package containers

import (
	"fmt"
	"os"
	"strings"

	"github.com/moldau/moldau/internal/testkit/exposure"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// expectPorts checks all listening ports of the network, and what a caller without credentials gets there from
// another container. A response that names the topic orders has the mark (names).
func (n *network) expectPorts(want ...string) {
	n.Helper()
	tables := fmt.Sprintf("/proc/%d/net/tcp", n.pid)
	prober := exposure.Prober{Names: []string{"orders"}}
	wait.Equal(n.T, timeout, strings.Join(want, "\n"), func() string { // names reach the metrics with a delay
		ipv4, err := os.ReadFile(tables)
		must(n.T, err)
		ipv6, _ := os.ReadFile(tables + "6") // missing on a host without IPv6
		var lines []string
		for _, socket := range exposure.ParseTable(string(ipv4) + string(ipv6)) {
			port := fmt.Sprint(socket.Address.Port())
			lines = append(lines, port+" "+prober.Describe(n.Context(), n.publish(port)))
		}
		return strings.Join(lines, "\n")
	})
}

// testDefaultPorts runs the image without variables. Like Kafka's image, it is then open to its network.
func testDefaultPorts(n *network) {
	n.run("broker", nil).check("moldau topic create orders")
	n.expectPorts(
		"9092 kafka: metadata(names) quorum",
		"9093 kafka: quorum",
		"9644 http: /healthz /readyz /metrics(names) /debug/pprof/ /debug/slow",
	)
}

// testSecuredPorts runs a node with passwords and ACLs, and a REST Proxy that has the password of a super user.
func testSecuredPorts(n *network) {
	const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="secret";`
	n.run("broker", []string{
		"KAFKA_NODE_ID=1", "KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker:9093",
		"KAFKA_LISTENERS=CLIENTS://:9092,CONTROLLER://:9093", "KAFKA_ADVERTISED_LISTENERS=CLIENTS://broker:9092",
		"KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_INTER_BROKER_LISTENER_NAME=CLIENTS",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512", "KAFKA_SASL_JAAS_CONFIG=" + fmt.Sprintf(login, "node"),
		"KAFKA_AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"KAFKA_SUPER_USERS=User:node;User:admin", "MOLDAU_FIRST_USER=admin", "MOLDAU_FIRST_USER_PASSWORD=secret",
	}).check("echo secret >/tmp/password && moldau topic create orders --user admin --password-file /tmp/password")
	proxy := []string{
		"KAFKA_REST_BOOTSTRAP_SERVERS=broker:9092", "KAFKA_REST_CLIENT_SECURITY_PROTOCOL=SASL_PLAINTEXT",
		"KAFKA_REST_CLIENT_SASL_MECHANISM=SCRAM-SHA-512",
		"KAFKA_REST_CLIENT_SASL_JAAS_CONFIG=" + fmt.Sprintf(login, "admin"),
	}
	n.run("rest-proxy", proxy).fails("set authentication.method")
	n.run("rest-proxy", append(proxy, "KAFKA_REST_AUTHENTICATION_METHOD=BASIC")).
		check("curl -sf -u admin:secret localhost:8082/topics | grep orders")
	n.expectPorts(
		"8082 http: /healthz /readyz /metrics",
		"9092 kafka: nothing",
		"9093 kafka: nothing",
		"9644 http: /healthz /readyz /metrics",
	)
}
