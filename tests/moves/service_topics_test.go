package moves

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/kafkaclient/replication"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
)

const raiseTimeout = 3 * time.Minute

// TestServiceTopicsGainReplicas grows the cluster of all services that have topics.
func TestServiceTopicsGainReplicas(t *testing.T) {
	t.Parallel()
	c := newCluster(t, framework.StartMoldau)
	c.moldau("", "topic", "create", "orders")
	node.Service(t, "registry", c.seed, "kafkastore.topic=pinned", "schema.registry.group.id=pinned", "kafkastore.topic.replication.factor=1")
	node.Service(t, "connect", c.seed, "offset.storage.partitions=2", "status.storage.partitions=1", "status.storage.replication.factor=1")
	node.Service(t, "registry", c.seed)
	node.Service(t, "balancer", c.seed)
	node.Service(t, "mirror", c.seed, "source.bootstrap.servers="+c.seed)
	node.Service(t, "sql", c.seed, "ksql.service.id=s", "ksql.streams.state.dir="+t.TempDir())
	c.moldau("", "topic", "create", "_moldau-sql-squery_1-changelog")
	c.AddBrokers(2)
	client := c.client()
	c.awaitReplicas(client, 3, "_schemas", "connect-configs", "connect-offsets", "_moldau-balancer", "_moldau-mirror", "_moldau-sql-s_commands", "_moldau-sql-squery_1-changelog")
	c.awaitReplicas(client, 1, "pinned", "connect-status", "orders")

	shrink := []string{"topic", "reassign", "_schemas", "--replication-factor", "1"}
	if out, err := c.command(shrink...).CombinedOutput(); err == nil || !strings.Contains(string(out), "Set moldau.replication.factor.target=1") {
		t.Fatalf("replicas that the controller would add again were removed: %v: %s", err, out)
	}
	c.moldau("", "topic", "alter", "_schemas", "-c", "moldau.replication.factor.target=1")
	c.moldau("", shrink...)
	c.awaitReplicas(client, 1, "_schemas")
}

func TestRaiseOnMoldau(t *testing.T) {
	t.Parallel()
	c, _ := raise(t, framework.StartMoldau)
	c.awaitReplicas(c.client(), 3, "denied") // the controller raises it
}

func TestRaiseOnApacheKafka(t *testing.T) {
	_, log := raise(t, framework.StartKafka)
	wait.For(t, raiseTimeout, func() error { return wait.Expect(log.denials.Load() >= 2, "the denial is not reported and retried") })
}

// raise runs two instances while brokers join and are cordoned, and then denies the reassignments.
func raise(t *testing.T, start framework.Starter) (*cluster, *warnings) {
	nodes := start(t, framework.Config{Properties: []string{
		"allow.everyone.if.no.acl.found=true", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	}})
	c := &cluster{Cluster: nodes, t: t, seed: nodes.Address()}
	c.moldau("", "topic", "create", "state", "-p", "4", "-r", "1")
	c.moldau("", "topic", "create", "commands", "-r", "1", "-c", "min.insync.replicas=1")
	c.moldau("", "topic", "create", "denied", "-r", "1")
	c.AddBrokers(2)
	client, log := c.client(), &warnings{Handler: slog.NewTextHandler(t.Output(), nil)}
	c.await("3 of 3 brokers in service", "cluster", "status")
	c.moldau("", "broker", "drain", "2")
	wait.For(t, raiseTimeout, func() error {
		dirs, err := admin.NewClient(client, time.Minute).DescribeLogDirs(t.Context(), 2, nil)
		return wait.Expect(err == nil && dirs[0].Cordoned, "broker 2 is not cordoned: %v", err)
	})
	run := func(topics ...string) {
		t.Cleanup(replication.Start(t.Context(), replication.Config{
			Client: c.client(), Clock: fastClock{sysclock.New()}, Logger: slog.New(log), Topics: topics, Majority: "commands",
		}))
	}
	run("state", "commands", "missing")
	run("state", "commands", "missing")
	c.awaitReplicas(client, 2, "state", "commands")
	c.moldau("", "broker", "drain", "2", "--undo")
	c.awaitReplicas(client, 3, "state", "commands")
	wait.For(t, raiseTimeout, func() error {
		configs, err := admin.NewClient(client, time.Minute).TopicConfigs(t.Context(), []string{"commands"}, "min.insync.replicas")
		return wait.Expect(err == nil && *configs["commands"][0].Value == "2", "min.insync.replicas is not 2: %v", err)
	})

	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:*").Operations(kadm.OpAll),
		kadm.NewACLs().Deny("User:*").Operations(kadm.OpAlter),
	} {
		created, err := kadm.NewClient(client).CreateACLs(t.Context(), acl.Clusters().ResourcePatternType(kadm.ACLPatternLiteral))
		if err != nil || created[0].Err != nil {
			t.Fatal(err, created)
		}
	}
	wait.For(t, raiseTimeout, func() error {
		_, err := admin.NewClient(client, time.Minute).Reassign(t.Context(), map[moves.Key][]int32{{Topic: "denied"}: nil})
		return wait.Expect(errors.Is(err, kerr.ClusterAuthorizationFailed), "reassignments are not denied: %v", err)
	})
	run("denied")
	return c, log
}

func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.seed), kgo.MetadataMinAge(10*time.Millisecond))...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(client.Close)
	return client
}

// awaitReplicas waits until each partition of the topics has count replicas, all of them in sync.
func (c *cluster) awaitReplicas(client *kgo.Client, count int, topics ...string) {
	c.t.Helper()
	wait.For(c.t, raiseTimeout, func() error {
		listed, err := kadm.NewClient(client).ListTopics(c.t.Context(), topics...)
		differs := func(p kadm.PartitionDetail) bool { return len(p.Replicas) != count || len(p.ISR) != count }
		for _, topic := range topics {
			partitions := listed[topic].Partitions.Sorted()
			if len(partitions) == 0 || slices.ContainsFunc(partitions, differs) {
				return fmt.Errorf("topic %s does not have %d replicas: %v, %v", topic, count, partitions, err)
			}
		}
		return nil
	})
}

// fastClock shortens the first delays between polls, but not the timeout of a check.
type fastClock struct{ clock.Clock }

func (c fastClock) Sleep(d time.Duration, stop <-chan struct{}) bool {
	if d != 30*time.Second {
		d /= 100
	}
	return c.Clock.Sleep(d, stop)
}

// warnings counts the log entries that name the remedy for a denial.
type warnings struct {
	slog.Handler
	denials atomic.Int32
}

func (w *warnings) Handle(ctx context.Context, r slog.Record) error {
	for a := range r.Attrs {
		if strings.Contains(a.Value.String(), "Alter on the cluster") {
			w.denials.Add(1)
		}
	}
	return w.Handler.Handle(ctx, r)
}
