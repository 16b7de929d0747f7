package security

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// sharedNode is a secured node with the users root, alice and bob. All have the password "secret".
type sharedNode struct {
	*node.Node
	t testing.TB
}

func startSharedNode(t testing.TB, flags ...string) sharedNode {
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags = append(node.SetFlags("moldau.http.metrics.public=true"), flags...)
	n := sharedNode{node.Start(t, node.Options{Flags: append(flags,
		"--first-user", "root", "--first-user-password-file", password,
		"--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"--set", "sasl.enabled.mechanisms=SCRAM-SHA-512", "--set", "group.initial.rebalance.delay.ms=0",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:root",
	)}), t}
	for _, user := range []string{"alice", "bob"} {
		n.succeeds("root", "user set "+user+" --new-password-file "+password)
	}
	return n
}

func (n sharedNode) run(user, command string) (string, error) {
	cmd := exec.Command(node.Binary(n.t), append(strings.Fields(command), "-b", n.Kafka)...)
	cmd.Env = append(os.Environ(), "MOLDAU_USER="+user, "MOLDAU_PASSWORD=secret")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (n sharedNode) succeeds(user, command string) string {
	n.t.Helper()
	out, err := n.run(user, command)
	if err != nil {
		n.t.Fatalf("%s: moldau %s: %v: %s", user, command, err, out)
	}
	return out
}

func (n sharedNode) fails(user, command, want string) {
	n.t.Helper()
	if out, err := n.run(user, command); err == nil || !strings.Contains(out, want) {
		n.t.Errorf("%s: moldau %s: got %v and %q, want a failure with %q", user, command, err, out, want)
	}
}

func (n sharedNode) client(user string, opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(n.Kafka), kgo.SASL(scram.Auth{User: user, Pass: "secret"}.AsSha512Mechanism()))...)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(client.Close)
	return client
}

