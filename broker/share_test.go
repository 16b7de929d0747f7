package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// shareProperties disables pacing, so that a fetch acquires whole batches.
func shareProperties(more ...config.Property) []config.Property {
	return append(more,
		config.Property{Name: "moldau.group.share.pacing.enable", Value: "false"},
		config.Property{Name: "offsets.topic.num.partitions", Value: "1"},
		config.Property{Name: "share.coordinator.state.topic.num.partitions", Value: "2"},
		config.Property{Name: "group.share.assignment.interval.ms", Value: "0"},
		config.Property{Name: "group.share.min.record.lock.duration.ms", Value: "1000"},
	)
}

// queue creates the topic "t" and configures the group "g" to start at its earliest offset.
func (n *node) queue(groupProperties ...string) *client {
	c := n.client()
	c.createTopic("t", 1)
	c.configureGroup("g", append(groupProperties, "share.auto.offset.reset=earliest")...)
	return c
}

func (c *client) enqueue(raw []byte) {
	c.t.Helper()
	if code := c.produce("t", 0, -1, raw).ErrorCode; code != 0 {
		c.t.Fatal(kafka.ErrorCode(code))
	}
}

func (n *node) shares() observe.Shares {
	var s observe.Snapshot
	n.broker.Snapshot(&s)
	return s.Shares
}

// withHeader returns a compressed batch with one record for each value of the header "due".
func withHeader(t *testing.T, values ...string) []byte {
	b := batch.NewBuilder(batch.BuilderOptions{Compression: batch.Compression{Codec: batch.CodecLZ4}})
	for i, v := range values {
		r := batch.NewRecord{Timestamp: 1_700_000_000_000, Key: fmt.Append(nil, "k", i), Value: fmt.Append(nil, "v", i)}
		if v != "" {
			r.Headers = []batch.RecordHeader{{Key: []byte("due"), Value: []byte(v)}}
		}
		if err := b.Append(r); err != nil {
			t.Fatal(err)
		}
	}
	raw, err := b.Build(batch.NewCodecs(batch.Limits{}))
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func TestShareStateSurvivesRestart(t *testing.T) {
	t.Parallel()
	disk := memfs.New()
	n := startNode(t, disk, shareProperties()...)
	c := n.queue("moldau.share.redelivery.backoff.ms=3600000", "moldau.share.redelivery.backoff.max.ms=3600000")
	c.enqueue(records(t, batch.CodecNone, "a", "b", "c", "d", "e"))
	m := c.joinShare("g", "a", "t")
	m.await("0-4#1")
	m.ack(acks(0, 0, ackAccept), acks(2, 3, ackReject, ackRelease))
	m.expect("")
	n.stop()

	n = startIncarnation(t, disk, 2, shareProperties()...)
	defer n.stop()
	m = n.client().joinShare("g", "a", "t")
	if got := acquiredIn(m.roundTrip(m.fetchRequest())); got != "1-1#1 4-4#1" && got != "1-1#2 4-4#2" { // the closed connection may have counted
		t.Errorf("acquired %q: the accepted, the rejected and the released record must not be delivered", got)
	}
	// The rejected record counts as lag until its dead letter is written, which the stop may have interrupted.
	m.eventually("start offset 1 and lag 3", func() bool {
		start, lag := m.progress()
		return start == 1 && lag == 3
	})
}

// With share.auto.offset.reset=latest, a restart before the first acknowledgement skips nothing. The
// same holds for a partition that is added later.
func TestShareLatestIsStored(t *testing.T) {
	t.Parallel()
	disk := memfs.New()
	n := startNode(t, disk, shareProperties()...)
	c := n.client()
	c.createTopic("t", 1)
	c.enqueue(records(t, batch.CodecNone, "before"))
	c.joinShare("g", "a", "t").expect("")
	c.enqueue(records(t, batch.CodecNone, "after"))
	n.stop()

	n = startIncarnation(t, disk, 2, shareProperties()...)
	defer n.stop()
	m := n.client().joinShare("g", "a", "t")
	m.await("1-1#1")
	m.roundTrip(&kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 10_000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 2}}})
	m.produce("t", 1, -1, records(t, batch.CodecNone, "first"))
	m.eventually("the new partition", func() bool {
		resp := m.roundTrip(shareBeat("g", "a", 0, "t")).(*kmsg.ShareGroupHeartbeatResponse)
		return len(resp.Assignment.TopicPartitions[0].Partitions) == 2
	})
	req := m.fetchRequest()
	req.MinBytes, req.Topics[0].Partitions[0].Partition = 1, 1
	if got := acquiredIn(m.roundTrip(req)); got != "0-0#1" {
		t.Errorf("acquired %q from the new partition", got)
	}
}

