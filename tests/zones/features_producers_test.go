package zones

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// sequencedBatch returns an idempotent producer's batch with one record.
func sequencedBatch(producer int64, sequence int32, label string) []byte {
	record := kmsg.Record{Value: []byte(label + recordPadding)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: producer, FirstSequence: sequence, NumRecords: 1, Records: record.AppendTo(nil),
	}
	const lengthAt, lengthEnd, checksumAt, checksumEnd = 8, 12, 17, 21
	data := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(data[lengthAt:], uint32(len(data)-lengthEnd))
	binary.BigEndian.PutUint32(data[checksumAt:], crc32.Checksum(data[checksumEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return data
}

// idempotence sends each batch on two connections concurrently, so that the duplicate arrives while the original
// waits for its bundle. The followers must later recognize the batches too.
func (f *trial) idempotence() {
	f.create()
	ctx, clients := f.context(), []*kgo.Client{f.client(), f.client()}
	producer, _, err := clients[0].ProducerID(ctx)
	f.must(err)
	topics, err := kadm.NewClient(clients[0]).ListTopics(ctx, f.name)
	f.must(err)
	want := labels("once", 16)
	produce := func(client *kgo.Client, sequence int) error {
		leader, err := node.Leader(ctx, client, f.name, 0)
		if err != nil {
			return err
		}
		req := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{{
			Topic: f.name, TopicID: topics[f.name].ID,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: sequencedBatch(producer, int32(sequence), want[sequence])}},
		}}}
		resp, err := req.RequestWith(ctx, client.Broker(int(leader)))
		if err != nil {
			return err
		}
		result := resp.Topics[0].Partitions[0]
		err = kerr.ErrorForCode(result.ErrorCode)
		if err == nil && result.BaseOffset != int64(sequence) {
			return wait.Abort(wait.Expect(false, "sequence %d has the offset %d", sequence, result.BaseOffset))
		}
		return err
	}
	last := len(want) - 1
	f.throughStore(f.name, func() {
		for sequence := range want {
			var sending sync.WaitGroup
			errs := make([]error, len(clients))
			for i, client := range clients {
				sending.Go(func() { errs[i] = wait.Until(ctx, func() error { return produce(client, sequence) }) })
			}
			sending.Wait()
			f.must(errors.Join(errs...))
		}
	})
	f.onFollowers(f.name, func() {
		f.await(func() error { return produce(clients[0], last-1) })
		f.wantRecords(f.name, want)
	})
}

// transactions also ends a transaction under a leader that has received its records through the store.
func (f *trial) transactions() {
	f.create()
	producer := f.client(kgo.TransactionalID(f.name), kgo.TransactionTimeout(featureTimeout))
	var all, committed []string
	begin := func(prefix string) []string {
		written := labels(prefix, 12)
		f.must(producer.BeginTransaction())
		f.send(producer, f.name, written[0])
		f.send(producer, f.name, written[1:]...)
		all = append(all, written...)
		return written
	}
	end := func(outcome kgo.TransactionEndTry) { f.must(producer.EndTransaction(f.context(), outcome)) }
	var open []string
	f.throughStore(f.name, func() {
		committed = begin("first")
		end(kgo.TryCommit)
		begin("aborted")
		end(kgo.TryAbort)
		committed = append(committed, begin("second")...)
		end(kgo.TryCommit)
		open = begin("open")
	})
	readCommitted := kgo.FetchIsolationLevel(kgo.ReadCommitted())
	f.onFollowers(f.name, func() {
		f.wantRecords(f.name, all)
		f.wantRecords(f.name, committed, readCommitted)
	})
	end(kgo.TryCommit)
	f.wantRecords(f.name, slices.Concat(committed, open), readCommitted)
}

// throttleCounter counts the responses with a throttle time.
type throttleCounter struct{ atomic.Int64 }

func (n *throttleCounter) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { n.Add(1) }

// clientQuotas writes and reads until the brokers throttle the client. Another client is not throttled.
func (f *trial) clientQuotas() {
	f.create()
	f.moldau("quota set --client " + f.name + " --produce 30000 --fetch 30000")
	var producer, consumer, other throttleCounter
	want := f.fill(f.name, "free", kgo.WithHooks(&other))
	f.await(func() error {
		want = append(want, f.fill(f.name, want[len(want)-1], kgo.ClientID(f.name), kgo.WithHooks(&producer))...)
		return wait.Expect(producer.Load() > 0, "the producer was not throttled")
	})
	f.await(func() error {
		f.wantRecords(f.name, want, kgo.ClientID(f.name), kgo.WithHooks(&consumer))
		return wait.Expect(consumer.Load() > 0, "the consumer was not throttled")
	})
	f.wantReplicated(f.name, want, kgo.WithHooks(&other))
	if other.Load() > 0 {
		f.t.Errorf("a client without a quota was throttled %d times", other.Load())
	}
}
