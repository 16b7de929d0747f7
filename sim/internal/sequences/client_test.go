package sequences

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	group = "readers"
	// patience limits each wait, in virtual time.
	patience = 30 * time.Second
)

// retry calls f until it succeeds, or returns its error after a time limit.
func retry(limit time.Duration, f func() error) error {
	deadline := time.Now().Add(limit)
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := f()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause) // virtual time
	}
}

// client sends single requests. It does not use the producer and the consumer of franz-go, whose
// mutexes can stop virtual time.
type client struct {
	*admin.Client
	ctx context.Context
	adm *kadm.Client
}

func connect(ctx context.Context, network transport.Network, id int32) *client {
	raw, err := kgo.NewClient(kgo.SeedBrokers(fmt.Sprintf("n%d:9092", id)), kgo.Dialer(world.Net{Network: network, Base: simcore.ProcessTime{}}.Dial),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.DisableClientMetrics())
	if err != nil {
		panic(err) // the options are constant
	}
	return &client{Client: admin.NewClient(raw, patience), ctx: ctx, adm: kadm.NewClient(raw)}
}

// metadata describes all topics, and does not use the client's cache.
func (c *client) metadata() (*kmsg.MetadataResponse, error) {
	return kmsg.NewPtrMetadataRequest().RequestWith(c.ctx, c.Kafka())
}

// leader returns a partition's leader and its topic's ID.
func (c *client) leader(topic string, partition int32) (*kgo.Broker, [16]byte, error) {
	m, err := c.metadata()
	for i := 0; err == nil && i < len(m.Topics); i++ {
		for _, p := range m.Topics[i].Partitions {
			if *m.Topics[i].Topic == topic && p.Partition == partition && p.Leader >= 0 {
				return c.Kafka().Broker(int(p.Leader)), m.Topics[i].TopicID, nil
			}
		}
	}
	return nil, [16]byte{}, cmp.Or(err, fmt.Errorf("partition %s-%d has no leader", topic, partition))
}

// written is one batch.
type written struct {
	topic     string
	partition int32
	records   []record
}

// producer is idempotent, so a request can be repeated.
type producer struct {
	transactionalID *string
	id              int64
	epoch           int16
	sequences       map[string]int32
	// pending has the batches of the open transaction.
	pending []written
}

func (c *client) newProducer(transactionalID *string) (*producer, error) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = transactionalID, 900_000
	resp, err := req.RequestWith(c.ctx, c.Kafka())
	if err != nil {
		return nil, err
	}
	return &producer{transactionalID: transactionalID, id: resp.ProducerID, epoch: resp.ProducerEpoch, sequences: map[string]int32{}}, kerr.ErrorForCode(resp.ErrorCode)
}

func (p *producer) encode(list []record, sequence int32) ([]byte, error) {
	b := records.Batch{LeaderEpoch: -1, ProducerID: p.id, ProducerEpoch: p.epoch, BaseSequence: sequence, Transactional: p.transactionalID != nil}
	for _, r := range list {
		one := records.Record{TimestampMs: time.Now().UnixMilli(), Key: []byte(r.key)}
		if r.value != "" {
			one.Value = []byte(r.value)
		}
		b.Records = append(b.Records, one)
	}
	return new(records.Writer).Write(&b)
}

// produce writes a batch, and sets the offsets of its records.
func (c *client) produce(p *producer, w written) error {
	leader, id, err := c.leader(w.topic, w.partition)
	if err != nil {
		return err
	}
	name := fmt.Sprint(id, w.partition)
	batch, err := p.encode(w.records, p.sequences[name])
	if err != nil {
		return err
	}
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks, req.TimeoutMillis = p.transactionalID, -1, 5000
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: w.topic, TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: w.partition, Records: batch}},
	}}
	resp, err := req.RequestWith(c.ctx, leader)
	if err != nil {
		return err
	}
	result := resp.Topics[0].Partitions[0]
	if result.ErrorCode != 0 {
		return kerr.ErrorForCode(result.ErrorCode)
	}
	p.sequences[name] += int32(len(w.records))
	for i := range w.records {
		w.records[i].offset = result.BaseOffset + int64(i)
	}
	return nil
}