func TestShareLocksEnd(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties()...)
	defer n.stop()
	c := n.queue()
	c.enqueue(records(t, batch.CodecNone, "a", "b"))
	a, b := n.client().joinShare("g", "a", "t"), n.client().joinShare("g", "b", "t")
	a.await("0-1#1")
	b.expect("")
	c.configureGroup("g", "share.record.lock.duration.ms=1000")
	_ = a.conn.Close() // releases the records
	b.await("0-1#2")
	b.await("0-1#3") // after the lock has expired
}

// A member that keeps its session open must not hide a reset of the offsets from the next member.
func TestShareResetReplacesLoadedState(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties()...)
	defer n.stop()
	c := n.queue()
	c.enqueue(records(t, batch.CodecNone, "a", "b", "c"))
	a := c.joinShare("g", "a", "t")
	a.await("0-2#1")
	a.ack(acks(0, 2, ackAccept))
	a.leave()
	c.roundTrip(alterShareOffset("g", "t", 0, 1))
	n.client().joinShare("g", "b", "t").await("1-2#1")
}

// A restart starts a leader epoch, which must not undo a reset beyond the end of the log.
func TestShareResetBeyondTheEndSurvivesRestart(t *testing.T) {
	t.Parallel()
	disk := memfs.New()
	n := startNode(t, disk, shareProperties()...)
	c := n.queue()
	c.enqueue(records(t, batch.CodecNone, "a"))
	a := c.joinShare("g", "a", "t")
	a.await("0-0#1")
	a.leave()
	c.roundTrip(alterShareOffset("g", "t", 0, 2))
	n.stop()

	n = startIncarnation(t, disk, 2, shareProperties()...)
	defer n.stop()
	c = n.client()
	c.enqueue(records(t, batch.CodecNone, "b"))
	c.enqueue(records(t, batch.CodecNone, "c"))
	c.joinShare("g", "b", "t").await("2-2#1")
	if n.events.has("share-state-unverified") {
		t.Error("the reset has stored no leader epoch")
	}
}

// The lag counts neither deleted records nor complete records, even if no member fetches after the
// deletion.
func TestShareLagOmitsDeletedRecords(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.tuning.GroupsEvery = time.Millisecond
	defer c.stopAll()
	n := c.begin(1, shareProperties()...)
	n.awaitReady()
	cl := n.queue()
	cl.enqueue(records(t, batch.CodecNone, "a", "b", "c", "d", "e", "f"))
	m := cl.joinShare("g", "a", "t")
	m.await("0-5#1")
	m.ack(acks(0, 0, ackRelease), acks(1, 3, ackAccept), acks(4, 5, ackRelease))
	for _, step := range []struct{ logStart, lag int64 }{{0, 3}, {1, 2}, {3, 2}, {5, 1}, {6, 0}} {
		cl.roundTrip(&kmsg.DeleteRecordsRequest{TimeoutMillis: 10_000, Topics: []kmsg.DeleteRecordsRequestTopic{
			{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: step.logStart}}},
		}})
		if _, lag := m.progress(); lag != step.lag {
			t.Errorf("from offset %d: the lag is %d, want %d", step.logStart, lag, step.lag)
		}
		c.await(fmt.Sprint("a lag metric of ", step.lag), func() bool {
			var s observe.Snapshot
			n.broker.Snapshot(&s)
			return len(s.Groups) == 1 && s.Groups[0].Records == step.lag
		})
	}
}

