package clients

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// awaitInSync waits until all replicas of topics are in sync.
func awaitInSync(t *testing.T, n *node.Node, topics ...string) {
	t.Helper()
	c := franz(t, n)
	ctx, cancel := context.WithTimeout(context.Background(), clientTimeout)
	defer cancel()
	wait.For(t, clientTimeout, func() error {
		missing, err := node.Whole(ctx, c, topics...)
		return wait.Expect(err == nil && missing == "", "not all replicas are in sync: %s %v", missing, err)
	})
}

// Kafka's tools work on topics with three replicas, while a node is down and after it has
// restarted.
func TestJavaToolsOnThreeNodes(t *testing.T) {
	jars := kafkajvm.Tools(t)
	c, n := three(t)
	run := func(class string, args ...string) string {
		t.Helper()
		return jars.Run(t, "", class, append([]string{"--bootstrap-server", c.Seeds()}, args...)...)
	}
	contains := func(out string, parts ...string) {
		t.Helper()
		for _, p := range parts {
			if !strings.Contains(out, p) {
				t.Errorf("%q is missing in:\n%s", p, out)
			}
		}
	}
	run(topicCommand, "--create", "--topic", "r", "--replica-assignment", "2:3:1,3:1:2,1:2:3")
	contains(run(topicCommand, "--describe", "--topic", "r"), "PartitionCount: 3", "ReplicationFactor: 3", "Leader: 2", "Leader: 3", "Leader: 1")
	jars.Run(t, "a\nb\nc\n", consoleProducer, "--bootstrap-server", n.Kafka, "--topic", "r", "--command-property", "acks=all")

	c.Kill(3)
	contains(jars.Run(t, "", consoleConsumer, "--bootstrap-server", n.Kafka, "--topic", "r", "--group", "g", "--from-beginning", "--max-messages", "3", "--timeout-ms", "60000"), "a\n", "b\n", "c\n")
	contains(run(topicCommand, "--describe", "--under-replicated-partitions"), "Partition: 0", "Partition: 1", "Partition: 2")
	if out := run(topicCommand, "--describe", "--unavailable-partitions"); strings.Contains(out, "Topic: r") {
		t.Errorf("a partition has no leader: %s", out)
	}
	contains(run("org.apache.kafka.tools.BrokerApiVersionsCommand"), "(id: 1 ", "(id: 2 ")
	if err := c.Restart(3); err != nil {
		t.Fatal(err)
	}
	awaitInSync(t, n, "r")
	if out := run(topicCommand, "--describe", "--under-replicated-partitions"); strings.Contains(out, "Topic: r") {
		t.Errorf("all replicas are in sync, but the tool prints: %s", out)
	}
	run(leaderElection, "--election-type", "preferred", "--all-topic-partitions")
	contains(run(topicCommand, "--describe", "--topic", "r"), "Leader: 2", "Leader: 3", "Leader: 1")
	contains(run(groupCommand, "--describe", "--group", "g"), "r", "LAG")
	for id := int32(1); id <= node.Nodes; id++ {
		contains(run("org.apache.kafka.tools.LogDirsCommand", "--describe", "--broker-list", fmt.Sprint(id)), fmt.Sprintf(`"broker":%d`, id), `"partition":"r-1"`)
	}
}

// Kafka's tools run an unclean election after the only complete replica is lost. They then
// unregister the lost broker, which rejoins as a new broker.
func TestJavaToolsAfterLosses(t *testing.T) {
	jars := kafkajvm.Tools(t)
	c, n := three(t)
	run := func(class string, args ...string) string {
		t.Helper()
		return jars.Run(t, "", class, append(args, "--bootstrap-server", c.Seeds())...)
	}
	produce := func(lines string) {
		t.Helper()
		jars.Run(t, lines, consoleProducer, "--bootstrap-server", c.Seeds(), "--topic", "u", "--command-property", "acks=all")
	}
	for _, topic := range []string{"u", "v"} {
		run(topicCommand, "--create", "--topic", topic, "--replica-assignment", "2:3", "--config", "min.insync.replicas=1")
	}
	produce("a\n")
	awaitInSync(t, n, "u")
	c.Kill(3)
	produce("b\n")
	c.Kill(2)
	if err := c.Restart(3); err != nil {
		t.Fatal(err)
	}
	// The controller must first detect that the leader is down.
	for end := time.Now().Add(clientTimeout); ; {
		out := run(topicCommand, "--describe", "--unavailable-partitions")
		if strings.Contains(out, "Topic: u") {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("an out-of-sync replica became leader without an unclean election: %s", out)
		}
	}
	election := []string{"--topic", "u", "--partition", "0", "--election-type"}
	if out, err := jars.Try("", leaderElection, append(election, "preferred", "--bootstrap-server", c.Seeds())...); err == nil {
		t.Errorf("a preferred replica that is down was elected: %s", out)
	}
	if out := run(leaderElection, append(election, "unclean")...); !strings.Contains(out, "Successfully completed leader election (UNCLEAN) for partitions u-0") {
		t.Errorf("unclean election: %s", out)
	}
	if out := mustMoldau(t, n, "topic", "elect", "--unclean", "--force", "v"); !strings.Contains(out, "elected a leader for v-0") {
		t.Errorf("unclean election: %s", out)
	}
	for _, topic := range []string{"u", "v"} {
		if out := run(topicCommand, "--describe", "--topic", topic); !strings.Contains(out, "Leader: 3") {
			t.Errorf("after the election: %s", out)
		}
	}
	if out := run(clusterTool, "unregister", "--id", "2"); !strings.Contains(out, "Broker 2 is no longer registered.") {
		t.Errorf("unregister: %s", out)
	}
	if out := mustMoldau(t, n, "cluster", "status"); !strings.Contains(out, "2 of 2 brokers in service") {
		t.Errorf("after a broker was unregistered: %s", out)
	}
	if err := c.Restart(2); err != nil {
		t.Fatal(err)
	}
	produce("c\n")
	awaitInSync(t, n, "u")
	if out := run(consoleConsumer, "--topic", "u", "--from-beginning", "--max-messages", "2", "--timeout-ms", "60000"); !strings.HasPrefix(out, "a\nc\n") {
		t.Errorf("read %q", out)
	}
}
