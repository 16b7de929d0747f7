// Package differential compares a node's responses with Apache Kafka's for every supported request.
// The requests come from the golden tests of package broker. docs/reference/protocol.md lists the
// intentional differences.
package differential

import (
	"flag"
	"fmt"
	"os/exec"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework"
)

// noRetentionCheck postpones Kafka's first retention check, which would otherwise run 30 seconds
// after startup. The requests use fixed, old timestamps, so the check would delete their records.
const noRetentionCheck = "log.initial.task.delay.ms=86400000"

// storeTopologies makes Kafka store the topology descriptions of streams groups, as Moldau always does.
const storeTopologies = "group.streams.topology.description.plugin.class=org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"

var requests = flag.String("requests", "", "requests to compare in TestResponsesMatchKafka, as a -run pattern such as broker/EndTxn (default: all)")

func TestResponsesMatchKafka(t *testing.T) {
	kafka := framework.StartKafka(t, framework.Config{Properties: []string{noRetentionCheck, storeTopologies}})
	name := "^TestResponsesMatchKafka$"
	if *requests != "" {
		name += "/" + *requests
	}
	compare(t, name, "-kafka", kafka.Address(), "-kafka-controller", kafka.Controller())
}

var pairs = flag.Int("pairs", 2000, "number of pairs of ACLs and requests in TestAuthorizationMatchesKafka")

var rewrite = flag.Bool("rewrite", false, "record Kafka's responses in TestAuthorizationMatchesKafka")

// Both brokers deny the same requests, for pairs of ACLs and requests generated from the same seed.
func TestAuthorizationMatchesKafka(t *testing.T) {
	client := framework.StartKafka(t, framework.Config{SASL: true, Properties: []string{
		noRetentionCheck,
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN",
		`listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ` +
			`username="admin" password="admin-secret" user_admin="admin-secret" user_alice="alice-secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
	}}).Address()
	compare(t, "^TestAuthorizationMatchesKafka$", "-kafka-authz", client, "-kafka-authz-pairs", fmt.Sprint(*pairs),
		fmt.Sprintf("-rewrite=%t", *rewrite))
}

// compare runs a test of package broker against Apache Kafka.
func compare(t *testing.T, name string, flags ...string) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", append([]string{"test", "./broker", "-count=1", "-run", name}, flags...)...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