func TestShareSkipsDeletedRecords(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties()...)
	defer n.stop()
	c := n.queue()
	c.enqueue(records(t, batch.CodecNone, "a", "b", "c"))
	m := c.joinShare("g", "a", "t")
	m.await("0-2#1")
	m.ack(acks(0, 2, ackRelease))
	c.roundTrip(&kmsg.DeleteRecordsRequest{TimeoutMillis: 10_000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 2}}}}})
	m.await("2-2#2")
	if !n.events.has("share-records-skipped") {
		t.Error("the skipped records were not reported")
	}
}

func TestShareDelayedDelivery(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties()...)
	defer n.stop()
	c := n.queue("moldau.share.delay.header=due", "share.partition.max.record.locks=100", "moldau.share.redelivery.backoff.ms=20")
	c.enqueue(withHeader(t, "2200-01-01T00:00:00Z", "", "soon", "1", "876000h"))
	m := c.joinShare("g", "a", "t")
	m.await("1-3#1")
	m.ack(acks(1, 3, ackAccept, ackAccept, ackRelease))
	m.await("3-3#2") // after the backoff
	m.ack(acks(3, 3, ackAccept))
	for first := int64(5); first < 305; first += 100 { // the delayed records do not stall the queue
		c.enqueue(records(t, batch.CodecNone, make([]string, 100)...))
		m.await(fmt.Sprintf("%d-%d#1", first, first+99))
		m.ack(acks(first, first+99, ackAccept))
	}
	if start, lag := m.progress(); start != 0 || lag != 2 || n.shares().Delayed != 2 || !n.events.has("share-delay-invalid") {
		t.Errorf("start offset %d, lag %d, statistics %+v", start, lag, n.shares())
	}
}

// deadLetters returns the records of "dlq.t" as text.
func (c *client) deadLetters() []string { return c.deadLettersIn("dlq.t") }

func (c *client) deadLettersIn(topic string) (out []string) {
	for raw := c.fetch(topic, 0, 0).RecordBatches; len(raw) > 0; {
		h, b, rest, err := batch.Next(raw)
		if err != nil {
			c.t.Fatal(err)
		}
		for it := batch.Records(h, b[batch.HeaderSize:]); ; {
			r, ok, _ := it.Next()
			if !ok {
				break
			}
			text := fmt.Sprintf("%s=%s", r.Key, r.Value)
			for headers := r.Headers(); ; {
				header, ok := headers.Next()
				if !ok {
					break
				}
				if string(header.Key) == "__dlq.errors.moldau.topic.id" {
					header.Value = []byte("ID")
				}
				text += fmt.Sprintf(" %s:%s", strings.TrimPrefix(string(header.Key), "__dlq.errors."), header.Value)
			}
			out = append(out, text)
		}
		raw = rest
	}
	return out
}

func TestShareDeadLetters(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties(config.Property{Name: "errors.deadletterqueue.auto.create.topics.enable", Value: "true"})...)
	defer n.stop()
	c := n.queue("errors.deadletterqueue.topic.name=dlq.t", "errors.deadletterqueue.copy.record.enable=true", "share.delivery.count.limit=2")
	c.enqueue(withHeader(t, "", "x", ""))
	m := c.joinShare("g", "a", "t")
	m.await("0-2#1")
	m.ack(acks(0, 2, ackAccept, ackReject, ackRelease))
	m.await("2-2#2")
	m.ack(acks(2, 2, ackRelease))
	c.eventually("the end of the queue", func() bool { start, _ := m.progress(); return start == 3 })
	want := []string{
		"k1=v1 due:x topic:t partition:0 offset:1 group:g delivery.count:1 message:Offset rejected by client.",
		"k2=v2 topic:t partition:0 offset:2 group:g delivery.count:2 message:Offset delivery count exceeded the threshold.",
	}
	if got := c.deadLetters(); !slices.Equal(got, want) {
		t.Errorf("dead letters:\n%s", strings.Join(got, "\n"))
	}
}

