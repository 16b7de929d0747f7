package security

import (
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/security/kerberos/kdctest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// Kafka's tools authenticate with Kerberos through a JAAS line, and through the files that KAFKA_OPTS
// names.
func TestKafkaToolsWithKerberos(t *testing.T) {
	t.Parallel()
	k, port := kdctest.Start(t, "EXAMPLE.COM"), strconv.Itoa(ports.Number(t))
	node.Start(t, kerberosNode(k, port, k.Add("kafka/localhost")))
	const common = "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n"
	login, topics := k.JAAS("alice", k.Add("alice")), "moldau kafka-topics --bootstrap-server localhost:"+port
	sh := newTerminal(t, k.Env()...)
	sh.run(topics + " --create --topic private --command-config " + sh.write("line.properties", common+"sasl.jaas.config="+login))
	opts := "-Djava.security.krb5.conf=" + k.Config + " -Djava.security.auth.login.config=" + sh.write("jaas.conf", "KafkaClient {\n"+login+"\n};")
	got := sh.run("KRB5_CONFIG=absent KAFKA_OPTS='" + opts + "' " + topics + " --list --command-config " + sh.write("file.properties", common))
	if strings.TrimSpace(got) != "private" {
		t.Errorf("got %q", got)
	}
}
