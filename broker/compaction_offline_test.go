package broker_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// absence is a cluster with a compacted topic "t" whose tombstones and markers expire immediately.
// Node 3 leads the topic, is offline while the others compact it repeatedly, and then leads it
// again.
type absence struct {
	*cluster
	own []config.Property
}

func newAbsence(t *testing.T) *absence {
	c := &absence{cluster: newCluster(t), own: []config.Property{
		{Name: "controller.quorum.voters", Value: threeVoters}, {Name: "log.cleaner.backoff.ms", Value: "0"},
		{Name: "offsets.topic.num.partitions", Value: "1"}, {Name: "transaction.state.log.num.partitions", Value: "1"},
	}}
	c.tuning = tune.Params{SegmentBytesMax: 1000}
	c.voters(c.own...)
	c.createLedBy("t", []int32{3, 1, 2}, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0")
	return c
}

// atLeader retries a request against the current leader until it succeeds.
func (c *absence) atLeader(what string, roundTrip func(*client) int16) {
	c.t.Helper()
	c.await(what, func() bool {
		n := c.nodes[c.seen("t").Leader]
		if n == nil {
			return false
		}
		cl := n.client()
		defer cl.conn.Close()
		return roundTrip(cl) == 0
	})
}

func (c *absence) put(key string, value []byte) {
	c.t.Helper()
	raw := encoded(c.t, batch.BuilderOptions{}, batch.NewRecord{Timestamp: 1_700_000_000_000, Key: []byte(key), Value: value})
	c.atLeader("an ack", func(cl *client) int16 { return cl.produce("t", 0, -1, raw).ErrorCode })
}

// atCoordinator tries a request on each node until the transaction coordinator accepts it.
func (c *absence) atCoordinator(what string, roundTrip func(*client) int16) {
	c.t.Helper()
	id := int32(0)
	c.await(what, func() bool {
		if id = id%3 + 1; c.nodes[id] == nil {
			return false
		}
		cl := c.nodes[id].client()
		defer cl.conn.Close()
		return roundTrip(cl) == 0
	})
}

func (c *absence) producer(id string) producer {
	c.t.Helper()
	p := producer{id: id}
	c.atCoordinator("a producer id", func(cl *client) int16 {
		cl.roundTrip(&kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: id, CoordinatorType: 1}) // creates the topic
		req := &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: &id, ProducerID: -1, ProducerEpoch: -1, TransactionTimeoutMillis: 600_000}
		r := cl.roundTrip(req).(*kmsg.InitProducerIDResponse)
		p.pid, p.epoch = r.ProducerID, r.ProducerEpoch
		return r.ErrorCode
	})
	return p
}

// transact writes a record in a producer's transaction.
func (c *absence) transact(p producer, sequence int32, key, value string) {
	c.t.Helper()
	add := addPartitions(p, "t", 0)
	add.Version = 3
	c.atCoordinator("a transaction", func(cl *client) int16 {
		return cl.roundTrip(add).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode
	})
	by := batch.BuilderOptions{Producer: &batch.Producer{ID: p.pid, Epoch: p.epoch, BaseSequence: sequence}, Transactional: true}
	req := produceRequest(-1, "t", kafka.UUID{}, 0, encoded(c.t, by, batch.NewRecord{Timestamp: 1_700_000_000_000, Key: []byte(key), Value: []byte(value)}))
	req.Version, req.TransactionID = 11, &p.id
	c.atLeader("an ack", func(cl *client) int16 {
		return cl.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
	})
}

// end ends a producer's transaction and waits until its marker is written.
func (c *absence) end(p producer, commit bool) {
	c.t.Helper()
	req := endTxn(p, commit)
	req.Version = 3
	c.atCoordinator("the transaction's end", func(cl *client) int16 { return cl.roundTrip(req).(*kmsg.EndTxnResponse).ErrorCode })
	c.atCoordinator("its marker", func(cl *client) int16 {
		r := cl.roundTrip(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{p.id}}).(*kmsg.DescribeTransactionsResponse)
		if !strings.HasPrefix(r.TransactionStates[0].State, "Complete") {
			return int16(kafka.ErrConcurrentTransactions)
		}
		return 0
	})
}

