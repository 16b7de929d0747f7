package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde"
)

// reasonBytesMax is the maximum size of the error message in the headers of a dead letter.
const reasonBytesMax = 4096

// tolerate handles a failed record. It returns nil if the configuration allows skipping the record,
// and an error otherwise. raw is nil for source records.
func (t *task) tolerate(ctx context.Context, stage string, raw *kgo.Record, reason error) error {
	if sdk.IsRetriable(reason) || errors.Is(reason, serde.ErrRules) || ctx.Err() != nil { // the record is not at fault
		return reason
	}
	where := ""
	if raw != nil {
		where = describe(partitionOf(raw), raw.Offset)
	}
	if t.plan.Common.Lower("errors.tolerance") != "all" {
		if where != "" {
			return fmt.Errorf("%s: %w", where, reason)
		}
		return reason
	}
	topic := t.plan.Common.Text("errors.deadletterqueue.topic.name")
	if topic == "" {
		t.observer.skip(SkipError, where, stage, reason.Error())
		return nil
	}
	if raw == nil {
		return fmt.Errorf("cannot write to the dead letter queue, because the connector did not pass the original record to Reject: %w", reason)
	}
	return t.sendDeadLetter(ctx, t.deadLetter(topic, stage, raw, reason), raw, stage, reason)
}

func partitionOf(raw *kgo.Record) sdk.TopicPartition {
	return sdk.TopicPartition{Topic: raw.Topic, Partition: raw.Partition}
}

// describe returns the position of a consumed record for messages.
func describe(p sdk.TopicPartition, offset int64) string {
	return fmt.Sprintf("record %d of %s-%d", offset, p.Topic, p.Partition)
}

// deadLetter returns the record that preserves raw in the dead letter queue.
func (t *task) deadLetter(topic, stage string, raw *kgo.Record, reason error) *kgo.Record {
	out := &kgo.Record{Topic: topic, Key: raw.Key, Value: raw.Value, Timestamp: raw.Timestamp, Headers: slices.Clone(raw.Headers), Context: t.Life}
	if !t.plan.Common.Bool("errors.deadletterqueue.context.headers.enable") {
		return out
	}
	message := shorten(t.hide(reason.Error()))
	for _, h := range [][2]string{
		{"topic", raw.Topic}, {"partition", strconv.Itoa(int(raw.Partition))}, {"offset", strconv.FormatInt(raw.Offset, 10)},
		{"connector.name", t.id.Connector}, {"task.id", strconv.Itoa(t.id.Task)}, {"stage", stage}, {"class.name", t.plan.Connector.Name},
		{"exception.class.name", fmt.Sprintf("%T", reason)}, {"exception.message", message}, {"exception.stacktrace", message},
	} {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: "__connect.errors." + h[0], Value: []byte(h[1])})
	}
	return out
}

// shorten truncates a message that quotes a large record.
func shorten(message string) string {
	if len(message) <= reasonBytesMax {
		return message
	}
	return strings.ToValidUTF8(message[:reasonBytesMax], "") + "…"
}

// sendDeadLetter produces a dead letter. If the write fails, the original record is held. The write
// may complete after sendDeadLetter returns; see flushDeadLetters.
func (t *task) sendDeadLetter(ctx context.Context, letter, raw *kgo.Record, stage string, reason error) error {
	t.deadLetterMu.Lock()
	defer t.deadLetterMu.Unlock()
	where := describe(partitionOf(raw), raw.Offset)
	explain := func(err error) error {
		return fmt.Errorf("%s cannot be written to the dead letter queue: %w; the record failed with: %s", where, err, shorten(t.hide(reason.Error())))
	}
	if err := t.openDeadLetters(ctx, letter.Topic); err != nil {
		return explain(err)
	}
	alone, err := t.deadLetters.send(ctx, letter, func(err error, _ bool) error {
		if err != nil {
			err = explain(err)
			t.counters.deadLetterFailures.Add(1)
			t.holds.add(partitionOf(raw), raw.Offset, err)
			return err
		}
		t.observer.skip(skipDeadLetter, where, stage, reason.Error())
		return nil
	})
	if err != nil || !alone {
		return err
	}
	// The topic may reject this record, so the sink must not continue before the result is known.
	return errors.Join(t.deadLetters.client.Flush(ctx), t.deadLetters.failure())
}

// openDeadLetters creates the producer and the topic of the dead letter queue at first use. The
// caller holds deadLetterMu.
func (t *task) openDeadLetters(ctx context.Context, topic string) error {
	if t.deadLetters != nil {
		return nil
	}
	id := t.id.clientID("connector-dlq-producer-")
	client, err := t.Client(slices.Concat(producerOpts(), []kgo.Opt{id}, t.plan.options("producer"))...)
	if err != nil {
		return err
	}
	to := &sender{client: client, account: t.access(), backlog: &t.unacknowledged, isolate: 1} // the first record reveals a missing permission
	if err := to.prepare(ctx, topic, topicGroup{partitions: 1, replicas: int16(t.plan.Common.Number("errors.deadletterqueue.topic.replication.factor"))}); err != nil {
		t.counters.deadLetterFailures.Add(1)
		t.CloseClient(client)
		return err
	}
	t.deadLetters = to
	return nil
}

// flushDeadLetters waits until each dead letter is stored or its original record is held.
func (t *task) flushDeadLetters(ctx context.Context) error {
	t.deadLetterMu.Lock()
	defer t.deadLetterMu.Unlock()
	if t.deadLetters == nil {
		return nil
	}
	return t.deadLetters.client.Flush(ctx)
}

func (t *task) closeDeadLetters() {
	t.deadLetterMu.Lock()
	defer t.deadLetterMu.Unlock()
	if t.deadLetters != nil {
		t.CloseClient(t.deadLetters.client)
	}
}
