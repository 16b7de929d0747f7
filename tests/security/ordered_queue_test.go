package security

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/protocol/shareapi"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const orderedTopic, orderedGroup = "shop.jobs", "shop.workers"

// orderedQueue checks the deliveries of a share group. Each value is the record's number within its key.
type orderedQueue struct {
	t *testing.T
	// decide returns the acknowledgement of a record.
	decide func(*kgo.Record) kgo.AckStatus

	mu       sync.Mutex
	produced map[string]int // the number of records, by key
	// accepted is the number of records of each key that a member has begun to accept.
	accepted                    map[string]int
	deliveries, repeated, total int
}

func newOrderedQueue(t *testing.T, decide func(*kgo.Record) kgo.AckStatus) *orderedQueue {
	return &orderedQueue{t: t, decide: decide, produced: map[string]int{}, accepted: map[string]int{}}
}

// produce sends the next record of a key. An error fails the test.
func (q *orderedQueue) produce(client *kgo.Client, key string) {
	q.mu.Lock()
	record := &kgo.Record{Topic: orderedTopic, Key: []byte(key), Value: fmt.Appendf(nil, "%0200d", q.produced[key])}
	q.produced[key]++
	q.total++
	q.mu.Unlock()
	client.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
		if err != nil {
			q.t.Error(err)
		}
	})
}

// consume runs a member until the test ends.
func (q *orderedQueue) consume(options ...kgo.Opt) {
	client, err := kgo.NewClient(append(options, kgo.ShareGroup(orderedGroup), kgo.ConsumeTopics(orderedTopic),
		kgo.ShareMaxRecords(20), kgo.FetchMaxWait(200*time.Millisecond), kgo.MetadataMinAge(200*time.Millisecond))...)
	if err != nil {
		q.t.Fatal(err)
	}
	var running sync.WaitGroup
	q.t.Cleanup(running.Wait)
	running.Go(func() {
		defer client.Close()
		for ctx := q.t.Context(); ctx.Err() == nil; {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { r.Ack(q.receive(r)) })
		}
	})
}

func (q *orderedQueue) receive(r *kgo.Record) kgo.AckStatus {
	number, _ := strconv.Atoi(string(r.Value))
	key, status := string(r.Key), q.decide(r)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.deliveries++
	switch next := q.accepted[key]; {
	case number > next:
		q.t.Errorf("record %d of key %s was delivered before record %d was accepted", number, key, next)
	case number < next: // the broker did not store the acknowledgement, or the member has lost its lock
		q.repeated++
	case status == kgo.AckAccept:
		q.accepted[key]++
	}
	return status
}

// done returns the number of accepted records.
func (q *orderedQueue) done() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, accepted := range q.accepted {
		n += accepted
	}
	return n
}

