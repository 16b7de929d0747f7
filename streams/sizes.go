package streams

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/streams/internal/engine"
)

const (
	maxMessageBytes = "max.message.bytes"
	// batchBytesDefault is Kafka's default for max.message.bytes. It applies to topics that were
	// not described, and to topics whose configuration the application may not read.
	batchBytesDefault = 1_048_588
	// The client accepts batch limits within this range.
	batchBytesMin, batchBytesMax = 512, 1 << 30
	// batchHeaderBytes is the size of a record batch header.
	batchHeaderBytes = 61
	// batchOverheadBytes is an upper bound on the size of a single-record batch, excluding the key,
	// value and headers.
	batchOverheadBytes = 128
	// causeBytesMax is the length to which the cause is truncated in a dead letter that is too
	// large.
	causeBytesMax = 512
	// sizesTimeout is the timeout for describing the limits of the topics.
	sizesTimeout = 5 * time.Second
)

// sizes holds the maximum batch size of each topic.
type sizes map[string]int32

func (s sizes) of(topic string) int32 { return cmp.Or(s[topic], batchBytesDefault) }

// learnSizes fetches the maximum batch size of the topics. It returns the largest topic-level
// override that exceeds the default, or 0 if there is none.
func (a *App) learnSizes(ctx context.Context, adm *kadm.Client, topics ...string) (raised int32, err error) {
	if len(topics) == 0 {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, sizesTimeout)
	defer cancel()
	described, err := adm.DescribeTopicConfigs(ctx, topics...)
	for _, topic := range described {
		for _, c := range topic.Configs {
			if n, err := strconv.Atoi(c.MaybeValue()); c.Key == maxMessageBytes && err == nil {
				size := int32(min(max(n, batchBytesMin), batchBytesMax))
				a.sizes[topic.Name] = size
				if c.Source == kmsg.ConfigSourceDynamicTopicConfig && size > batchBytesDefault {
					raised = max(raised, size)
				}
			}
		}
	}
	return raised, err
}

// sizeInputs makes the internal topics accept records as large as the input topics accept.
func (a *App) sizeInputs(ctx context.Context, adm *kadm.Client) {
	var inputs []string
	for _, sub := range a.plan().Subs {
		for _, s := range sub.Sources {
			if !s.Internal {
				inputs = append(inputs, s.Topic)
			}
		}
	}
	a.ownSize, _ = a.learnSizes(ctx, adm, inputs...) // on error, they get the cluster default
}

// sizeOutputs fetches the limits of the topics that the application writes.
func (a *App) sizeOutputs(ctx context.Context, adm *kadm.Client) {
	var outputs []string
	for _, sub := range a.plan().Subs {
		outputs = append(outputs, sub.Sinks...)
		for _, s := range sub.Stores {
			outputs = append(outputs, s.Topic)
		}
	}
	if a.cfg.OnFailure != nil && a.cfg.DeadLetters != "" {
		outputs = append(outputs, a.cfg.DeadLetters)
	}
	slices.Sort(outputs)
	_, _ = a.learnSizes(ctx, adm, slices.Compact(outputs)...) // a session retries; see resized
}

// resized fetches the limit of a topic after a record was too large. The topic may have been chosen
// by ToEach, or its configuration may have changed. The client keeps the limits that it started
// with, so a new limit ends the session.
func (s *session) resized(ctx context.Context, topic string) error {
	before := s.a.sizes.of(topic)
	if _, err := s.a.learnSizes(ctx, kadm.NewClient(s.cl), topic); errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("cannot describe %s of the topic %s: %w", maxMessageBytes, topic, err)
	}
	if now := s.a.sizes.of(topic); now != before {
		return fmt.Errorf("the topic %s accepts batches of %d bytes, not %d", topic, now, before)
	}
	return nil
}

// fitDeadLetter shrinks a dead letter until its topic accepts it. It keeps the headers that locate
// the original record. It does not modify other records.
func (s *session) fitDeadLetter(m *engine.Message) {
	const prefix = "__streams.errors."
	ours := func(h Header) bool { return strings.HasPrefix(h.Key, prefix) }
	if m.Topic != s.a.cfg.DeadLetters || !slices.ContainsFunc(m.Headers, ours) {
		return
	}
	limit := s.batchBytes(m.Topic)
	var omitted []string
	omit := func(part string, has bool, leaveOut func()) {
		if has && deadLetterBytes(m) > int(limit) {
			leaveOut()
			omitted = append(omitted, part)
		}
	}
	m.Headers = slices.Clone(m.Headers)
	for i, h := range m.Headers {
		omit("message", h.Key == prefix+"message" && len(h.Value) > causeBytesMax, func() { m.Headers[i].Value = h.Value[:causeBytesMax] })
	}
	omit("value", m.Value != nil, func() { m.Value = nil })
	omit("headers", slices.ContainsFunc(m.Headers, func(h Header) bool { return !ours(h) }), func() {
		m.Headers = slices.DeleteFunc(m.Headers, func(h Header) bool { return !ours(h) })
	})
	omit("key", m.Key != nil, func() { m.Key = nil })
	if len(omitted) > 0 {
		m.Headers = append(m.Headers, Header{Key: prefix + "omitted", Value: []byte(strings.Join(omitted, ","))})
	}
}

// deadLetterBytes returns an upper bound on the size of a batch that holds the record plus a header
// that lists the omitted parts.
func deadLetterBytes(m *engine.Message) int {
	n := batchOverheadBytes + len("__streams.errors.omitted") + len("message,value,headers,key") + len(m.Key) + len(m.Value)
	for _, h := range m.Headers {
		n += len(h.Key) + len(h.Value) + 2*binary.MaxVarintLen32
	}
	return n
}

// batchBytes returns the batch limit that the session's client uses for a topic. Config.Client may
// override the limit.
func (s *session) batchBytes(topic string) int32 {
	if of, ok := s.cl.OptValue(kgo.ProducerBatchMaxBytesFn).(func(string) int32); ok {
		return of(topic)
	}
	return batchBytesDefault
}

// recordBytes is the value for engine.Task.RecordBytes.
func (s *session) recordBytes(topic string) int { return int(s.batchBytes(topic)) - batchOverheadBytes }
