package clients

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/client/kafkaclient/compression"
)

// Producer is a client that produces to one topic.
type Producer struct {
	*kgo.Client
	topic    string
	maxBlock time.Duration
	limit    int // of the bytes in a batch
	warner   *warner
}

// AnySize means that the size of the records is not known in advance.
const AnySize = -1

// batchOverhead is an upper bound of the bytes that a batch adds to a single record without headers.
const batchOverhead = 128

// NewProducer returns a producer without connecting. largest is the size of the largest record, or
// AnySize. Java exceeds batch.size for a large record, but franz-go rejects such a record, so
// batch.size applies only if the sizes are known.
func NewProducer(c *tool.Call, p tool.Properties, topic string, largest int) (*Producer, error) {
	s := &settings{Properties: p}
	request := s.size("max.request.size", 1<<20, 1024)
	batch := s.size("batch.size", 16<<10, 512)
	limit := request
	if largest != AnySize {
		limit = int32(min(max(int(batch), largest+batchOverhead), int(request)))
	}
	opts := []kgo.Opt{
		kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation(),
		kgo.ProducerBatchMaxBytes(limit), kgo.BrokerMaxWriteBytes(request + 1024),
		kgo.MaxBufferedRecords(math.MaxInt32), kgo.MaxBufferedBytes(int(s.size("buffer.memory", 32<<20, int64(request)))),
		kgo.ProducerLinger(min(s.millis("linger.ms", 5*time.Millisecond, 0), time.Minute)),
		kgo.ProduceRequestTimeout(min(s.millis("request.timeout.ms", 30*time.Second, 100*time.Millisecond), time.Hour)),
		kgo.RecordDeliveryTimeout(s.millis("delivery.timeout.ms", 2*time.Minute, time.Second)),
		kgo.ProducerBatchCompression(s.compression()), kgo.RecordPartitioner(s.partitioner(int(batch))),
	}
	producer := &Producer{topic: topic, limit: int(limit), maxBlock: s.millis("max.block.ms", time.Minute, time.Millisecond), warner: newWarner(c)}
	if retries := s.number("retries", 0); retries > 0 && retries < math.MaxInt32 {
		opts = append(opts, kgo.WithLogger(retryLog{producer.warner}))
	}
	var err error
	producer.Client, err = open(c, s, producer.warner, append(opts, s.guarantees()...)...)
	return producer, err
}

// Fits reports whether a record certainly fits into a batch of this producer.
func (p *Producer) Fits(r *kgo.Record) bool {
	const headerOverhead = 10 // two lengths
	size := batchOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size <= p.limit
}

// retryLog is a kgo.Logger that warns about the errors after which franz-go sends a batch again. No
// hook reports them. It explains the wait to a user who has asked for a few retries only.
type retryLog struct{ warner *warner }

func (retryLog) Level() kgo.LogLevel { return kgo.LogLevelDebug }

func (l retryLog) Log(_ kgo.LogLevel, message string, values ...any) {
	if message != "produced" || len(values) == 0 {
		return
	}
	// A result has the form "retrying@OFFSET,COUNT(NAME: description)".
	if _, result, found := strings.Cut(fmt.Sprint(values[len(values)-1]), "retrying@"); found {
		_, result, _ = strings.Cut(result, "(")
		name, _, _ := strings.Cut(result, ":")
		l.warner.warnf("Got error produce response: %s; retrying", name)
	}
}

// guarantees returns the options for acknowledgements, retries, idempotence and transactions.
func (s *settings) guarantees() []kgo.Opt {
	acks := s.choice("acks", "all", "-1", "0", "1")
	retries, inFlight := s.number("retries", math.MaxInt32), s.number("max.in.flight.requests.per.connection", 5)
	// Unlike Java, franz-go counts each failed connection or metadata request as a retry, so a small
	// limit would drop records while a broker restarts. Only delivery.timeout.ms limits the retries.
	var opts []kgo.Opt
	if retries == 0 {
		opts = append(opts, kgo.RecordRetries(0))
	}
	possible := (acks == "all" || acks == "-1") && retries > 0
	id, transactional := s.Properties["transactional.id"]
	if !possible && (transactional || s.enabled("enable.idempotence", false)) {
		s.err = tool.Failf("Must set acks to all and retries to non-zero in order to use the idempotent producer.")
	}
	if transactional {
		return append(opts, kgo.TransactionalID(id), kgo.TransactionTimeout(s.millis("transaction.timeout.ms", time.Minute, 0)))
	}
	if possible && s.enabled("enable.idempotence", true) {
		return append(opts, kgo.AllowIdempotentProduceCancellation()) // or delivery.timeout.ms would not apply to a record that was sent
	}
	required := map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck(), "-1": kgo.AllISRAcks(), "all": kgo.AllISRAcks()}[acks]
	return append(opts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(required), kgo.MaxProduceRequestsInflightPerBroker(int(max(inFlight, 1))))
}

func (s *settings) compression() kgo.CompressionCodec {
	codec, _ := compression.Codec(s.choice("compression.type", "none", "gzip", "snappy", "lz4", "zstd")) // choice reports an invalid name
	return codec
}

func (s *settings) partitioner(batchBytes int) kgo.Partitioner {
	switch ClassName(s.Properties["partitioner.class"]) {
	case "RoundRobinPartitioner":
		return kgo.RoundRobinPartitioner()
	case "", "DefaultPartitioner":
	default:
		s.invalid("partitioner.class", "only RoundRobinPartitioner is supported, because other classes require Java code")
	}
	return kgo.UniformBytesPartitioner(batchBytes, s.enabled("partitioner.adaptive.partitioning.enable", true), !s.enabled("partitioner.ignore.keys", false), nil)
}

// AwaitTopic waits for at most max.block.ms until the topic exists, as Java does before the first
// record. It asks the broker to create a missing topic.
func (p *Producer) AwaitTopic(ctx context.Context) error {
	late := &adminclient.Error{Code: kerr.RequestTimedOut, Message: fmt.Sprintf("Topic %s not present in metadata after %d ms.", p.topic, p.maxBlock.Milliseconds())}
	ctx, cancel := context.WithTimeoutCause(ctx, p.maxBlock, late)
	defer cancel()
	for attempt := 0; ; attempt++ {
		if err := reach(ctx, p.Client, p.warner); err != nil {
			return err
		}
		req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &p.topic}}, AllowAutoTopicCreation: true}
		if resp, err := req.RequestWith(ctx, p.Client); err == nil && len(resp.Topics) == 1 {
			if err = kerr.ErrorForCode(resp.Topics[0].ErrorCode); err == nil || !kerr.IsRetriable(err) {
				return Explain(err)
			}
			if attempt >= 10 { // an automatic creation takes a moment
				p.warner.warnf("Error while fetching metadata of topic %s: %v", p.topic, err)
			}
		}
		_ = sleep.For(ctx, retryBackoff)
	}
}

// Finish sends the buffered records and closes the producer. delivery.timeout.ms limits the wait.
func (p *Producer) Finish() {
	_ = p.Flush(context.Background()) // only a canceled context fails; each record reports its own result
	p.Close()
}
