package matrix

import (
	"context"
	"fmt"
	"os"

	"github.com/IBM/sarama"
)

// saramaLibrary is the driver of Sarama.
type saramaLibrary struct{ producer sarama.SyncProducer }

func (*saramaLibrary) config() *sarama.Config {
	config := sarama.NewConfig()
	config.Consumer.MaxWaitTime = fetchWait
	config.Consumer.Retry.Backoff = retryBackoff
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Interval = commitInterval
	config.Consumer.Group.Heartbeat.Interval = heartbeatInterval
	config.Consumer.Group.Session.Timeout = sessionTimeout
	config.Consumer.Group.Rebalance.Retry.Backoff = retryBackoff
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Return.Successes = true
	return config
}

func (s *saramaLibrary) read(ctx context.Context, c command) error {
	config := s.config()
	config.ClientID = c.clientID
	config.Metadata.Full = false
	config.Consumer.Fetch.Default = int32(c.fetchBytes)
	config.Consumer.Return.Errors = true
	if c.isolation == readCommitted {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	client, err := sarama.NewClient(c.brokers, config)
	if err != nil {
		return err
	}
	defer client.Close()
	offset := c.position
	switch c.from {
	case fromStart:
		offset = sarama.OffsetOldest
	case fromTime:
		offset, err = client.GetOffset(c.topic, 0, c.position)
		if err != nil {
			return err
		}
	}
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return err
	}
	partition, err := consumer.ConsumePartition(c.topic, 0, offset)
	if err != nil {
		return err
	}
	defer partition.Close()
	for {
		select {
		case m := <-partition.Messages():
			s.print(m)
		case err := <-partition.Errors():
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *saramaLibrary) join(ctx context.Context, c command) error {
	group, err := sarama.NewConsumerGroup(c.brokers, c.topic, s.config())
	if err != nil {
		return err
	}
	defer group.Close()
	// Consume returns at the end of each group session.
	for ctx.Err() == nil {
		err := group.Consume(ctx, []string{c.topic}, s)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	return nil
}

func (*saramaLibrary) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*saramaLibrary) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (s *saramaLibrary) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		s.print(m)
		session.MarkMessage(m, "")
	}
	return nil
}

func (*saramaLibrary) print(m *sarama.ConsumerMessage) {
	var headers string
	for _, h := range m.Headers {
		headers += fmt.Sprintf("%s=%s;", h.Key, h.Value)
	}
	printRecord(m.Offset, m.Timestamp, m.Key, m.Value, headers)
}

func (s *saramaLibrary) produce(c command) (err error) {
	if s.producer == nil {
		s.producer, err = sarama.NewSyncProducer(c.brokers, s.config())
		if err != nil {
			return err
		}
	}
	key := sarama.ByteEncoder(c.key)
	_, _, err = s.producer.SendMessage(&sarama.ProducerMessage{Topic: c.topic, Partition: c.partition, Key: key, Value: key})
	return err
}

type saramaProducer struct{ sarama.AsyncProducer }

func (s *saramaLibrary) open(c openCommand) (goProducer, error) {
	config := s.config()
	config.ClientID = c.name
	config.Metadata.Full = false
	config.Net.MaxOpenRequests = 1 // idempotence requires it
	config.Producer.Idempotent = true
	config.Producer.Retry.Max = producerRetries
	config.Producer.Retry.Backoff = retryBackoff
	config.Producer.Transaction.ID = c.transactionalID
	config.Producer.Transaction.Retry.Max = producerRetries
	p, err := sarama.NewAsyncProducer(c.brokers, config)
	if err != nil {
		return nil, err
	}
	go func() {
		for m := range p.Successes() {
			m.Metadata.(func(error))(nil)
		}
	}()
	go func() {
		for e := range p.Errors() {
			e.Msg.Metadata.(func(error))(e.Err)
		}
	}()
	return saramaProducer{p}, nil
}

func (p saramaProducer) send(records []outgoing, done func(key string, err error)) {
	for _, r := range records {
		key := sarama.StringEncoder(r.key)
		m := &sarama.ProducerMessage{Topic: r.topic, Partition: r.partition, Key: key, Value: key}
		m.Metadata = func(err error) { done(r.key, err) }
		p.Input() <- m
	}
}

func (p saramaProducer) begin() error  { return p.BeginTxn() }
func (p saramaProducer) commit() error { return p.CommitTxn() }
func (p saramaProducer) abort() error  { return p.AbortTxn() }
func (p saramaProducer) close()        { p.AsyncClose() }
