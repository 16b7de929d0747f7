package matrix

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// transactionTimeoutMs keeps the open transactions of a history open until the test ends.
const transactionTimeoutMs = 24 * 3_600_000

// These are the special timestamps of a ListOffsets request.
const (
	latestOffset        = -1
	earliestLocalOffset = -4
)

// writer writes one history to a topic. It builds the requests itself, so that the seed determines each batch.
type writer struct {
	*system
	client   *kgo.Client
	topic    string
	topicID  [16]byte
	leader   int32
	sessions [producers]session
}

// session is the state of one instance of a producer.
type session struct {
	id       int64
	epoch    int16
	sequence int32
}

// write creates the topic of a history, and runs its steps.
func (s *system) write(ctx context.Context, h *history) error {
	// In these versions of the requests, a producer's epoch changes only when the producer is replaced.
	client, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Address()), kgo.MaxVersions(kversion.V3_7_0()),
		kgo.RequestTimeoutOverhead(waitTimeout), kgo.ProduceRequestTimeout(waitTimeout))
	if err != nil {
		return err
	}
	defer client.Close()
	w := &writer{system: s, client: client, topic: h.topic(), leader: 1}
	w.sessions[plainProducer] = session{id: -1, epoch: -1, sequence: -1}
	for i, next := range append([]step{createTopic{expireTombstones: h.expireTombstones}}, h.steps...) {
		stepCtx, cancel := context.WithTimeout(ctx, waitTimeout)
		err := next.run(stepCtx, w)
		cancel()
		if err != nil {
			return fmt.Errorf("write seed %d, step %d (%T): %w", h.seed, i, next, err)
		}
	}
	return nil
}

// createTopic is the first step of every history.
type createTopic struct{ expireTombstones bool }

func (s createTopic) run(ctx context.Context, w *writer) error {
	properties := []string{
		fmt.Sprint("segment.ms=", segmentMs),
		fmt.Sprint("segment.bytes=", segmentBytes),
		"min.cleanable.dirty.ratio=0",
		"retention.ms=-1",
		"message.timestamp.after.max.ms=9223372036854775807",
	}
	if s.expireTombstones {
		properties = append(properties, "delete.retention.ms=0")
	}
	topic := kmsg.CreateTopicsRequestTopic{Topic: w.topic, NumPartitions: -1, ReplicationFactor: -1}
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{w.leader}}}
	for _, property := range properties {
		name, value, _ := strings.Cut(property, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, w.client)
	if err != nil {
		return err
	}
	err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	if err != nil {
		return err
	}
	w.topicID = resp.Topics[0].TopicID
	return w.awaitMetadata(ctx, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader == w.leader })
}

// retry repeats a request while it returns a temporary Kafka error.
func retry(ctx context.Context, request func() error) error {
	return wait.Until(ctx, func() error {
		err := request()
		if err == nil || kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions) {
			return err
		}
		return wait.Abort(err)
	})
}

// transactionalID returns nil for a producer that is not transactional.
func (w *writer) transactionalID(producer int) *string {
	if producer < firstTransactional {
		return nil
	}
	return new(fmt.Sprint(w.topic, "-", producer))
}

// configure sets topic properties of the form name=value.
func (w *writer) configure(ctx context.Context, properties ...string) error {
	var changes []kadm.AlterConfig
	for _, property := range properties {
		name, value, _ := strings.Cut(property, "=")
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	resp, err := kadm.NewClient(w.client).AlterTopicConfigs(ctx, changes, w.topic)
	if err != nil {
		return err
	}
	if resp[0].Err != nil {
		return fmt.Errorf("set %s: %w: %s", properties, resp[0].Err, resp[0].ErrMessage)
	}
	return nil
}

// awaitOffset waits until the offset for a special timestamp has reached want.
func (w *writer) awaitOffset(ctx context.Context, timestamp, want int64) error {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Timestamp = timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: w.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
	return wait.Until(ctx, func() error {
		resp, err := req.RequestWith(ctx, w.client.Broker(int(w.leader)))
		if err != nil {
			return err
		}
		got := resp.Topics[0].Partitions[0]
		return wait.Expect(got.Offset >= want, "timestamp %d has offset %d and error %d, want offset %d", timestamp, got.Offset, got.ErrorCode, want)
	})
}

// awaitMetadata waits until the partition's metadata meets a condition on every broker.
func (w *writer) awaitMetadata(ctx context.Context, done func(kmsg.MetadataResponseTopicPartition) bool) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &w.topic}}
	return wait.Until(ctx, func() error {
		for id := 1; id <= brokers; id++ {
			resp, err := req.RequestWith(ctx, w.client.Broker(id))
			if err != nil {
				return err
			}
			partitions := resp.Topics[0].Partitions
			if len(partitions) == 0 || !done(partitions[0]) {
				return fmt.Errorf("broker %d reports the partitions %+v", id, partitions)
			}
		}
		return nil
	})
}

// futureStartMs returns the time at which the histories start. It is in the future, because transaction markers
// get the broker's time. A lookup by timestamp would find a marker that is newer than the records after it.
func futureStartMs() int64 { return time.Now().Add(24 * time.Hour).UnixMilli() }

// encodeBatch returns the record batch of a step.
func encodeBatch(s produce, producer session, startMs int64) ([]byte, error) {
	const (
		transactionalFlag = 0x10
		lengthEnd         = 12
		crcEnd            = 21
	)
	batch := kmsg.RecordBatch{
		Magic:           2,
		LastOffsetDelta: int32(len(s.records) - 1),
		FirstTimestamp:  startMs + s.records[0].timeMs,
		ProducerID:      producer.id,
		ProducerEpoch:   producer.epoch,
		FirstSequence:   producer.sequence,
		NumRecords:      int32(len(s.records)),
	}
	for i, r := range s.records {
		encoded := kmsg.Record{
			TimestampDelta64: r.timeMs - s.records[0].timeMs,
			OffsetDelta:      int32(i),
			Key:              []byte(r.key),
			Value:            r.value,
			Headers:          r.headers,
		}
		body := encoded.AppendTo(nil)[1:] // without the length, which is still zero
		batch.Records = append(binary.AppendVarint(batch.Records, int64(len(body))), body...)
		batch.MaxTimestamp = max(batch.MaxTimestamp, startMs+r.timeMs)
	}
	compressor, err := kgo.DefaultCompressor(s.codec)
	if err != nil {
		return nil, err
	}
	if compressor != nil {
		compressed, codec := compressor.Compress(new(bytes.Buffer), batch.Records)
		batch.Records = compressed
		batch.Attributes = int16(codec)
	}
	if s.producer >= firstTransactional {
		batch.Attributes |= transactionalFlag
	}
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[lengthEnd-4:], uint32(len(b)-lengthEnd))
	binary.BigEndian.PutUint32(b[crcEnd-4:], crc32.Checksum(b[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return b, nil
}