// A topic must allow dead letters. Until then the records wait, also across a restart.
func TestShareDeadLettersWait(t *testing.T) {
	t.Parallel()
	disk := memfs.New()
	n := startNode(t, disk, shareProperties()...)
	c := n.queue("errors.deadletterqueue.topic.name=dlq.t")
	c.createTopic("dlq.t", 1)
	c.enqueue(withHeader(t, ""))
	m := c.joinShare("g", "a", "t")
	m.await("0-0#1")
	m.ack(acks(0, 0, ackReject))
	c.eventually("the report", func() bool { return n.events.has("dead-letters-failed") })
	if len(c.deadLetters()) > 0 || n.shares().Archiving != 1 {
		t.Fatalf("dead letters %q, statistics %+v", c.deadLetters(), n.shares())
	}
	n.stop()

	n = startIncarnation(t, disk, 2, shareProperties()...)
	defer n.stop()
	allow := groupConfigs("dlq.t", "errors.deadletterqueue.group.enable=true")
	allow.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
	m = n.client().joinShare("g", "a", "t")
	m.roundTrip(allow)
	m.expect("")
	m.eventually("the end of the queue", func() bool { start, _ := m.progress(); return start == 1 })
	want := "= topic:t partition:0 offset:0 group:g delivery.count:1 message:Offset rejected by client. " +
		"moldau.topic.id:ID moldau.timestamp:1700000000000"
	if got := m.deadLetters(); !slices.Equal(got, []string{want}) {
		t.Errorf("dead letters %q", got)
	}
}

// A record that is deleted while it waits for the dead-letter topic gets a dead letter without a
// copy. The following records are still copied.
func TestShareDeadLettersOfDeletedRecords(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties()...)
	defer n.stop()
	c := n.queue("errors.deadletterqueue.topic.name=dlq.t", "errors.deadletterqueue.copy.record.enable=true")
	c.createTopic("dlq.t", 1)
	c.enqueue(withHeader(t, "", ""))
	m := c.joinShare("g", "a", "t")
	m.await("0-1#1")
	m.ack(acks(0, 1, ackReject))
	c.roundTrip(&kmsg.DeleteRecordsRequest{TimeoutMillis: 10_000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}}}})
	allow := groupConfigs("dlq.t", "errors.deadletterqueue.group.enable=true")
	allow.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
	c.roundTrip(allow)
	c.eventually("the end of the queue", func() bool { start, _ := m.progress(); return start == 2 })
	want := []string{
		"= topic:t partition:0 offset:0 group:g delivery.count:1 message:Offset rejected by client. moldau.topic.id:ID",
		"k1=v1 topic:t partition:0 offset:1 group:g delivery.count:1 message:Offset rejected by client.",
	}
	if got := c.deadLetters(); !slices.Equal(got, want) {
		t.Errorf("dead letters:\n%s", strings.Join(got, "\n"))
	}
}

func TestShareGroupDeletionRemovesState(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties()...)
	defer n.stop()
	c := n.queue()
	c.enqueue(records(t, batch.CodecNone, "a"))
	remove := func() kafka.ErrorCode {
		return kafka.ErrorCode(c.roundTrip(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode)
	}
	for range 2 {
		m := c.joinShare("g", "a", "t")
		m.await("0-0#1")
		m.ack(acks(0, 0, ackAccept))
		if code := remove(); code != kafka.ErrNonEmptyGroup {
			t.Fatalf("deletion with a member: %s", code)
		}
		m.closeSession()
		m.leave()
		c.eventually("the partition to unload", func() bool { return n.shares().Partitions == 0 })
		if code := remove(); code != kafka.ErrNone {
			t.Fatalf("deletion: %s", code)
		}
	}
}

