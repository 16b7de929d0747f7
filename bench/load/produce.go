package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// bufferedBytesMax limits the buffers of all producers together.
	bufferedBytesMax = 64 << 20
	// lingerBulk lets every batch of a bulk load fill up.
	lingerBulk = 20 * time.Millisecond
	// valuesCount is the number of distinct values, which are sent in turn.
	valuesCount = 64
)

// values returns random values, which are incompressible.
func values(size int) [][]byte {
	rng := rand.NewChaCha8([32]byte{1})
	out := make([][]byte, valuesCount)
	for i := range out {
		out[i] = make([]byte, size)
		_, _ = rng.Read(out[i]) // never fails
	}
	return out
}

// producer returns an idempotent producer with up to five requests in flight, like Kafka's default.
func producer(t Target, s Scenario, linger time.Duration) (*kgo.Client, error) {
	return t.client(
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerBatchCompression(s.codec()),
		kgo.ProducerBatchMaxBytes(int32(s.BatchBytes)),
		kgo.ProducerLinger(linger),
		kgo.MaxBufferedRecords(int(s.Records)+s.Partitions),
		kgo.MaxBufferedBytes(bufferedBytesMax/s.producers()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RecordDeliveryTimeout(stallTimeout),
		kgo.UnknownTopicRetries(-1), // a broker may learn about a new topic late
	)
}

// produce sends all records with franz-go. Each producer sends one full batch to each partition in
// turn.
func produce(ctx context.Context, t Target, s Scenario, topic string, measure Measure) (Result, error) {
	clients := make([]*kgo.Client, s.producers())
	for i := range clients {
		cl, err := producer(t, s, lingerBulk)
		if err != nil {
			return Result{}, err
		}
		defer cl.Close()
		clients[i] = cl
	}
	if err := connect(ctx, clients, t, s, topic); err != nil {
		return Result{}, err
	}
	share, payload := s, s.payload()
	share.Records /= int64(len(clients))
	for range s.Consumers {
		cl, err := consumer(t, topic, s.Partitions)
		if err != nil {
			return Result{}, err
		}
		defer cl.Close()
		clients = append(clients, cl)
	}
	return timed(s, measure, func() error {
		return concurrently(len(clients), func(i int) error {
			if i >= s.producers() {
				return readAll(ctx, clients[i], s)
			}
			return sendAll(ctx, clients[i], share, topic, payload)
		})
	})
}

// sendAll returns when every record is acknowledged.
func sendAll(ctx context.Context, cl *kgo.Client, s Scenario, topic string, payload [][]byte) error {
	var failed atomic.Pointer[error]
	var acked atomic.Int64
	records := sync.Pool{New: func() any { return new(kgo.Record) }}
	promise := func(r *kgo.Record, err error) {
		if err != nil {
			failed.CompareAndSwap(nil, &err)
		} else {
			acked.Add(1)
		}
		records.Put(r)
	}
	perBatch := int64(s.recordsPerBatch())
	for i := range s.Records {
		r := records.Get().(*kgo.Record)
		*r = kgo.Record{Topic: topic, Partition: int32(i / perBatch % int64(s.Partitions)), Value: payload[i%int64(len(payload))]}
		cl.Produce(ctx, r, promise)
		if failed.Load() != nil {
			break
		}
	}
	if err := cl.Flush(ctx); err != nil {
		return fmt.Errorf("produce to %s: %w", topic, err)
	}
	if err := failed.Load(); err != nil {
		return fmt.Errorf("produce to %s: %w", topic, *err)
	}
	if n := acked.Load(); n != s.Records {
		return fmt.Errorf("produce to %s: %d of %d records were acknowledged", topic, n, s.Records)
	}
	return nil
}

// connect opens the clients' connections to all nodes before the measurement, by sending a record
// to each partition of a separate topic.
func connect(ctx context.Context, clients []*kgo.Client, t Target, s Scenario, topic string) error {
	admin, err := newAdmin(t)
	if err != nil {
		return err
	}
	defer admin.Close()
	side := topic + "-connect"
	if err := create(ctx, admin, t, side, len(t.Addrs)); err != nil {
		return err
	}
	err = concurrently(len(clients)*len(t.Addrs), func(i int) error {
		record := &kgo.Record{Topic: side, Partition: int32(i % len(t.Addrs)), Value: make([]byte, s.RecordBytes)}
		return clients[i/len(t.Addrs)].ProduceSync(ctx, record).FirstErr()
	})
	if err != nil {
		return fmt.Errorf("produce to %s: %w", side, err)
	}
	return remove(ctx, admin, t, side)
}
