package broker_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

var oneCoordinator = config.Property{Name: "transaction.state.log.num.partitions", Value: "1"}

// findTransactions returns the coordinator of a transactional ID, or -1 if there is none.
func (c *client) findTransactions(id string) int32 {
	c.t.Helper()
	r := c.roundTrip(&kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: id, CoordinatorType: 1}).(*kmsg.FindCoordinatorResponse)
	if r.ErrorCode != 0 {
		return -1
	}
	return r.NodeID
}

// initTransactions initializes a producer if this node coordinates its transactional ID.
func (c *client) initTransactions(id string) (p producer, ok bool) {
	c.t.Helper()
	r := c.roundTrip(&kmsg.InitProducerIDRequest{
		Version: 5, TransactionalID: &id, ProducerID: -1, ProducerEpoch: -1, TransactionTimeoutMillis: 600_000,
	}).(*kmsg.InitProducerIDResponse)
	return producer{id, r.ProducerID, r.ProducerEpoch}, r.ErrorCode == 0
}

// commitTransaction commits as a Kafka 4 client does.
func (c *client) commitTransaction(p producer) kafka.ErrorCode {
	c.t.Helper()
	req := endTxn(p, true)
	req.Version = 5
	return kafka.ErrorCode(c.roundTrip(req).(*kmsg.EndTxnResponse).ErrorCode)
}

// A topic with `sync` durability keeps committed transactions, even on a node whose other topics
// use `os`. A coordinator that lost the commit would abort the transaction in the partitions
// without a marker.
func TestCommitSurvivesPowerLoss(t *testing.T) {
	t.Parallel()
	settings := []config.Property{{Name: "moldau.durability", Value: "os"}, oneCoordinator}
	fsys := memfs.New()
	n := startNode(t, fsys, settings...)
	defer n.stop()
	c, wait := n.client(), newCluster(t)
	id := c.createTopic("t", 1, "moldau.durability=sync")
	var p producer
	wait.await("a producer", func() (ok bool) {
		c.findTransactions("x")
		p, ok = c.initTransactions("x")
		return ok
	})
	write := produceRequest(-1, "t", id, 0, encoded(t, batch.BuilderOptions{Producer: &batch.Producer{ID: p.pid, Epoch: p.epoch}, Transactional: true}, oneRecord(1)))
	write.Version, write.TransactionID = 12, &p.id
	wait.await("a record", func() bool { return c.roundTrip(write).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
	if code := c.commitTransaction(p); code != kafka.ErrNone {
		t.Fatalf("commit: %s", code)
	}
	var left []*memfs.FS
	for seed := range uint64(4) {
		left = append(left, fsys.CrashClone(rand.New(rand.NewPCG(seed, 1))))
	}
	for i, fsys := range left {
		next := startIncarnation(t, fsys, uint64(100+i), settings...)
		c := next.client()
		var got kmsg.DescribeTransactionsResponseTransactionState
		wait.await("the coordinator", func() bool {
			got = c.roundTrip(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{p.id}}).(*kmsg.DescribeTransactionsResponse).TransactionStates[0]
			return !kafka.ErrorCode(got.ErrorCode).Retriable()
		})
		if got.State != "PrepareCommit" && got.State != "CompleteCommit" {
			t.Errorf("after power loss %d the committed transaction is %q, %s", i, got.State, kafka.ErrorCode(got.ErrorCode))
		}
		next.stop()
	}
}

// A producer cannot continue a transaction in a topic that was recreated, because its earlier records
// are lost. As in Kafka, it can commit if it sends nothing more, and deleted records do not count as
// lost.
func TestTransactionInRecreatedTopic(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), oneCoordinator)
	defer n.stop()
	c, wait := n.client(), newCluster(t)
	write := func(p producer, topic string, sequence int32) (code kafka.ErrorCode) {
		by := &batch.Producer{ID: p.pid, Epoch: p.epoch, BaseSequence: sequence}
		req := produceRequest(-1, topic, kafka.UUID{}, 0, encoded(t, batch.BuilderOptions{Producer: by, Transactional: true}, oneRecord(1)))
		req.Version, req.TransactionID = 12, &p.id
		wait.await("a final response", func() bool {
			code = kafka.ErrorCode(c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
			return code == kafka.ErrNone || !code.Retriable()
		})
		return code
	}
	expect := func(what string, got, want kafka.ErrorCode) {
		t.Helper()
		if got != want {
			t.Fatalf("%s: got %s, want %s", what, got.Name(), want.Name())
		}
	}
	begin := func(topic string) (p producer) {
		c.createTopic(topic, 1)
		wait.await("a producer", func() (ok bool) {
			c.findTransactions(topic)
			p, ok = c.initTransactions(topic)
			return ok
		})
		expect("first write", write(p, topic, 0), kafka.ErrNone)
		return p
	}
	recreate := func(topic string) {
		resp := c.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{topic}, TimeoutMillis: 60_000}).(*kmsg.DeleteTopicsResponse)
		expect("delete the topic", kafka.ErrorCode(resp.Topics[0].ErrorCode), kafka.ErrNone)
		c.createTopic(topic, 1)
	}

	p := begin("continued")
	recreate("continued")
	expect("write after the recreation", write(p, "continued", 1), kafka.ErrOutOfOrderSequenceNumber)
	expect("next write", write(p, "continued", 2), kafka.ErrOutOfOrderSequenceNumber)
	abort := endTxn(p, false)
	abort.Version = 5
	aborted := c.roundTrip(abort).(*kmsg.EndTxnResponse)
	expect("abort", kafka.ErrorCode(aborted.ErrorCode), kafka.ErrNone)
	p.epoch = aborted.ProducerEpoch
	expect("write in the next transaction", write(p, "continued", 0), kafka.ErrNone)
	expect("commit of the next transaction", c.commitTransaction(p), kafka.ErrNone)

	p = begin("idle")
	recreate("idle")
	expect("commit without another write", c.commitTransaction(p), kafka.ErrNone)

	p = begin("trimmed")
	trimmed := c.roundTrip(&kmsg.DeleteRecordsRequest{TimeoutMillis: 60_000, Topics: []kmsg.DeleteRecordsRequestTopic{{
		Topic: "trimmed", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}},
	}}}).(*kmsg.DeleteRecordsResponse)
	expect("delete the records", kafka.ErrorCode(trimmed.Topics[0].Partitions[0].ErrorCode), kafka.ErrNone)
	expect("write after DeleteRecords", write(p, "trimmed", 1), kafka.ErrNone)
	expect("commit after DeleteRecords", c.commitTransaction(p), kafka.ErrNone)
}

