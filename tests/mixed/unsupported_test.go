package mixed

import (
	"context"
	"errors"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// failsToJoin expects a new broker to exit with a message.
func (c *cluster) failsToJoin(id int32, want string, properties ...string) {
	c.T.Helper()
	flags := node.SetFlags(append(properties, "moldau.mixed.cluster.enable=true")...)
	c.Fails(id, want, append([]string{"start", "--http", ""}, flags...)...)
}

// TestUnsupportedClusters joins a cluster whose features are too old, and then upgrades them.
func TestUnsupportedClusters(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.Server(t), Roles: []string{combined, broker}, Properties: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	}})
	c.Format(c.Node(1), "--release-version", "4.0")
	c.StartKafka(1)
	c.awaitBrokers(1)
	c.failsToJoin(2, "eligible.leader.replicas.version is 0: run 'kafka-features.sh upgrade")
	c.failsToJoin(2, "which is older than Kafka 4.3")
	check(t, c.updateFeature("metadata.version", 30))
	check(t, c.updateFeature("eligible.leader.replicas.version", 1))
	c.failsToJoin(2, "this broker would not enforce them", "authorizer.class.name=", "super.users=")
	c.failsToJoin(2, "node 1 is a controller", "node.id=1", "log.dirs=other", "controller.quorum.voters=",
		"controller.quorum.bootstrap.servers="+c.Node(1).Controller)
	c.failsToJoin(2, "not an Apache Kafka controller", "log.dirs=another",
		"controller.quorum.voters=1@"+c.Node(1).Address,
		"initial.broker.registration.timeout.ms=1000")
	c.awaitBrokers(1)

	c.Join(2)
	c.awaitBrokers(1, 2)
	if err := c.updateFeature("transaction.version", 1); !errors.Is(err, kerr.InvalidUpdateVersion) {
		t.Errorf("a downgrade that the broker does not support: %v", err)
	}
	for _, config := range [][2]string{{"moldau.demotion.enable", "false"}, {"log.retention.ms", "soon"}} {
		if err := c.setDefaultThrough(2, config[0], config[1]); err == nil {
			t.Errorf("the broker has forwarded %s", config)
		}
	}
	check(t, c.setDefaultThrough(2, "log.retention.ms", "1000000"))
	c.cli("Kafka's controllers still manage it", "cluster", "finalize")
	c.cli("Moldau runs on 1 of 2 brokers", "doctor")
	c.cli("Next, stop broker 1", "doctor")
	c.cli("Healthy.", "doctor")

	c.Stop(syscall.SIGTERM, c.Node(2))
	c.Write("data-2/meta.properties",
		[]byte("version=1\nnode.id=2\ncluster.id=AAAAAAAAAAAAAAAAAAAAAg\ndirectory.id=bW9sZGF1LW1peGVkLTAwMg\n"))
	c.failsToJoin(2, "belongs to another cluster")
}

// TestKafka39 expects the cause in the log of a broker that is pointed at an old cluster.
func TestKafka39(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.Server39(t), Roles: []string{combined, broker}})
	c.StartKafka(1)
	c.awaitBrokers(1)
	c.failsToJoin(2, "older than Kafka 4.3")
}

// updateFeature raises or lowers a feature level through broker 1.
func (c *cluster) updateFeature(name string, level int16) error {
	client := c.newClient()
	defer client.Close()
	const upgrade, safeDowngrade = 1, 2
	update := kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: name, MaxVersionLevel: level, UpgradeType: upgrade}
	if name == "transaction.version" {
		update.UpgradeType = safeDowngrade
	}
	req := &kmsg.UpdateFeaturesRequest{TimeoutMillis: 30_000,
		FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{update}}
	return kerr.ErrorForCode(must(req.RequestWith(c.context(), client.Broker(1))).ErrorCode)
}

// setDefaultThrough sets a cluster-wide broker property through one broker.
func (c *cluster) setDefaultThrough(id int, name, value string) error {
	client := c.newClient()
	defer client.Close()
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}
	return kerr.ErrorForCode(must(req.RequestWith(c.context(), client.Broker(id))).Resources[0].ErrorCode)
}

// cli waits until a client command that starts from the last running broker prints a text.
func (c *cluster) cli(want string, args ...string) {
	c.T.Helper()
	var address string
	for _, m := range c.Members {
		if m.Address != "" && m.Process != nil {
			address = m.Address
		}
	}
	c.administer(want, func(ctx context.Context, _ *kadm.Client) error {
		cmd := exec.CommandContext(ctx, node.Binary(c.T),
			append(args, "--bootstrap-server", address)...)
		cmd.Env = []string{"HOME=" + c.T.TempDir()}
		out, _ := cmd.CombinedOutput() // the exit code depends on the findings
		return wait.Expect(strings.Contains(strings.Join(strings.Fields(string(out)), " "), want), "%v prints:\n%s",
			args, out)
	})
}