// awaitMetric waits until the node exports a line that matches pattern.
func (n sharedNode) awaitMetric(pattern string) {
	wait.True(n.t, waitTimeout, pattern, func() bool {
		resp, err := http.Get("http://" + n.HTTP + "/metrics")
		if err != nil {
			n.t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		return err == nil && regexp.MustCompile(pattern).Match(body)
	})
}

func TestTenantPermissionsAndPolicies(t *testing.T) {
	t.Parallel()
	n := startSharedNode(t)
	n.succeeds("root", "tenant create pay --member alice --max-partitions 10 --topic-partitions 2..6 --topic-retention ..7d")
	n.succeeds("root", "tenant policy --topic-pattern [a-z.]+ --topic-replication 1")
	n.fails("root", "tenant create pay", "already exists")
	n.fails("root", "tenant create other --prefix pay.eu.", "overlaps the prefix pay. of tenant pay")
	n.fails("root", "tenant update pya --max-bytes 1GB", "does not exist")
	n.fails("root", "topic create UPPER", "topic policy of the cluster: the name must match")

	n.succeeds("alice", "topic create pay.a --partitions 6")
	n.fails("alice", "topic create other", "TOPIC_AUTHORIZATION_FAILED")
	n.fails("bob", "topic create pay.b --partitions 2", "TOPIC_AUTHORIZATION_FAILED")
	n.fails("alice", "topic create pay.b --partitions 5", "has 6 partitions, and 5 more would exceed its limit of 10")
	n.fails("alice", "topic create pay.b --partitions 1", "POLICY_VIOLATION")
	n.fails("alice", "topic create pay.B --partitions 2", "the name must match")
	n.fails("alice", "config alter topic pay.a --config retention.ms=-1", "it is unlimited")
	n.fails("alice", "config alter topic pay.a --config cleanup.policy=", "it is unlimited")
	n.fails("alice", "tenant update pay --max-partitions none", "CLUSTER_AUTHORIZATION_FAILED")
	n.fails("bob", "tenant usage pay", "CLUSTER_AUTHORIZATION_FAILED")
	n.succeeds("root", "tenant create hr")
	n.fails("bob", "tenant usage", "CLUSTER_AUTHORIZATION_FAILED")
	if out, _ := n.run("alice", "tenant list"); !strings.Contains(out, "pay.") || strings.Contains(out, "hr.") {
		t.Errorf("a member's list:\n%s", out)
	}
	if out := n.succeeds("alice", "tenant usage pay"); !strings.Contains(out, "6 of 10") {
		t.Errorf("usage:\n%s", out)
	}

	admin := kadm.NewClient(n.client("alice"))
	if grown, err := admin.UpdatePartitions(t.Context(), 7, "pay.a"); err != nil || !errors.Is(grown.Error(), kerr.PolicyViolation) {
		t.Errorf("growing beyond the policy: %v, %v", err, grown.Error())
	}
	created, err := admin.CreateTopics(t.Context(), 3, 1, nil, "pay.x", "pay.y")
	if err != nil || created["pay.x"].Err != nil || !errors.Is(created["pay.y"].Err, kerr.PolicyViolation) {
		t.Errorf("two topics that fit only alone: %v, %v", err, created)
	}

	n.succeeds("root", "tenant update pay --add-member bob --remove-member alice")
	n.fails("alice", "topic delete pay.x", "TOPIC_AUTHORIZATION_FAILED")
	n.succeeds("bob", "topic delete pay.x")
	n.succeeds("root", "tenant delete pay")
	if out := n.succeeds("root", "acl list"); strings.Contains(out, "pay.") {
		t.Errorf("the ACLs outlive the tenant:\n%s", out)
	}
	n.succeeds("root", "topic describe pay.a")
}

// A tenant at its storage limit cannot write, but it can read, commit and delete.
func TestTenantStorageLimit(t *testing.T) {
	t.Parallel()
	n := startSharedNode(t)
	n.succeeds("root", "tenant create pay --member alice --max-bytes 100KB --consume-rate 20KB")
	n.succeeds("alice", "topic create pay.a")
	producer := n.client("alice", kgo.ProducerBatchCompression(kgo.NoCompression()))
	write := func() error {
		return producer.ProduceSync(t.Context(), &kgo.Record{Topic: "pay.a", Value: make([]byte, 30_000)}).FirstErr()
	}
	written := 0
	for ; written < 100 && write() == nil; written++ {
	}
	if err := write(); written < 4 || written > 5 || !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("wrote %d records of 30 KB, and then got %v", written, err)
	}
	if out := n.succeeds("alice", "tenant usage pay"); !strings.Contains(out, "of 100KB (full)") {
		t.Errorf("usage:\n%s", out)
	}
	produce := exec.Command(node.Binary(t), "produce", "pay.a", "-b", n.Kafka)
	produce.Env, produce.Stdin = append(os.Environ(), "MOLDAU_USER=alice", "MOLDAU_PASSWORD=secret"), strings.NewReader("tea\n")
	if out, err := produce.CombinedOutput(); err == nil || !strings.Contains(string(out), "storage limit") {
		t.Errorf("moldau produce: %v: %s", err, out)
	}
	consumer := n.client("alice", kgo.ConsumerGroup("pay.readers"), kgo.ConsumeTopics("pay.a"), kgo.DisableAutoCommit())
	if fetches := consumer.PollFetches(t.Context()); fetches.Err() != nil || fetches.NumRecords() == 0 {
		t.Fatalf("read %d records: %v", fetches.NumRecords(), fetches.Err())
	}
	if err := consumer.CommitUncommittedOffsets(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.awaitMetric(`moldau_tenant_consumed_bytes_total{tenant="pay"} [1-9]`)
	n.awaitMetric(`moldau_tenant_consume_throttle_ms_total{tenant="pay"} [1-9]`)
	var firstThree kadm.Offsets
	firstThree.AddOffset("pay.a", 0, 3, -1)
	if deleted, err := kadm.NewClient(producer).DeleteRecords(t.Context(), firstThree); err != nil || deleted.Error() != nil {
		t.Fatal(err, deleted.Error())
	}
	wait.True(t, waitTimeout, "the tenant can write again", func() bool { return write() == nil })
}

// A request above the produce rate reaches the log in several steps. Every batch must be stored.
func TestTenantRequestAboveRateIsStoredWhole(t *testing.T) {
	t.Parallel()
	const partitions = 8
	n := startSharedNode(t)
	n.succeeds("root", "tenant create pay --member alice --produce-rate 2MB")
	n.succeeds("alice", fmt.Sprint("topic create pay.a --partitions ", partitions))
	producer := n.client("alice", kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing())
	value := func(partition int32) []byte { return bytes.Repeat([]byte{byte(partition)}, 600_000) }
	for p := range int32(partitions) {
		producer.Produce(t.Context(), &kgo.Record{Topic: "pay.a", Partition: p, Value: value(p)}, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	if err := producer.Flush(t.Context()); err != nil || t.Failed() {
		t.Fatal(err)
	}
	consumer := n.client("alice", kgo.ConsumeTopics("pay.a"))
	for read := 0; read < partitions; {
		fetches := consumer.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			if read++; r.Offset != 0 || !bytes.Equal(r.Value, value(r.Partition)) {
				t.Errorf("partition %d has a wrong record at offset %d", r.Partition, r.Offset)
			}
		}
	}
}

// The storage limit also applies to dead letters, which a broker writes for a share group.
func TestTenantStorageLimitHoldsDeadLetters(t *testing.T) {
	t.Parallel()
	n := startSharedNode(t)
	n.succeeds("root", "tenant create dlq --max-bytes 1")
	n.succeeds("root", "topic create jobs")
	n.succeeds("root", "topic create dlq.jobs --config errors.deadletterqueue.group.enable=true")
	n.succeeds("root", "config alter group workers --config errors.deadletterqueue.topic.name=dlq.jobs --config share.auto.offset.reset=earliest")
	if err := n.client("root").ProduceSync(t.Context(), &kgo.Record{Topic: "jobs"}, &kgo.Record{Topic: "dlq.jobs"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	wait.True(t, waitTimeout, "the tenant is full", func() bool { return strings.Contains(n.succeeds("root", "tenant usage dlq"), "(full)") })
	n.succeeds("root", "consume jobs --share --group workers -n 1 --ack reject")
	wait.True(t, waitTimeout, "the log names the limit", func() bool { return strings.Contains(n.Log(), "tenant dlq has reached its storage limit") })
	n.succeeds("root", "tenant update dlq --max-bytes none")
	wait.True(t, waitTimeout, "the dead letter is written", func() bool { return strings.Contains(n.Log(), "dead-letters-resumed") })
}

// The default dead-letter topic belongs to the tenant of its source, and follows the tenant's policy.
func TestTenantRedrivesDefaultDeadLetters(t *testing.T) {
	t.Parallel()
	n := startSharedNode(t)
	n.succeeds("root", `tenant create shop --prefix shop. --member alice --topic-pattern shop\.[a-z-]+ `+
		"--topic-retention 1h..2d --topic-partitions 2..")
	n.succeeds("alice", "topic create shop.jobs --partitions 2 --config retention.ms=3600000")
	job := &kgo.Record{Topic: "shop.jobs", Value: []byte("secret")}
	if err := n.client("alice").ProduceSync(t.Context(), job).FirstErr(); err != nil {
		t.Fatal(err)
	}
	n.succeeds("alice", "consume shop.jobs --share --group shop.workers -n 1 --ack reject")
	wait.True(t, waitTimeout, "the topic", func() bool {
		return strings.Contains(n.succeeds("alice", "topic list"), "shop.jobs-share-dlq")
	})
	if letter := n.succeeds("alice", "consume shop.jobs-share-dlq -n 1"); !strings.Contains(letter, "secret") {
		t.Errorf("the dead letter lacks the record's content: %s", letter)
	}
	n.succeeds("root", "acl add --allow bob --operation read --topic shop.jobs-share-dlq")
	n.fails("bob", "consume shop.jobs-share-dlq -n 1", "at least one of these applies")
	n.succeeds("root", "acl add --allow bob --operation read --topic shop.jobs")
	n.succeeds("bob", "consume shop.jobs-share-dlq -n 1")
	n.succeeds("alice", "topic redrive shop.jobs-share-dlq")
	got := n.succeeds("alice", "consume shop.jobs --share --group shop.workers -n 1")
	if !strings.Contains(got, "secret") {
		t.Errorf("after the redrive: %s", got)
	}
}

func TestTenantConnectionLimit(t *testing.T) {
	t.Parallel()
	n := startSharedNode(t)
	n.succeeds("root", "tenant create pay --member alice --max-connections 2")
	ping := func(client *kgo.Client) error { return client.Ping(t.Context()) }
	first, second := n.client("alice"), n.client("alice")
	if err := errors.Join(ping(first), ping(second)); err != nil {
		t.Fatal(err)
	}
	third := n.client("alice", kgo.RequestRetries(0))
	if ping(third) == nil {
		t.Fatal("the broker accepted a third connection")
	}
	if err := ping(n.client("bob")); err != nil {
		t.Errorf("another user: %v", err)
	}
	wait.True(t, waitTimeout, "the log names the limit", func() bool { return strings.Contains(n.Log(), "tenant pay has reached its limit of connections") })
	n.awaitMetric(`moldau_tenant_connections{tenant="pay"} 2`)
	n.awaitMetric(`moldau_tenant_rejected_connections_total{tenant="pay"} [1-9]`)
	first.Close()
	wait.True(t, waitTimeout, "a closed connection makes room", func() bool { return ping(third) == nil })
}

// Members manage the subjects of their tenant, and cannot reach any other.
func TestTenantSubjects(t *testing.T) {
	t.Parallel()
	properties := filepath.Join(t.TempDir(), "registry.properties")
	if err := os.WriteFile(properties, []byte("listeners=http://127.0.0.1:0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := startSharedNode(t, "--with", "registry="+properties)
	n.succeeds("root", "tenant create pay --member alice")
	var ready []string
	wait.True(t, waitTimeout, "the registry is ready", func() bool {
		ready = regexp.MustCompile(`registry: .*msg=ready url=(\S+)`).FindStringSubmatch(n.Log())
		return ready != nil
	})
	schema := func(kind string) string {
		text, _ := json.Marshal(map[string]string{"schema": `"` + kind + `"`})
		return string(text)
	}
	for _, c := range []struct {
		user, request, body string
		status              int
		response            string
	}{
		{"root", "POST /subjects/hr.a/versions", schema("int"), 200, `"id":1`},
		{"alice", "POST /subjects/pay.a/versions", schema("long"), 200, `"id":2`},
		{"alice", "GET /subjects", "", 200, `["pay.a"]`},
		{"alice", "GET /schemas/ids/2", "", 200, "long"},
		{"alice", "PUT /config/pay.a", `{"compatibility":"FULL"}`, 200, "FULL"},
		{"alice", "GET /schemas/ids/1", "", 403, ""},
		{"alice", "GET /schemas?limit=1", "", 200, `[{"subject":"pay.a"`},
		{"alice", "GET /schemas?subjectPrefix=hr.", "", 200, "[]"},
		{"bob", "GET /schemas", "", 403, ""},
		{"alice", "GET /subjects/hr.a/versions/1", "", 403, ""},
		{"alice", "GET /subjects/:.pay.:hr.a/versions", "", 403, ""},
		{"alice", "POST /subjects/hr.b/versions", schema("long"), 403, ""},
		{"alice", "POST /subjects/pay.b/versions", `{"schema":"\"int\"","references":[{"name":"x","subject":"hr.a","version":1}]}`, 403, ""},
		{"alice", "PUT /config/pay.b", `{"alias":"hr.a"}`, 403, ""},
		{"alice", "PUT /config", `{"compatibility":"NONE"}`, 403, ""},
		{"alice", "PUT /mode/pay.b", `{"mode":"IMPORT"}`, 403, ""},
		{"bob", "GET /subjects", "", 403, ""},
		{"bob", "GET /subjects/pay.a/versions", "", 403, ""},
		{"alice", "DELETE /subjects/pay.a", "", 200, "[1]"},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		req, err := http.NewRequestWithContext(t.Context(), method, ready[1]+path, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		req.SetBasicAuth(c.user, "secret")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		if err := errors.Join(err, resp.Body.Close()); err != nil || resp.StatusCode != c.status || !strings.Contains(string(body), c.response) {
			t.Errorf("%s: %s: got %d %s (%v), want %d with %s", c.user, c.request, resp.StatusCode, body, err, c.status, c.response)
		}
	}
}
