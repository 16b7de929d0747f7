package zones

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/coverage"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// featureTimeout ends a wait that would hang.
	featureTimeout = 2 * time.Minute
	// metadataPause lets a client find a new topic or leader quickly.
	metadataPause = 100 * time.Millisecond
	adminPassword = "a long password"
	adminJAAS     = `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="` + adminPassword + `";`
)

// racks is a cluster with one node in each of three racks, as one test uses it.
type racks struct {
	*node.Cluster
	t *testing.T
	// dir holds the certificates, the master key and the log directories.
	dir string
	// env and options give commands and clients their credentials.
	env     []string
	options []kgo.Opt
	// security holds the same as client properties, and flags configures the nodes for it.
	security, flags []string
}

// newRacks returns the set-up of an open cluster. It starts no node.
func newRacks(t *testing.T) *racks {
	dir := t.TempDir()
	return &racks{t: t, dir: dir, env: []string{"HOME=" + dir}, flags: node.SetFlags(
		"default.replication.factor=3", "broker.session.timeout.ms=6000", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0", "group.streams.initial.rebalance.delay.ms=0",
		"log.cleaner.backoff.ms=200", "log.retention.check.interval.ms=200", "log.segment.delete.delay.ms=0",
	)}
}

// secure adds TLS, SASL, an authorizer and encryption at rest to the set-up.
func (c *racks) secure() {
	certs := filepath.Join(c.dir, "certs")
	ca, key := filepath.Join(certs, "ca.pem"), filepath.Join(c.dir, "master.key")
	c.moldau("cert init")
	c.moldau("cert issue node --host 127.0.0.1")
	c.must(os.WriteFile(key, []byte(strings.Repeat("5a", 32)), 0o600))
	c.flags = append(c.flags, node.SetFlags(
		"listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL", "inter.broker.listener.name=PLAINTEXT",
		"ssl.keystore.location="+filepath.Join(certs, "node.pem"), "ssl.truststore.location="+ca,
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.jaas.config="+adminJAAS, "moldau.first.user=admin", "moldau.first.user.password="+adminPassword,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
		"moldau.http.metrics.public=true",
		"moldau.encryption.key=file://"+key,
	)...)
	trusted, err := os.ReadFile(ca)
	c.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(trusted)
	c.options = []kgo.Opt{kgo.DialTLSConfig(&tls.Config{RootCAs: roots}), kgo.SASL(scram.Auth{User: "admin", Pass: adminPassword}.AsSha512Mechanism())}
	c.env = append(c.env, "MOLDAU_TLS_CA="+ca, "MOLDAU_USER=admin", "MOLDAU_PASSWORD="+adminPassword)
	c.security = []string{"security.protocol=SASL_SSL", "ssl.truststore.location=" + ca, "sasl.mechanism=SCRAM-SHA-512", "sasl.jaas.config=" + adminJAAS}
}

// start starts nodes with two log directories each.
func (c *racks) start(store string, flags ...string) {
	c.t.Helper()
	c.Cluster = node.NewRacked(c.t, slices.Concat(c.flags, node.SetFlags("moldau.store.url="+store), flags)...)
	for id := int32(1); id <= node.Nodes; id++ {
		c.Set(id, node.SetFlags("log.dirs="+strings.Join(c.logDirs(id), ","))...)
	}
	c.must(c.Restart(1, 2, 3))
	c.awaitOutput("cluster status", "3 of 3 brokers")
}

func (c *racks) logDirs(id int32) []string {
	return []string{filepath.Join(c.dir, fmt.Sprint(id, "a")), filepath.Join(c.dir, fmt.Sprint(id, "b"))}
}

// in returns the cluster for a subtest.
func (c *racks) in(t *testing.T) *racks {
	sub := *c
	sub.t = t
	return &sub
}

func (c *racks) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *racks) context() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), featureTimeout)
	c.t.Cleanup(cancel)
	return ctx
}

// command returns a command line for the binary. Its words are separated by spaces.
func (c *racks) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(c.context(), node.Binary(c.t), strings.Fields(line)...)
	cmd.Dir = c.dir
	cmd.Env = append(coverage.Env(), c.env...)
	if c.Cluster != nil {
		cmd.Env = append(cmd.Env, "MOLDAU_BROKERS="+c.Seeds())
	}
	return cmd
}

// moldau runs a command that must succeed and print the texts.
func (c *racks) moldau(line string, texts ...string) string {
	c.t.Helper()
	out, err := c.command(line).CombinedOutput()
	if err != nil || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(out), text) }) {
		c.t.Fatalf("moldau %s: %v, want %q in:\n%s", line, err, texts, out)
	}
	return string(out)
}

// awaitOutput repeats a command until it prints a text.
func (c *racks) awaitOutput(line, text string) {
	c.t.Helper()
	c.await(func() error {
		out, err := c.command(line).CombinedOutput()
		return wait.Expect(strings.Contains(string(out), text), "moldau %s: %v, want %q in:\n%s", line, err, text, out)
	})
}

// await repeats a check, and leaves the CPU to the nodes in between.
func (c *racks) await(check func() error) {
	c.t.Helper()
	c.must(wait.Every(featureTimeout, 200*time.Millisecond, check))
}

// client returns a client that writes uncompressed records to partition 0.
func (c *racks) client(options ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	client, err := kgo.NewClient(slices.Concat(c.options, []kgo.Opt{
		kgo.SeedBrokers(c.Kafka()...), kgo.MetadataMinAge(metadataPause), kgo.FetchMaxWait(200 * time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
	}, options)...)
	c.must(err)
	c.t.Cleanup(client.Close)
	return client
}

func (c *racks) metrics() node.Metrics {
	c.t.Helper()
	var addresses []string
	for _, id := range c.Up() {
		addresses = append(addresses, c.Node(id).HTTP)
	}
	return node.Scrape(c.t, addresses...)
}

// awaitLeader waits until a broker leads partition 0 of a topic, and all replicas are in sync.
func (c *racks) awaitLeader(topic string, want int32) {
	c.t.Helper()
	ctx, client := c.context(), c.client()
	defer client.Close()
	c.await(func() error {
		leader, err := node.Leader(ctx, client, topic, 0)
		problem, wholeErr := node.Whole(ctx, client, topic)
		return wait.Expect(leader == want && problem == "" && wholeErr == nil, "broker %d leads %s, want %d: %s %v %v", leader, topic, want, problem, err, wholeErr)
	})
}

// lead moves the leadership of a topic to a broker.
func (c *racks) lead(topic string, id int32) {
	c.t.Helper()
	c.moldau("topic alter " + topic + " -c moldau.leader.racks=" + node.Rack(id))
	c.moldau("topic elect " + topic)
	c.awaitLeader(topic, id)
}

// onFollowers lets each follower of broker 1 lead a topic, and runs check. Only that shows what has arrived
// through the store.
func (c *racks) onFollowers(topic string, check func()) {
	c.t.Helper()
	for _, id := range []int32{2, 3} {
		c.lead(topic, id)
		check()
	}
}