// A leader that sees a sequence gap and a coordinator that sees an unknown epoch return fatal
// errors only while they know that they lead. Once they are partitioned from the controller, they
// redirect the client.
func TestNodeThatIsCutOffEndsNoProducer(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.voters(unannounced, oneCoordinator)
	defer c.stopAll()
	var (
		last int32
		p    producer
	)
	first := c.any().client()
	c.await("a producer", func() (ok bool) {
		if last = first.findTransactions("x"); last >= 0 {
			p, ok = c.nodes[last].client().initTransactions("x")
		}
		return ok
	})
	cl := c.nodes[last].client()
	topic := ""
	for topic == "" || c.seen(topic).Leader != last { // until the coordinator's node leads a topic
		topic += "t"
		first.createTopicRF(topic, 3)
	}
	write := func(sequence int32) kafka.ErrorCode {
		raw := encoded(t, batch.BuilderOptions{Producer: &batch.Producer{ID: p.pid + 1, BaseSequence: sequence}}, oneRecord(1))
		return kafka.ErrorCode(cl.produce(topic, 0, 1, raw).ErrorCode)
	}
	later := producer{p.id, p.pid, p.epoch + 5}
	c.await("the first batch", func() bool { return write(0) == kafka.ErrNone })
	c.await("the rejection of a gap", func() bool { return write(5) == kafka.ErrOutOfOrderSequenceNumber })
	c.await("the rejection of an epoch", func() bool { return cl.commitTransaction(later) == kafka.ErrProducerFenced })
	for _, id := range slices.DeleteFunc([]int32{1, 2, 3}, func(id int32) bool { return id == last }) {
		c.stop(id)
	}
	c.await("NOT_LEADER_OR_FOLLOWER", func() bool { return write(5) == kafka.ErrNotLeaderOrFollower })
	// The coordinator is unavailable if the controller has shrunk the ISR while the second node stopped.
	redirects := []kafka.ErrorCode{kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable}
	c.await("a redirection by the coordinator", func() bool { return slices.Contains(redirects, cl.commitTransaction(later)) })
}
