package shares

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
)

// Backlog is the content of a queue, in uncompressed batches.
type Backlog struct {
	Topic                   string
	Partitions              int32
	Records                 int64
	RecordBytes, BatchBytes int32
	Key                     func(record int64) []byte
}

// Write creates the topic, and spreads the records evenly over its partitions.
func (b Backlog) Write(ctx context.Context, s *peer.Server) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Addr), kgo.DefaultProduceTopic(b.Topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(b.BatchBytes),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(ctx, b.Partitions, 1, nil, b.Topic)
	if err != nil {
		return err
	}
	var first kgo.FirstErrPromise
	value := make([]byte, b.RecordBytes)
	for i := range b.Records {
		record := &kgo.Record{Partition: int32(i % int64(b.Partitions)), Key: b.Key(i), Value: value}
		client.Produce(ctx, record, first.Promise())
	}
	return first.Err()
}