func (c *absence) leave() {
	c.await("ISR of three", func() bool { return len(c.seen("t").ISR) == 3 })
	c.stop(3)
}

// leadAgain restarts node 3 after the others have compacted the log often enough for any delete
// horizon to be set and to expire.
func (c *absence) leadAgain() {
	cleaned := func(id int32) int { return c.nodes[id].events.count("log-cleaned topic=t") }
	for one, two := cleaned(1), cleaned(2); cleaned(1) < one+6 || cleaned(2) < two+6; {
		c.put("other", []byte(strings.Repeat("x", 600)))
	}
	c.begin(3, c.own...).awaitReady()
	c.await("ISR of three again", func() bool { return len(c.seen("t").ISR) == 3 })
	c.await("the lead of node 3", func() bool {
		c.any().client().roundTrip(&kmsg.ElectLeadersRequest{ // a preferred election
			Version: 2, TimeoutMillis: 10_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}},
		})
		return c.seen("t").Leader == 3
	})
	c.put("last", []byte("last"))
}

// committed returns the records that node 3 serves with read_committed, as offset=value.
func (c *absence) committed() (all []string) {
	cl := c.nodes[3].client()
	defer cl.conn.Close()
	for at := int64(0); ; {
		req := &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, IsolationLevel: 1, Topics: []kmsg.FetchRequestTopic{{
			Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: at, PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: -1}},
		}}}
		a := cl.roundTrip(req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if len(a.RecordBatches) == 0 {
			return all
		}
		ahead, aborted := a.AbortedTransactions, map[int64]bool{}
		for rest := a.RecordBatches; len(rest) > 0; {
			h, b, after, err := batch.Next(rest)
			if err != nil {
				c.t.Fatal(err)
			}
			ahead = slices.DeleteFunc(ahead, func(x kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
				begun := x.FirstOffset <= h.LastOffset()
				aborted[x.ProducerID] = aborted[x.ProducerID] || begun
				return begun
			})
			if h.IsControl() {
				aborted[h.ProducerID] = false
			} else if !aborted[h.ProducerID] {
				all = append(all, values(c.t, b)...)
			}
			at, rest = h.NextOffset(), after
		}
	}
}

// One replica is down for longer than tombstones and markers are retained. During that time a
// record is deleted, and two transactions whose records the replica holds end. When the replica
// leads again, the deleted record stays deleted, the producer's next transaction does not commit
// the aborted record, and the committed record is present.
func TestDeletedAndAbortedStaySo(t *testing.T) {
	c := newAbsence(t)
	defer c.stopAll()
	aborts, commits := c.producer("aborts"), c.producer("commits")
	c.put("account", []byte("secret"))
	c.transact(aborts, 0, "a", "aborted")
	c.transact(commits, 0, "c", "committed")
	c.leave()
	c.put("account", nil)
	c.end(aborts, false)
	c.end(commits, true)
	c.transact(aborts, 1, "b", "next")
	c.end(aborts, true)
	c.leadAgain()

	all := c.committed()
	last := func(value string) int {
		for i, v := range slices.Backward(all) {
			if strings.HasSuffix(v, "="+value) {
				return i
			}
		}
		return -1
	}
	if last("secret") > last("") {
		t.Errorf("what was deleted is there again: %.20q", all)
	}
	if last("aborted") >= 0 {
		t.Errorf("what was aborted is read as committed: %.20q", all)
	}
	if last("committed") < 0 || last("next") < 0 || last("last") < 0 {
		t.Errorf("what was committed cannot be read: %.20q", all)
	}
	for id := range int32(3) { // two are followers
		c.nodes[id+1].client().wantShapesFrom("t", 0)
	}
}
