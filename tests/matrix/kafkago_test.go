package matrix

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"
)

// kafkaGoMaxWait is longer than fetchWait, because kafka-go also uses it as the timeout of the response.
const kafkaGoMaxWait = 2 * time.Second

// kafkaGo is the driver of kafka-go.
type kafkaGo struct{ producer *kafka.Writer }

func (k *kafkaGo) read(ctx context.Context, c command) error {
	config := kafka.ReaderConfig{
		Brokers:  c.brokers,
		Topic:    c.topic,
		Dialer:   &kafka.Dialer{ClientID: c.clientID},
		MinBytes: 1,
		MaxBytes: c.fetchBytes,
		MaxWait:  kafkaGoMaxWait,
	}
	if c.isolation == readCommitted {
		config.IsolationLevel = kafka.ReadCommitted
	}
	reader := kafka.NewReader(config)
	// Close waits for the pending fetch, which must not delay the next read.
	context.AfterFunc(ctx, func() { reader.Close() })
	var err error
	switch c.from {
	case fromOffset:
		err = reader.SetOffset(c.position)
	case fromTime:
		err = reader.SetOffsetAt(ctx, time.UnixMilli(c.position))
	}
	for err == nil {
		_, err = k.next(ctx, reader)
	}
	return err
}

func (k *kafkaGo) join(ctx context.Context, c command) error {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers:           c.brokers,
		Topic:             c.topic,
		GroupID:           c.topic,
		MaxWait:           kafkaGoMaxWait,
		CommitInterval:    commitInterval,
		HeartbeatInterval: heartbeatInterval,
		SessionTimeout:    sessionTimeout,
		JoinGroupBackoff:  retryBackoff,
	})
	defer reader.Close()
	// The reader returns some errors that it recovers from.
	for ctx.Err() == nil {
		m, err := k.next(ctx, reader)
		if err == nil {
			err = reader.CommitMessages(ctx, m)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	return nil
}

// next prints the next record.
func (*kafkaGo) next(ctx context.Context, reader *kafka.Reader) (kafka.Message, error) {
	m, err := reader.FetchMessage(ctx)
	if err != nil {
		return m, err
	}
	var headers string
	for _, h := range m.Headers {
		headers += fmt.Sprintf("%s=%s;", h.Key, h.Value)
	}
	printRecord(m.Offset, m.Time, m.Key, m.Value, headers)
	return m, nil
}

func (k *kafkaGo) produce(c command) error {
	if k.producer == nil {
		k.producer = &kafka.Writer{
			Addr:         kafka.TCP(c.brokers...),
			Transport:    &kafka.Transport{MetadataTTL: retryBackoff},
			Balancer:     kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return m.Partition }),
			RequiredAcks: kafka.RequireAll,
			BatchSize:    1,
		}
	}
	return k.producer.WriteMessages(context.Background(), kafka.Message{Topic: c.topic, Partition: int(c.partition), Key: c.key, Value: c.key})
}

type kafkaGoProducer struct {
	writer    *kafka.Writer
	transport *kafka.Transport
}

func (*kafkaGo) open(c openCommand) (goProducer, error) {
	transport := &kafka.Transport{ClientID: c.name, MetadataTTL: time.Second, MetadataTopics: c.topics}
	writer := &kafka.Writer{
		Addr:            kafka.TCP(c.brokers...),
		Transport:       transport,
		Balancer:        kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return m.Partition }),
		RequiredAcks:    kafka.RequireAll,
		BatchTimeout:    time.Millisecond,
		MaxAttempts:     producerRetries,
		WriteBackoffMax: retryBackoff,
	}
	return kafkaGoProducer{writer: writer, transport: transport}, nil
}

func (p kafkaGoProducer) send(records []outgoing, done func(key string, err error)) {
	var messages []kafka.Message
	for _, r := range records {
		key := []byte(r.key)
		messages = append(messages, kafka.Message{Topic: r.topic, Partition: int(r.partition), Key: key, Value: key})
	}
	go func() {
		err := p.writer.WriteMessages(context.Background(), messages...)
		each, separate := errors.AsType[kafka.WriteErrors](err)
		for i, r := range records {
			if separate {
				err = each[i]
			}
			done(r.key, err)
		}
	}()
}

func (kafkaGoProducer) begin() error  { return errors.ErrUnsupported }
func (kafkaGoProducer) commit() error { return errors.ErrUnsupported }
func (kafkaGoProducer) abort() error  { return errors.ErrUnsupported }

func (p kafkaGoProducer) close() {
	p.writer.Close()
	p.transport.CloseIdleConnections()
}

// If all records before the end of a log are gone, kafka-go must not rewind to the deleted offset 1. Its Reader
// would never leave that offset.
func TestKafkaGoStaysInALogWithoutRecords(t *testing.T) {
	t.Parallel()
	const seedWithTrailingGap = 3
	h := generate(seedWithTrailingGap)
	start := h.log.stable() - 1
	h.steps = append(h.steps, deleteRecords{before: start})
	s := startMoldau(t, h.encrypted)
	err := s.write(t.Context(), h)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := kafka.DialLeader(t.Context(), "tcp", s.cluster.Node(1).Address, h.topic(), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = conn.Seek(start, kafka.SeekAbsolute|kafka.SeekDontCheck)
	if err != nil {
		t.Fatal(err)
	}
	response := conn.ReadBatchWith(kafka.ReadBatchConfig{MinBytes: 1, MaxBytes: segmentBytes, IsolationLevel: kafka.ReadCommitted})
	defer response.Close()
	_, err = response.ReadMessage()
	if !errors.Is(err, io.EOF) || response.Offset() < start {
		t.Errorf("got %v at offset %d, want the end of the response at offset %d or later", err, response.Offset(), start)
	}
}
