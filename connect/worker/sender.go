package worker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
	"github.com/moldau/moldau/internal/client/kafkaclient/violation"
)

const (
	// recordOverhead is the maximum size of a record or header in addition to its contents.
	recordOverhead = 32
	// batchOverhead is the size that a batch may have in addition to its records.
	batchOverhead = 128
	// recordBytesMax is the client's limit for a record, unless max.request.size is set.
	recordBytesMax = 64 << 20
)

// producerOpts returns the client options that a sender requires. The window limits the size of a
// batch, so only the topic limits the size of a record.
//
// As in Kafka Connect, a write is retried without a time limit. The client's delivery timeout cannot
// be used, because it counts from the record's timestamp, and so rejects every old record.
// task.watchWrites reports a write that takes long.
func producerOpts() []kgo.Opt {
	return []kgo.Opt{
		kgo.ProducerBatchMaxBytes(recordBytesMax), kgo.ProducerLinger(5 * time.Millisecond), topicchange.Option(),
	}
}

// sender produces the records of a source, or the dead letters of a sink. It sends a record alone
// if the topic may reject the record, and sends nothing after a failure. The records behind a
// rejected record are therefore not written again at each restart.
type sender struct {
	client  *kgo.Client
	account account
	backlog *backlog
	window  window
	// isolate is the number of bytes for which each record is still sent alone.
	isolate int
	// growth is nil if the window keeps its size.
	growth *growth

	mu  sync.Mutex
	err error // the first failure
}

// prepare creates a topic if necessary, and limits the batches to the topic's max.message.bytes.
func (s *sender) prepare(ctx context.Context, topic string, g topicGroup) error {
	if err := s.createTopic(ctx, topic, g); err != nil {
		return err
	}
	// Without the DescribeConfigs permission, the default limit applies.
	described, _ := kadm.NewClient(s.client).DescribeTopicConfigs(ctx, topic)
	for _, resource := range described {
		for _, config := range resource.Configs {
			if n, err := strconv.Atoi(config.MaybeValue()); err == nil && config.Key == "max.message.bytes" {
				s.window.shrink(n - batchOverhead)
			}
		}
	}
	if s.growth != nil {
		s.growth.batchBytes.Store(topic, s.window.capacity()+batchOverhead)
	}
	return nil
}

// send produces a record asynchronously and reports whether the record is sent alone. done receives
// the result. If done returns an error, all later calls of send fail with that error.
func (s *sender) send(ctx context.Context, r *kgo.Record, done func(err error, alone bool) error) (alone bool, err error) {
	size := len(r.Key) + len(r.Value) + recordOverhead
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value) + recordOverhead
	}
	if s.isolate > 0 {
		s.isolate -= size
		size = max(size, windowBytes)
	}
	if s.window.try(size) != nil {
		s.stopLingering(ctx)
		waited := s.growth.waiting(&s.window)
		if err := s.window.enter(ctx, size); err != nil {
			return false, err
		}
		if size < s.window.capacity() {
			waited()
		}
	}
	if err := s.failure(); err != nil {
		s.window.leave(size)
		return false, err
	}
	alone = size >= s.window.capacity()
	client := s.client
	if alone && s.growth != nil {
		if client, err = s.growth.clientForLarge(); err != nil {
			s.window.leave(size)
			return false, err
		}
	}
	writes := s.backlog.add()
	client.Produce(r.Context, r, func(r *kgo.Record, err error) {
		writes.Add(-1)
		defer s.window.leave(size)                       // only after the failure is visible to the next record
		if err != nil && (alone || s.failure() == nil) { // not for each record of a rejected batch
			err = violation.Explain(ctx, s.client, r.Topic, err)
		}
		if err = done(s.explainWrite(r, err), alone); err != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.err == nil {
				s.err = err
			}
		}
	})
	if client != s.client { // callers flush only s.client
		return alone, client.Flush(ctx)
	}
	return alone, nil
}

// stopLingering makes the client send its batches immediately. It is for times at which no record can join them,
// as while the window is full.
func (s *sender) stopLingering(ctx context.Context) {
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	_ = s.client.Flush(canceled) // it starts the requests, and then returns the context's error
}

// failure returns the error of the first record that failed, or nil.
func (s *sender) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// explainWrite adds the topic and the remedy to the error of a write.
func (s *sender) explainWrite(r *kgo.Record, err error) error {
	switch {
	case err == nil:
		return nil
	case topicchange.IsDeleted(err):
		return fmt.Errorf("write to topic %s: %w", r.Topic, topicchange.Explain(err))
	case errors.Is(err, kerr.MessageTooLarge):
		return fmt.Errorf("write to topic %s: increase the topic's max.message.bytes for a record of %d bytes: %w", r.Topic, len(r.Key)+len(r.Value), err)
	case errors.Is(err, kerr.InvalidRecord) && r.Key == nil:
		return fmt.Errorf("write to topic %s: if the topic is compacted, give the records a key, "+
			"or set its cleanup.policy to delete: %w", r.Topic, err)
	}
	return fmt.Errorf("write to topic %s: %w", r.Topic, s.account.explainDenied(err, acl.Write, r.Topic))
}

// isRecordError reports whether the cluster rejected a batch because of one of its records.
func isRecordError(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) || errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp)
}