func TestShareReadCommitted(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties(oneCoordinator)...)
	defer n.stop()
	c := n.queue("share.isolation.level=read_committed")
	m := c.joinShare("g", "a", "t")
	write := func() (p producer) { // a new producer aborts the open transaction
		c.eventually("a producer", func() (ok bool) {
			c.findTransactions("x")
			p, ok = c.initTransactions("x")
			return ok
		})
		req := produceRequest(-1, "t", m.topic, 0, encoded(t, batch.BuilderOptions{Producer: &batch.Producer{ID: p.pid, Epoch: p.epoch}, Transactional: true}, oneRecord(1)))
		req.Version, req.TransactionID = 12, &p.id
		c.eventually("a record", func() bool { return c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
		return p
	}
	write()
	m.expect("")
	p := write()
	m.await("1-1#1") // the abort marker, which consumers acknowledge as a gap
	c.commitTransaction(p)
	c.eventually("the commit marker", func() bool { return c.fetch("t", 0, 0).HighWatermark == 4 })
	m.await("2-3#1")
}

// A member needs Read on the topic for each request. The brokers store its state and its dead
// letters on each other with their own permissions.
func TestShareAuthorizationInCluster(t *testing.T) {
	c, in := newACLCluster(t)
	defer c.stopAll()
	admin := in(1, "node")
	allow := func(kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation) {
		admin.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
	}
	create := func(name string, broker int32) {
		admin.createNew(kmsg.CreateTopicsRequestTopic{
			Topic: name, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{broker}}},
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "errors.deadletterqueue.group.enable", Value: str("true")}},
		})
	}
	create("t", 1)
	create("dlq.t", 2)
	admin.configureGroup("g", "share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name=dlq.t")
	admin.eventually("a record", func() bool { return admin.produce("t", 0, -1, withHeader(t, "")).ErrorCode == 0 })
	allow(kmsg.ACLResourceTypeGroup, "g", kmsg.ACLOperationRead)
	if resp := in(1, "alice").roundTrip(shareBeat("g", "a", 0, "t")).(*kmsg.ShareGroupHeartbeatResponse); kafka.ErrorCode(resp.ErrorCode) != kafka.ErrTopicAuthorizationFailed {
		t.Fatalf("subscription without Describe: %+v", resp)
	}
	allow(kmsg.ACLResourceTypeTopic, "t", kmsg.ACLOperationDescribe)
	var coordinator *kmsg.FindCoordinatorResponse
	admin.eventually("a coordinator", func() bool {
		coordinator = admin.roundTrip(&kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}).(*kmsg.FindCoordinatorResponse)
		return coordinator.ErrorCode == 0
	})
	m := in(coordinator.NodeID, "node").joinShare("g", "a", "t")
	m.client = in(1, "alice")
	m.roundTrip(m.fetchRequest())
	denied := m.roundTrip(m.fetchRequest(acks(0, 0, ackAccept))).(*kmsg.ShareFetchResponse).Topics[0].Partitions[0]
	if code := int16(kafka.ErrTopicAuthorizationFailed); denied.ErrorCode != code || denied.AcknowledgeErrorCode != code || len(denied.Records) > 0 {
		t.Fatalf("fetch without Read: %+v", denied)
	}
	allow(kmsg.ACLResourceTypeTopic, "t", kmsg.ACLOperationRead)
	m.await("0-0#1")
	m.ack(acks(0, 0, ackReject))
	reader := in(2, "node")
	reader.eventually("the dead letter", func() bool { return len(reader.deadLetters()) == 1 })
}