func (c *client) endTransaction(p *producer, commit bool) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = *p.transactionalID, p.id, p.epoch, commit
	resp, err := req.RequestWith(c.ctx, c.Kafka())
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

func (c *client) logStart(topic string, partition int32) (int64, error) {
	leader, _, err := c.leader(topic, partition)
	if err != nil {
		return 0, err
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: -2}}}}
	resp, err := req.RequestWith(c.ctx, leader)
	if err != nil {
		return 0, err
	}
	result := resp.Topics[0].Partitions[0]
	return result.Offset, kerr.ErrorForCode(result.ErrorCode)
}

// explainOpen returns the error for an open transaction.
func (c *client) explainOpen(topic string, partition int32, offset int64) error {
	producers, _ := c.adm.DescribeProducers(c.ctx, kadm.TopicsSet{topic: {partition: {}}})
	transactions, _ := c.adm.DescribeTransactions(c.ctx, "writer")
	return fmt.Errorf("a transaction is open at offset %d of partition %d: %+v, %+v", offset, partition, producers.SortedProducers(), transactions)
}

// read consumes all topics as read_committed. An open transaction is an error unless mayBeOpen is set.
func (c *client) read(mayBeOpen bool) (contents, error) {
	m, err := c.metadata()
	if err != nil {
		return nil, err
	}
	found := contents{}
	for _, t := range m.Topics {
		if t.IsInternal {
			continue
		}
		f := &foundTopic{partitions: make([]foundPartition, len(t.Partitions))}
		found[*t.Topic] = f
		for i := 0; i < len(f.partitions) && f.err == nil; i++ {
			f.partitions[i], f.err = c.readPartition(*t.Topic, int32(i))
			if f.err == nil && !mayBeOpen && f.partitions[i].openAt != endless {
				f.err = c.explainOpen(*t.Topic, int32(i), f.partitions[i].openAt)
			}
		}
	}
	if len(found) == 0 {
		return found, nil
	}
	offsets, err := c.adm.FetchOffsets(c.ctx, group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, err
	}
	for name, f := range found {
		o, _ := offsets.Lookup(name, 0)
		f.position = max(o.At, 0)
	}
	return found, nil
}

func (c *client) readPartition(topic string, partition int32) (found foundPartition, err error) {
	offset, err := c.logStart(topic, partition)
	if err != nil {
		return found, err
	}
	leader, id, err := c.leader(topic, partition)
	for err == nil {
		var resp *kmsg.FetchResponse
		resp, err = fetchRequest(topic, id, partition, offset).RequestWith(c.ctx, leader)
		if err != nil || resp.ErrorCode != 0 {
			return found, cmp.Or(err, errors.New("the fetch request failed"))
		}
		p := &resp.Topics[0].Partitions[0]
		fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted()}, p, kgo.DefaultDecompressor(), nil)
		for _, r := range fetched.Records {
			found.records = append(found.records, record{offset: r.Offset, key: string(r.Key), value: string(r.Value)})
		}
		switch {
		case fetched.Err != nil:
			err = fetched.Err
		case next >= p.LastStableOffset:
			found.openAt = endless
			if p.LastStableOffset < p.HighWatermark {
				found.openAt = p.LastStableOffset
			}
			return found, nil
		case next == offset:
			err = errors.New("the fetch makes no progress")
		}
		offset = next
	}
	return found, fmt.Errorf("partition %d, offset %d: %w", partition, offset, err)
}

func fetchRequest(topic string, id [16]byte, partition int32, offset int64) *kmsg.FetchRequest {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel, req.MinBytes, req.MaxWaitMillis = 1, 1, 20
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}
