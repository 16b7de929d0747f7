package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
)

// AnyPartition is the Partition of a record that is partitioned by its key.
const AnyPartition = -1

// Item is a record to send, with the job's own data about it.
type Item[T any] struct {
	*kgo.Record
	// Source describes where the record comes from, in the error that rejects it.
	Source T
}

// Send produces records in steps. It calls acked in each step, to update the Record and to return further notes.
// They are committed with the step's records. If a broker rejects a record, Send commits the others that have been
// written, and returns the error. After any error, the job must end.
func Send[T fmt.Stringer](ctx context.Context, s *Session, items []Item[T], acked func([]T) ([]Note, error)) error {
	for len(items) > 0 {
		n := min(len(items), StepRecordsMax)
		if s.Rate > 0 {
			n = min(n, max(s.Rate/10, 1))
		}
		n = fitting(ctx, s.Limits, items[:n])
		began := s.Clock.Mono()
		err := cmp.Or(ctx.Err(), s.CheckTopic(ctx))
		if err == nil {
			err = step(s, items[:n], acked)
		}
		if err != nil {
			return err
		}
		s.report(Running)
		items = items[n:]
		if s.Rate > 0 {
			due := began.Add(time.Duration(n) * time.Second / time.Duration(s.Rate))
			s.Clock.Sleep(due.Sub(s.Clock.Mono()), ctx.Done())
		}
	}
	return nil
}

func step[T fmt.Stringer](s *Session, items []Item[T], acked func([]T) ([]Note, error)) error {
	defer s.limitStep()()
	if s.Lock != "" {
		err := s.producer.BeginTransaction()
		if err != nil {
			return s.explain(err)
		}
	}
	before := s.Clone()
	result := outcome[T]{session: s}
	result.produceInRounds(items, roundRecordsMax)
	var notes []Note
	var err error
	if s.Lock == "" || result.unknown == nil {
		for _, item := range result.acked {
			s.Sent++
			s.To[item.Topic]++
		}
		notes, err = acked(result.sources())
	}
	err = cmp.Or(result.unknown, err)
	if s.Lock != "" {
		err = s.endStep(notes, len(result.acked) > 0, err)
		if err != nil {
			s.Record = before
		}
	}
	return s.explain(cmp.Or(err, result.rejection))
}

// endStep commits the transaction of a step, or aborts it after a failure.
func (s *Session) endStep(notes []Note, hasRecords bool, failure error) error {
	if s.Group != "" {
		notes = append(notes, Note{Group: s.Group, Value: s.Record})
	}
	for _, note := range notes {
		if failure == nil && hasRecords {
			failure = s.stage(s.life, note)
		}
	}
	commit := failure == nil && hasRecords
	err := s.producer.EndTransaction(s.life, kgo.TransactionEndTry(commit))
	if err != nil || failure != nil {
		s.current = false
	}
	return cmp.Or(failure, err)
}

func (s *Session) explain(err error) error {
	switch {
	case err != nil && s.life.Err() != nil:
		return fmt.Errorf("the cluster has not completed a write in %s: check its health", stepTimeout)
	case errors.Is(err, kerr.ProducerFenced), errors.Is(err, kerr.InvalidProducerEpoch):
		return errors.New("another process has taken over, or a transaction has timed out: continue the job")
	case isAccessDenied(err):
		return &AccessError{s.Topic}
	}
	return err
}

// outcome is the result of producing the records of one step.
type outcome[T fmt.Stringer] struct {
	session   *Session
	acked     []Item[T]
	rejection error // of the first record that is certainly not written
	unknown   error // of the first record that may or may not be written
}

func (o *outcome[T]) sources() []T {
	sources := make([]T, len(o.acked))
	for i, item := range o.acked {
		sources[i] = item.Source
	}
	return sources
}

// produce splits a batch that the broker rejects because of its size or of one record, until it has found that
// record.
func (o *outcome[T]) produce(items []Item[T]) {
	s := o.session
	records := make([]*kgo.Record, len(items))
	for i, item := range items {
		records[i] = item.Record
	}
	failures := map[*kgo.Record]error{}
	for _, result := range s.producer.ProduceSync(s.life, records...) {
		if result.Err != nil {
			failures[result.Record] = result.Err
		}
	}
	var again []Item[T]
	for _, item := range items {
		err := failures[item.Record]
		isOfRecord := errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.InvalidRecord)
		isOfTopic := errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.PolicyViolation)
		switch {
		case err == nil:
			o.acked = append(o.acked, item)
		case isOfRecord && len(items) > 1:
			again = append(again, item)
		case !isOfRecord && !isOfTopic:
			o.unknown = cmp.Or(o.unknown, fmt.Errorf("topic %s: %w", item.Topic, err))
		case o.rejection == nil:
			err = admin.NewClient(s.Client, stepTimeout).ExplainProduce(s.life, item.Topic, err)
			o.rejection = fmt.Errorf("topic %s rejects %s: %w", item.Topic, item.Source, err)
		}
	}
	o.produceInRounds(again, (len(items)+1)/2)
}

// produceInRounds stops after the first round that fails.
func (o *outcome[T]) produceInRounds(items []Item[T], size int) {
	for round := range slices.Chunk(items, size) {
		if o.rejection == nil && o.unknown == nil {
			o.produce(round)
		}
	}
}

// partitioner hashes the key of a record with AnyPartition, as Kafka's clients do.
type partitioner struct{ kgo.TopicPartitioner }

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return partitioner{kgo.StickyKeyPartitioner(nil).ForTopic(topic)}
}

func (p partitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition != AnyPartition || p.TopicPartitioner.RequiresConsistency(r)
}

func (p partitioner) Partition(r *kgo.Record, n int) int {
	if r.Partition != AnyPartition {
		return int(r.Partition)
	}
	return p.TopicPartitioner.Partition(r, n)
}

// OnNewBatch moves the records without a key to another partition.
func (p partitioner) OnNewBatch() {
	p.TopicPartitioner.(kgo.TopicPartitionerOnNewBatch).OnNewBatch()
}
