package producer

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/kafkaclient/newtopic"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

// RecordBytes estimates the memory of a Record and of its report, without its key and value.
const RecordBytes = 320

// Record is a record and the result of writing it.
type Record struct {
	Key, Value []byte
	Headers    []kmsg.Header
	Timestamp  int64
	// Partition is set by Produce, unless Pinned is true.
	Partition int32
	Pinned    bool

	Offset int64
	// Err is the reason why the record was not acknowledged. Produce skips a record that has an error.
	Err error
}

// Config configures a Producer.
type Config struct {
	Clock           clock.Clock
	Compressor      kgo.Compressor // nil for no compression
	RecordBytesMax  int
	DeliveryTimeout time.Duration
	// Written and Failed count records.
	Written, Failed prometheus.Counter
}

// Producer writes records for all callers. It is safe for concurrent use.
type Producer struct {
	config   Config
	sessions sessions
	byKey    kgo.TopicPartitioner // has no state for records with a key
	turn     atomic.Uint32        // selects the partition for records without a key
}

// New returns a Producer.
func New(config Config) *Producer {
	return &Producer{config: config, byKey: kgo.StickyKeyPartitioner(nil).ForTopic("")}
}

// Now returns the timestamp for new records.
func (p *Producer) Now() int64 { return p.config.Clock.Wall() }

func backoff() retry.Backoff { return retry.Between(20*time.Millisecond, 500*time.Millisecond) }

// Produce writes the records that build returns, and sets their results. It calls build only if the topic
// exists, so that a mistyped topic registers no schema. If it returns an error, it has written nothing.
func (p *Producer) Produce(ctx context.Context, client *kgo.Client, name string, build func() ([]Record, error)) ([]Record, error) {
	ctx, cancel := timeout.Context(ctx, p.config.Clock, p.config.DeliveryTimeout)
	defer cancel()
	age := p.sessions.metadataAge(metadata.Recent)
	topic, err := p.find(ctx, client, name, age)
	if err != nil {
		return nil, err
	}
	records, err := build()
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(records, func(r Record) bool { return r.Pinned && int(r.Partition) >= len(topic.Partitions) }) {
		if topic, err = metadata.Topic(ctx, client, name, metadata.Fresh); err != nil {
			return nil, err
		}
	}
	s, err := p.sessions.take(ctx, client, p.config.Clock, topic)
	if err != nil {
		return nil, err
	}
	pending := make([]*Record, len(records))
	for i := range records {
		pending[i] = &records[i]
	}
	d := delivery{
		config: &p.config, client: client, topic: topic, age: age, sessions: &p.sessions, session: s,
		queues: p.distribute(topic, pending, s), distribute: p.distribute,
	}
	d.run(ctx)
	p.sessions.put(d.session)
	failed := 0
	for i := range records {
		if records[i].Err != nil {
			failed++
		}
	}
	p.config.Written.Add(float64(len(records) - failed))
	p.config.Failed.Add(float64(failed))
	return records, nil
}

// find returns a topic. It lets the cluster create a missing topic, as Kafka's producer does.
func (p *Producer) find(ctx context.Context, client *kgo.Client, name string, age time.Duration) (*kmsg.MetadataResponseTopic, error) {
	topic, err := metadata.Topic(ctx, client, name, age)
	if err == nil || !metadata.ValidName(name) {
		return topic, err
	}
	topic, err = newtopic.Await(ctx, p.config.Clock, client, name)
	if err == nil {
		metadata.SortPartitions(topic)
	}
	return topic, err
}

// distribute assigns the records to partitions. Keys are hashed as in Kafka's Java producer.
func (p *Producer) distribute(topic *kmsg.MetadataResponseTopic, records []*Record, s *session) (queues []*queue) {
	keyless := p.nextAvailable(topic)
	byPartition := map[int32]*queue{}
	var keyed kgo.Record
	for _, r := range records {
		switch {
		case r.Pinned:
		case r.Key == nil || len(topic.Partitions) <= 1:
			r.Partition = keyless
		default:
			keyed.Key = r.Key
			r.Partition = int32(p.byKey.Partition(&keyed, len(topic.Partitions)))
		}
		switch {
		case r.Err != nil:
		case metadata.Partition(topic, r.Partition) == nil:
			r.Err = wire.Errorf(wire.NoPartition, "Topic %s has no partition %d.", *topic.Topic, r.Partition)
		case r.size() > p.config.RecordBytesMax:
			r.Err = wire.Errorf(wire.KafkaBadRequest, "The record has %d bytes, but producer.max.request.size is %d.", r.size(), p.config.RecordBytesMax)
		default:
			q := byPartition[r.Partition]
			if q == nil {
				q = &queue{partition: r.Partition, sequence: s.sequence(topic, r.Partition), countMax: len(records)}
				byPartition[r.Partition] = q
				queues = append(queues, q)
			}
			q.records = append(q.records, r)
		}
	}
	return queues
}

// nextAvailable returns a partition for records without a key, and prefers one that has a leader.
func (p *Producer) nextAvailable(topic *kmsg.MetadataResponseTopic) int32 {
	// The multiplicative hash spreads each topic's records even if requests alternate between topics.
	first := int(uint64(p.turn.Add(1)*0x9e3779b9) * uint64(len(topic.Partitions)) >> 32)
	for i := range topic.Partitions {
		if candidate := &topic.Partitions[(first+i)%len(topic.Partitions)]; candidate.Leader >= 0 {
			return candidate.Partition
		}
	}
	return int32(first)
}
