package worker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/capture"
)

// deliverTruncate writes a truncate to every partition, as package capture specifies. errors.tolerance does not apply,
// because a skipped truncate leaves every copy wrong.
func (s *sourceRun) deliverTruncate(ctx context.Context, r *sdk.Record) error {
	number, event := s.pending.add(r), r.Value
	r.Key, r.Truncate = r.Truncate.Key, new(*r.Truncate)
	origin := originOf(r)
	keep, err := s.chain.Apply(r)
	if err != nil {
		return fmt.Errorf("truncate of %s: %w", origin.topic, err)
	}
	if !keep {
		s.observer.skip(SkipTransform, r.Topic, "TRANSFORMATION", droppedByTransform)
		s.pending.done(number)
		return nil
	}
	out, err := s.truncateRecord(ctx, r, event)
	if err != nil {
		return fmt.Errorf("truncate of %s: %w", origin.topic, err)
	}
	err = s.openTopic(ctx, out.Topic, origin.isKeyedTable(r))
	if err != nil {
		return err
	}
	err = s.settle(ctx)
	if err != nil {
		return err
	}
	marker := capture.Truncate{Shared: r.Truncate.Shared || r.Topic != origin.topic, Unwrapped: r.Truncate.Unwrapped}
	marker.Shared = marker.Shared || s.hasOtherSource(out.Topic)
	err = s.attempt(ctx, retryTimeout, func() error { return s.number(ctx, out.Topic, &marker) })
	if err != nil {
		return err
	}
	s.earliestMs, out.Timestamp = marker.ID, time.UnixMilli(marker.ID)
	out.Headers = append(out.Headers, kgo.RecordHeader{Key: capture.TruncateHeader, Value: marker.Header()})
	err = s.begin()
	if err == nil {
		err = s.sendTo(ctx, out, 0, 1)
	}
	if err == nil {
		err = s.sendTo(ctx, out, 1, marker.Partitions)
	}
	if err == nil {
		s.pending.done(number)
	}
	return err
}

// truncateRecord converts a truncate. event is its value before the transforms.
func (s *sourceRun) truncateRecord(ctx context.Context, r *sdk.Record, event sdk.Data) (out *kgo.Record, err error) {
	if r.Value.Value == nil {
		r.Truncate.Unwrapped = true
	}
	err = s.attempt(ctx, 0, func() (err error) {
		out, err = s.record(ctx, r)
		if err == nil && r.Truncate.Unwrapped { // a null value would be a tombstone, which expires
			out.Value, err = s.value.Write(ctx, r.Topic+capture.UnwrappedSuffix, event)
		}
		return err
	})
	if err == nil {
		out.Key = truncateKey(s.plan.keyConverter(), r.Key.Schema, out.Key)
	}
	return out, err
}

// truncateKey returns a key that no row has, given the serialized key of an arbitrary row. Consumers decode it as null
// if the format allows that. Otherwise they decode it as that row's key, which the truncate deletes anyway.
func truncateKey(converter string, schema *sdk.Schema, row []byte) []byte {
	const body = 5 // after the magic byte and the schema ID
	switch {
	case row == nil:
		return nil
	case converter == "json" && bytes.HasPrefix(row, []byte(`{"schema":`)):
		return []byte(`{"schema":null,"payload":null}`)
	case converter == "json":
		return []byte("null")
	case converter == "protobuf":
		return append(row, 0xf8, 0xff, 0xff, 0xff, 0x0f, 0) // an unknown field with the highest number
	case converter == "avro" && len(row) > body && row[body] < 0x80 && startsWithVarint(schema):
		return slices.Concat(row[:body], []byte{row[body] | 0x80, 0}, row[body+1:]) // the same number in two bytes
	case converter == "avro", converter == "jsonschema":
		return append(row, ' ')
	}
	return []byte(capture.TruncateHeader)
}

// startsWithVarint reports whether the Avro form of a value starts with an integer, a length or the index of a union.
func startsWithVarint(s *sdk.Schema) bool {
	switch {
	case s == nil:
		return false
	case s.Type == sdk.Object && !s.Optional:
		return len(s.Fields) > 0 && startsWithVarint(s.Fields[0].Schema)
	}
	return s.Optional || !slices.Contains([]sdk.Type{sdk.Boolean, sdk.Float32, sdk.Float64}, s.Type)
}

// number sets the ID and the number of partitions of a truncate.
func (s *sourceRun) number(ctx context.Context, topic string, marker *capture.Truncate) error {
	latest, err := kadm.NewClient(s.client).ListMaxTimestampOffsets(ctx, topic)
	err = cmp.Or(err, latest.Error())
	if err == nil && len(latest[topic]) == 0 {
		err = kerr.UnknownTopicOrPartition
	}
	if kerr.IsRetriable(err) {
		err = sdk.Retriable(err)
	}
	if err != nil {
		return fmt.Errorf("list the partitions of %s for a truncate: %w", topic, err)
	}
	marker.ID, marker.Partitions = max(s.Clock.Wall(), s.earliestMs), int32(len(latest[topic]))
	latest.Each(func(o kadm.ListedOffset) { marker.ID = max(marker.ID, o.Timestamp+1) })
	return nil
}

// errStalePartitions restarts a task whose producer does not know the new partitions of a topic yet.
var errStalePartitions = errors.New("the topic has received partitions during a truncate")

// sendTo writes a record to a range of partitions, and waits for the acknowledgements.
func (s *sourceRun) sendTo(ctx context.Context, r *kgo.Record, from, to int32) error {
	for p := from; p < to; p++ {
		one := *r
		one.Partition, one.Context, one.Headers = p, chosen(s.Life), slices.Clone(r.Headers)
		_, err := s.send(ctx, &one, func(err error, _ bool) error {
			if err == nil && one.Partition != p {
				return errStalePartitions
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return cmp.Or(s.client.Flush(ctx), s.failure())
}
