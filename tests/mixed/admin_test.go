package mixed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// attemptTimeout limits one attempt of await.
const attemptTimeout = 15 * time.Second

func (c *cluster) newClient(opts ...kgo.Opt) *kgo.Client { return c.newClientOf("admin", opts...) }

func (c *cluster) newClientOf(user string, opts ...kgo.Opt) *kgo.Client {
	base := []kgo.Opt{
		kgo.SeedBrokers(c.Addresses()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.FetchMaxWait(200 * time.Millisecond), kgo.AlwaysRetryEOF(),
	}
	return must(kgo.NewClient(slices.Concat(base, c.As(user), opts)...))
}

func (c *cluster) context() context.Context {
	ctx, cancel := context.WithTimeout(c.T.Context(), waitTimeout)
	c.T.Cleanup(cancel)
	return ctx
}

// administer is like await, and gives each attempt a new client.
func (c *cluster) administer(what string, attempt func(context.Context, *kadm.Client) error) {
	c.T.Helper()
	c.Await(what, func() error {
		ctx, cancel := context.WithTimeout(c.T.Context(), attemptTimeout)
		defer cancel()
		admin := kadm.NewClient(c.newClient())
		defer admin.Close()
		return attempt(ctx, admin)
	})
}

// awaitBrokers waits until exactly the given brokers are in service.
func (c *cluster) awaitBrokers(ids ...int32) {
	c.T.Helper()
	c.administer(fmt.Sprint("brokers ", ids), func(ctx context.Context, admin *kadm.Client) error {
		m, err := admin.BrokerMetadata(ctx)
		return errors.Join(err, wait.Expect(slices.Equal(m.Brokers.NodeIDs(), ids), "they are %v", m.Brokers.NodeIDs()))
	})
}

// create creates a topic with one partition on the given brokers.
func (c *cluster) create(topic string, replicas []int32, configs ...string) {
	c.T.Helper()
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic, -1, -1
	t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, t)
	client := c.newClient()
	defer client.Close()
	check(c.T, kerr.ErrorForCode(must(req.RequestWith(c.context(), client)).Topics[0].ErrorCode))
	c.awaitPartition(topic, replicas[0], replicas...)
}

// awaitPartition waits for a leader and an ISR of a topic's first partition.
func (c *cluster) awaitPartition(topic string, leader int32, isr ...int32) {
	c.T.Helper()
	c.administer(fmt.Sprint(topic, " has leader ", leader, " and ISR ", isr),
		func(ctx context.Context, admin *kadm.Client) error {
			topics, err := admin.ListTopics(ctx, topic)
			p, found := topics[topic].Partitions[0]
			same := slices.Equal(slices.Sorted(slices.Values(p.ISR)), slices.Sorted(slices.Values(isr)))
			return errors.Join(err,
				wait.Expect(found && p.Leader == leader && same, "it has %d and %v", p.Leader, p.ISR))
		})
}

// place waits until all partitions, including those of the coordinators, have the given replicas in sync, and the first
// of them leads. It uses the requests of kafka-reassign-partitions.sh and kafka-leader-election.sh.
func (c *cluster) place(replicas ...int32) {
	c.T.Helper()
	c.placeEach(func(string) []int32 { return replicas })
}

// placeEach is like place with different replicas for each topic.
func (c *cluster) placeEach(replicasOf func(topic string) []int32) {
	c.T.Helper()
	c.administer("the placement of all partitions", func(ctx context.Context, admin *kadm.Client) error {
		topics, err := admin.ListTopicsWithInternal(ctx)
		if err != nil {
			return err
		}
		var moves kadm.AlterPartitionAssignmentsReq
		var pending error
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if strings.HasPrefix(p.Topic, "ledger-temporary-") {
				return
			}
			replicas := replicasOf(p.Topic)
			if !slices.Equal(p.Replicas, replicas) {
				moves.Assign(p.Topic, p.Partition, replicas)
			}
			if !slices.Equal(p.Replicas, replicas) || p.Leader != replicas[0] || len(p.ISR) < len(replicas) {
				pending = fmt.Errorf("%s-%d has replicas %v, leader %d and ISR %v", p.Topic, p.Partition, p.Replicas,
					p.Leader, p.ISR)
			}
		})
		if pending == nil {
			return nil
		}
		_, moveErr := admin.AlterPartitionAssignments(ctx, moves)
		_, electErr := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
		return errors.Join(pending, moveErr, electErr)
	})
}

// produce writes records to the first partition of a topic, each in its own batch. A line has the form key=value.
func (c *cluster) produce(topic string, lines ...string) {
	c.T.Helper()
	// The cleaners would keep the last batch of an idempotent producer.
	client := c.newClient(kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1), kgo.DisableIdempotentWrite())
	defer client.Close()
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		check(c.T, client.ProduceSync(c.context(),
			&kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}).FirstErr())
	}
}

// read returns the committed records of a topic's first partition, in the form of produce.
func (c *cluster) read(ctx context.Context, topic string) (lines []string, err error) {
	client := c.newClient(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	for next := int64(0); next < ends[topic][0].Offset; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for r := range fetches.RecordsAll() {
			next = r.Offset + 1
			if !r.Attrs.IsControl() {
				lines = append(lines, fmt.Sprintf("%s=%s", r.Key, r.Value))
			}
		}
	}
	return lines, nil
}

// expect waits until a topic has exactly the given records.
func (c *cluster) expect(topic string, want ...string) {
	c.T.Helper()
	c.administer("the records of "+topic, func(ctx context.Context, _ *kadm.Client) error {
		got, err := c.read(ctx, topic)
		return errors.Join(err, wait.Expect(slices.Equal(got, want), "got %q, want %q", got, want))
	})
}

// load starts a ledger.
func (c *cluster) load(activities ...ledger.Activity) *ledger.Ledger {
	l := ledger.Start(c.T, ledger.Options{Brokers: c.Addresses(), Slowdown: 10, Follow: true, Security: c.As("admin")})
	l.Run(activities...)
	check(c.T, l.AwaitProgress())
	return l
}

// verify waits until the load continues, and checks everything that the cluster has acknowledged.
func (c *cluster) verify(l *ledger.Ledger) {
	c.T.Helper()
	check(c.T, l.AwaitProgress())
	check(c.T, l.Check())
	totals := l.Totals()
	c.T.Log(time.Now().Format(time.TimeOnly), "ledger:", totals.Acknowledged, slices.Sorted(maps.Keys(totals.Errors)))
}

// produceBatch writes one batch with the given keys to the first partition of a topic.
func (c *cluster) produceBatch(topic string, keys ...string) {
	c.T.Helper()
	client := c.newClient(kgo.ManualFlushing(), kgo.UnknownTopicRetries(-1))
	defer client.Close()
	var results kgo.FirstErrPromise
	for _, key := range keys {
		client.Produce(c.context(), &kgo.Record{Topic: topic, Key: []byte(key)}, results.Promise())
	}
	check(c.T, client.Flush(c.context()))
	check(c.T, results.Err())
}
