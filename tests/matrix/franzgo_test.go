package matrix

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// franzGo is the driver of franz-go.
type franzGo struct{ producer *kgo.Client }

func (*franzGo) options(c command, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(c.brokers...), kgo.MetadataMinAge(retryBackoff), kgo.FetchMaxWait(fetchWait))
}

func (f *franzGo) read(ctx context.Context, c command) error {
	offset := kgo.NewOffset().AtStart()
	switch c.from {
	case fromOffset:
		offset = kgo.NewOffset().At(c.position)
	case fromTime:
		offset = kgo.NewOffset().AfterMilli(c.position)
	}
	isolation := kgo.ReadUncommitted()
	if c.isolation == readCommitted {
		isolation = kgo.ReadCommitted()
	}
	client, err := kgo.NewClient(f.options(c, kgo.ClientID(c.clientID), kgo.FetchIsolationLevel(isolation),
		kgo.FetchMaxPartitionBytes(int32(c.fetchBytes)), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.topic: {0: offset}}))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for err == nil {
		err = f.poll(ctx, client)
	}
	return err
}

func (f *franzGo) join(ctx context.Context, c command) error {
	client, err := kgo.NewClient(f.options(c, kgo.ConsumerGroup(c.topic), kgo.ConsumeTopics(c.topic),
		kgo.AutoCommitInterval(commitInterval), kgo.HeartbeatInterval(heartbeatInterval), kgo.SessionTimeout(sessionTimeout))...)
	if err != nil {
		return err
	}
	defer client.Close()
	// The client reports a lost group session as an error, and joins again.
	for ctx.Err() == nil {
		err := f.poll(ctx, client)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	return nil
}

func (*franzGo) poll(ctx context.Context, client *kgo.Client) error {
	fetches := client.PollFetches(ctx)
	fetches.EachRecord(func(r *kgo.Record) {
		var headers string
		for _, h := range r.Headers {
			headers += fmt.Sprintf("%s=%s;", h.Key, h.Value)
		}
		printRecord(r.Offset, r.Timestamp, r.Key, r.Value, headers)
	})
	return fetches.Err()
}

func (f *franzGo) produce(c command) (err error) {
	if f.producer == nil {
		f.producer, err = kgo.NewClient(f.options(c, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			return err
		}
	}
	r := &kgo.Record{Topic: c.topic, Partition: c.partition, Key: c.key, Value: c.key}
	return f.producer.ProduceSync(context.Background(), r).FirstErr()
}

type franzGoProducer struct{ *kgo.Client }

func (f *franzGo) open(c openCommand) (goProducer, error) {
	options := []kgo.Opt{
		kgo.ClientID(c.name),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryBackoff }),
	}
	if c.transactionalID != "" {
		options = append(options, kgo.TransactionalID(c.transactionalID))
	}
	client, err := kgo.NewClient(f.options(command{brokers: c.brokers}, options...)...)
	return franzGoProducer{client}, err
}

func (p franzGoProducer) send(records []outgoing, done func(key string, err error)) {
	for _, r := range records {
		record := &kgo.Record{Topic: r.topic, Partition: r.partition, Key: []byte(r.key), Value: []byte(r.key)}
		p.Produce(context.Background(), record, func(_ *kgo.Record, err error) { done(r.key, err) })
	}
}

func (p franzGoProducer) begin() error  { return p.BeginTransaction() }
func (p franzGoProducer) commit() error { return p.EndTransaction(context.Background(), kgo.TryCommit) }
func (p franzGoProducer) abort() error  { return p.EndTransaction(context.Background(), kgo.TryAbort) }
func (p franzGoProducer) close()        { p.Close() }