// securedFlags creates certificates in dir, and returns the flags for mutual TLS, ACLs and encryption at rest.
func securedFlags(t *testing.T, dir string) []string {
	for _, command := range []string{"init", "issue node --host 127.0.0.1", "issue worker --host 127.0.0.1"} {
		cmd := exec.Command(node.Binary(t), append([]string{"cert"}, strings.Fields(command)...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("cert %s: %v\n%s", command, err, out)
		}
	}
	_, encrypted := newKeyFile(t)
	return append(encrypted, node.SetFlags(
		"listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL", "ssl.client.auth=required",
		"ssl.keystore.location="+dir+"/certs/node.pem", "ssl.truststore.location="+dir+"/certs/ca.pem",
		"ssl.principal.mapping.rules=RULE:^CN=([^,]+),?.*$/$1/L,DEFAULT", "super.users=User:node",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"share.coordinator.state.topic.num.partitions=3", "offsets.topic.num.partitions=3",
	)...)
}

// certificateOf returns the option that authenticates with a certificate of securedFlags.
func certificateOf(t *testing.T, dir, name string) kgo.Opt {
	path := filepath.Join(dir, "certs", name+".pem")
	certificate, err := tls.LoadX509KeyPair(path, path)
	if err != nil {
		t.Fatal(err)
	}
	authority, err := os.ReadFile(filepath.Join(dir, "certs", "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return kgo.DialTLSConfig(&tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}})
}

// Each of three secured nodes is killed twice while members release and accept records.
func TestOrderedQueueWithKills(t *testing.T) {
	peer.Heavy(t)
	dir := t.TempDir()
	c := node.StartCluster(t, securedFlags(t, dir)...)
	properties := filepath.Join(dir, "client.properties")
	text := fmt.Appendf(nil, "security.protocol=SSL\nssl.keystore.location=%s/certs/node.pem\n"+
		"ssl.truststore.location=%[1]s/certs/ca.pem\n", dir)
	if err := os.WriteFile(properties, text, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{
		"topic create shop.jobs --partitions 3",
		"acl add --allow worker --consumer --topic shop.jobs --group shop.workers",
		"config alter group shop.workers --config moldau.share.order=key --config share.auto.offset.reset=earliest " +
			"--config share.delivery.count.limit=10 --config moldau.share.redelivery.backoff.ms=10",
	} {
		args := append(strings.Fields(command), "-b", c.Seeds(), "--command-config", properties)
		if out, err := exec.Command(node.Binary(t), args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	seeds := kgo.SeedBrokers(c.Kafka()...)
	admin, err := kgo.NewClient(seeds, certificateOf(t, dir, "node"), kgo.MetadataMinAge(200*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	q := newOrderedQueue(t, func(r *kgo.Record) kgo.AckStatus {
		if r.Offset%7 == 0 && r.DeliveryCount() == 1 {
			return kgo.AckRelease
		}
		return kgo.AckAccept
	})
	for range 6 {
		q.consume(seeds, certificateOf(t, dir, "worker"))
	}
	work := func() { // keeps a backlog, so that each kill meets waiting records
		goal := q.done() + 1000
		wait.True(t, waitTimeout, "progress", func() bool {
			for q.total < q.done()+3000 {
				q.produce(admin, fmt.Sprint("customer-", q.total*q.total%61))
			}
			return q.done() >= goal
		})
	}
	for kill := range int32(2 * node.Nodes) {
		work()
		c.Kill(kill%node.Nodes + 1)
		work()
		if err := c.Restart(kill%node.Nodes + 1); err != nil {
			t.Fatal(err)
		}
		wait.True(t, waitTimeout, "all replicas are in sync", func() bool {
			missing, err := node.Whole(t.Context(), admin, orderedTopic, "__share_group_state", "__consumer_offsets")
			return err == nil && missing == ""
		})
	}
	wait.True(t, waitTimeout, "every record is accepted", func() bool { return q.done() == q.total })
	q.mu.Lock()
	defer q.mu.Unlock()
	t.Logf("%d records, %d deliveries, of which %d after an acceptance", q.total, q.deliveries, q.repeated)
}

// blockers returns what blocks the keys of the queue's only partition, as a user sees it.
func (n sharedNode) blockers(user string) *shareapi.Order {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{
		GroupID: orderedGroup,
		Topics:  []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: orderedTopic, Partitions: []int32{0}}},
	}}}
	shareapi.Request(req)
	resp, err := req.RequestWith(context.Background(), n.client(user).SeedBrokers()[0])
	if err != nil || len(resp.Groups[0].Topics) == 0 {
		n.t.Fatalf("%s: %+v, %v", user, resp, err)
	}
	return shareapi.Parse(&resp.Groups[0].Topics[0].Partitions[0].UnknownTags).Order
}

const orderedResources = `apiVersion: kafka.moldau.io/v1
kind: KafkaConfig
metadata:
  name: workers
spec:
  type: group
  name: shop.workers
  config:
    moldau.share.order: key
    moldau.share.order.waiting.max: 50
    moldau.share.redelivery.backoff.ms: 1000
    moldau.share.redelivery.backoff.max.ms: 1000
    share.delivery.count.limit: 25
    share.auto.offset.reset: earliest
`

// One record of a tenant's busiest key fails. The other keys continue until the limit, which is reported
// with the blocking offset. Only a user who may read the topic sees the key.
func TestOrderedQueueWithABlockedKey(t *testing.T) {
	t.Parallel()
	n := startSharedNode(t, node.SetFlags("group.share.heartbeat.interval.ms=100",
		"group.share.min.heartbeat.interval.ms=100", "group.share.max.delivery.count.limit=25")...)
	file := filepath.Join(t.TempDir(), "queue.yaml")
	if err := os.WriteFile(file, []byte(orderedResources), 0o600); err != nil {
		t.Fatal(err)
	}
	n.succeeds("root", "tenant create shop --prefix shop. --member alice --consume-rate 10MB")
	n.succeeds("root", "quota set --user alice --fetch 10000000")
	n.succeeds("root", "acl add --allow bob --operation describe --topic shop.jobs --group shop.workers")
	n.succeeds("alice", "topic create shop.jobs --partitions 1")
	n.succeeds("root", "apply -f "+file)
	var repaired atomic.Bool
	q := newOrderedQueue(t, func(r *kgo.Record) kgo.AckStatus {
		if r.Offset == 0 && !repaired.Load() {
			return kgo.AckRelease
		}
		return kgo.AckAccept
	})
	alice := n.client("alice")
	for i := range 1000 {
		q.produce(alice, []string{"busy", fmt.Sprint("customer-", i%97)}[min(i%5, 1)])
	}
	q.consume(kgo.SeedBrokers(n.Kafka), kgo.SASL(scram.Auth{User: "alice", Pass: "secret"}.AsSha512Mechanism()))

	// The 50th waiting record of the busy key is at offset 250.
	wait.True(t, waitTimeout, "the other keys continue", func() bool { return q.done() == 200 })
	n.awaitMetric(`moldau_share_order_blocking_offset\{group="shop.workers",partition="0",topic="shop.jobs"\} 0\n`)
	n.awaitMetric(`moldau_share_records\{state="waiting"\} 50\n`)
	for user, key := range map[string]string{"alice": "busy", "bob": ""} {
		o := n.blockers(user)
		if b := o.Blockers[0]; o.Limit != shareapi.LimitWaiting || b.Waiting != 50 || string(b.Key) != key {
			t.Errorf("%s sees %+v", user, o)
		}
	}
	if done := q.done(); done != 200 {
		t.Errorf("%d records were accepted at the limit", done)
	}
	repaired.Store(true)
	wait.True(t, waitTimeout, "the partition resumes", func() bool { return q.done() == q.total })
}
