package convert

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const password = "correct horse"

// firstTimestamp is the time of the first event. Only the static log.retention.hours retains it.
var firstTimestamp = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// searched returns the time for which the state has an offset.
func (*cluster) searched() int64 { return firstTimestamp.Add(20 * time.Second).UnixMilli() }

func (c *cluster) context() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	c.t.Cleanup(cancel)
	return ctx
}

// create creates the topics, users, ACLs, quotas and dynamic properties.
func (c *cluster) create() {
	ctx, client := c.context(), c.newClient()
	defer client.Close()
	admin := kadm.NewClient(client)
	c.await("create the topics", func() (err error) {
		for topic, configs := range map[string]map[string]*string{
			"events": {"max.message.bytes": new("500000")}, "ledger": nil, "secret": nil, "deleted": nil,
			"table": {"cleanup.policy": new("compact"), "segment.ms": new("1000"), "min.cleanable.dirty.ratio": new("0.01")},
		} {
			if _, err = admin.CreateTopic(ctx, 2, int16(len(c.brokers())), configs, topic); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
				return err
			}
		}
		return nil
	})
	check(c.t, must(admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})).Error())
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:alice").Topics("events", "secret").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead),
		kadm.NewACLs().Allow("User:alice").Topics("led").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpWrite),
		kadm.NewACLs().Deny("User:alice").Topics("secret").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll),
	} {
		must(admin.CreateACLs(ctx, acls))
	}
	must(admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("alice")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20}},
	}}))
	must(admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.cleaner.delete.retention.ms", Value: new("90000000")}}))
	must(admin.DeleteTopic(ctx, "deleted"))
}

// write adds records, transactions and group offsets. Each round writes different ones.
func (c *cluster) write(round int) {
	ctx, client := c.context(), c.newClient()
	defer client.Close()
	for i := range 30 {
		at := firstTimestamp.Add(time.Duration(round*100+i) * time.Second)
		check(c.t, client.ProduceSync(ctx, &kgo.Record{
			Topic: "events", Partition: int32(i % 2), Value: fmt.Append(nil, strings.Repeat("event ", 50), round, i), Timestamp: at,
			Headers: []kgo.RecordHeader{{Key: "round", Value: fmt.Append(nil, round)}},
		}).FirstErr())
	}
	producer := c.newProducer("writer")
	defer producer.Close()
	for i, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		c.begin(producer, fmt.Sprint("round ", round, " transaction ", i))
		check(c.t, producer.EndTransaction(ctx, outcome))
	}
	admin := kadm.NewClient(client)
	var commits, deleted kadm.Offsets
	commits.Add(kadm.Offset{Topic: "events", At: int64(10 + round), LeaderEpoch: -1, Metadata: fmt.Sprint("round ", round)})
	for _, group := range []string{"billing", "audit", "shipping", fmt.Sprint("round-", round)} {
		c.await("commit offsets", func() error { return admin.CommitAllOffsets(ctx, group, commits) })
	}
	deleted.Add(kadm.Offset{Topic: "events", Partition: 1, At: int64(3 + round)})
	check(c.t, must(admin.DeleteRecords(ctx, deleted)).Error())
}

// newProducer returns a transactional producer whose coordinator is ready.
func (c *cluster) newProducer(id string) *kgo.Client {
	producer := c.newClient(kgo.TransactionalID(id), kgo.TransactionTimeout(3*waitTimeout))
	c.await("get a producer ID", func() error {
		_, _, err := producer.ProducerID(c.context())
		return err
	})
	return producer
}

// begin starts a transaction and writes to the plain and to the compacted topic.
func (c *cluster) begin(producer *kgo.Client, value string) {
	check(c.t, producer.BeginTransaction())
	check(c.t, producer.ProduceSync(c.context(),
		&kgo.Record{Topic: "ledger", Value: []byte(value)}, &kgo.Record{Topic: "ledger", Partition: 1, Value: []byte(value)},
		&kgo.Record{Topic: "table", Key: []byte("transactional"), Value: []byte(value)},
	).FirstErr())
}

// compact overwrites keys until the cleaner has removed records, and then stops the compaction.
func (c *cluster) compact() {
	ctx, client := c.context(), c.newClient()
	defer client.Close()
	put := func(key, value string, age time.Duration) {
		check(c.t, client.ProduceSync(ctx, &kgo.Record{Topic: "table", Key: []byte(key), Value: []byte(value), Timestamp: time.Now().Add(-age)}).FirstErr())
	}
	for i := range 40 {
		put(fmt.Sprint("key", []int{0, 0, 0, i}[i%4]), fmt.Sprint("value ", i), 0)
	}
	put("last", "this record starts a segment", -time.Minute)
	c.await("compaction", func() error {
		lines, err := c.observe()
		if slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, `"value 37"`) }) {
			return errors.New("an overwritten record remains")
		}
		return err
	})
	c.stopCompaction()
}

// stopCompaction keeps the cleaner from changing the records that a test compares.
func (c *cluster) stopCompaction() {
	client := c.newClient()
	defer client.Close()
	lag := []kadm.AlterConfig{{Name: "min.compaction.lag.ms", Value: new("86400000")}}
	for _, r := range must(kadm.NewClient(client).AlterTopicConfigs(c.context(), lag, "table")) {
		check(c.t, r.Err)
	}
}

// joinGroups leaves the state of a classic group with members. With newProtocols, it does the same
// for a consumer group and for a share group.
func (c *cluster) joinGroups(newProtocols bool) {
	ctx := c.context()
	consumer := c.newClient(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("ledger"), kgo.DisableAutoCommit())
	defer consumer.Close()
	check(c.t, consumer.PollFetches(ctx).Err())
	check(c.t, consumer.CommitUncommittedOffsets(ctx))
	if !newProtocols {
		return
	}
	client := c.newClient()
	defer client.Close()
	for _, epoch := range []int32{0, -1} {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Group, req.MemberID, req.MemberEpoch, req.RebalanceTimeoutMillis = "modern", "bW9kZXJuLW1lbWJlci0wMQ", epoch, 60_000
		req.SubscribedTopicNames, req.Topics = []string{"events"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		check(c.t, kerr.ErrorForCode(must(req.RequestWith(ctx, client)).ErrorCode))
	}
	var commits kadm.Offsets
	commits.Add(kadm.Offset{Topic: "events", At: 7, LeaderEpoch: -1})
	check(c.t, kadm.NewClient(client).CommitAllOffsets(ctx, "modern", commits))

	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: 32, ResourceName: "queue", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}
	check(c.t, kerr.ErrorForCode(must(alter.RequestWith(ctx, client)).Resources[0].ErrorCode))
	worker := c.newClient(kgo.ShareGroup("queue"), kgo.ConsumeTopics("events"))
	defer worker.Close()
	for r := range worker.PollFetches(ctx).RecordsAll() {
		r.Ack(kgo.AckAccept)
	}
	check(c.t, worker.FlushAcks(ctx))
}
