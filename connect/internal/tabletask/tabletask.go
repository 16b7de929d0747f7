// Package tabletask defines what the manager, the worker and the Iceberg sink exchange for the table of a topic.
//
// Unlike any other destination, such a table decides where its task resumes. The offsets of the consumer group count
// only while their receipts name the table.
package tabletask

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// The connector properties that the manager sets in addition to the topic's own.
const (
	// TopicIDKey restarts the task when its topic is recreated.
	TopicIDKey = "topic.id"
	// StopKey holds the reason why the task must not run.
	StopKey = "stop.reason"
)

// Sink is the task of a topic's table. It receives all partitions of the topic.
type Sink interface {
	sdk.SinkTask
	// Resume compares the table with the topic. The worker calls it once, before any other method except Close.
	Resume(ctx context.Context, topic Topic) (Resumption, error)
	// Decode replaces the converters. It fails only for a cause outside the record.
	Decode(ctx context.Context, raw *kgo.Record, r *sdk.Record) error
	// Missed reports that the topic no longer has the offsets from from up to end. An error stops the task.
	Missed(partition int32, from, end int64) error
	// Compacted reports to an append table that compaction has removed the offsets from from up to end.
	Compacted(partition int32, from, end int64)
}

// Topic describes a topic when its task starts.
type Topic struct {
	Cluster     string
	ID          [16]byte
	Partitions  []Partition
	IsCompacted bool
	// RecordAt returns the record with an offset, or nil if it was removed.
	// A marker or an aborted record has no content.
	RecordAt func(ctx context.Context, partition int32, offset int64) (*kgo.Record, error)
	// Recent returns a key and a value for each schema near the ends of the partitions.
	Recent  func(ctx context.Context) ([]*kgo.Record, error)
	Decoder Decoder
}

// Partition describes a partition, and the consumer group's position in it.
type Partition struct {
	Start, End int64
	// Committed is -1 if the group has no offset.
	Committed int64
	Receipt   string
}

// Resumption is the result of Sink.Resume.
type Resumption struct {
	Copy sdk.Copy
	// Offsets holds the offsets that must replace those of the group.
	Offsets map[int32]Offset
}

// Offset is the position of a table in a partition.
type Offset struct {
	At int64
	// ReadMs is a time before which the table has all records.
	ReadMs  int64
	Receipt string
}

// ErrUndecodable is wrapped by the errors of a Decoder that the record causes.
var ErrUndecodable = errors.New("cannot decode the record")

// Decoder reads the keys and the values of one topic with the schemas that they have or name.
type Decoder interface {
	// HasSchemas reports whether the topic's values have schemas, given its first value.
	HasSchemas(ctx context.Context, value []byte) (bool, error)
	// Value returns data with a schema.
	Value(ctx context.Context, value []byte) (sdk.Data, error)
	// Key is like Value, but returns the zero value for a key that it cannot decode.
	Key(ctx context.Context, key []byte) (sdk.Data, error)
}

// Raw returns the consumed record from which the worker has derived r.
func Raw(r *sdk.Record) *kgo.Record { return r.Origin.(*kgo.Record) }

// ReloadRemedy returns the advice for a table that cannot follow its topic any longer.
func ReloadRemedy(topic string) string {
	return "to delete the table and load the topic again, run 'moldau table drop " + topictable.Table(topic) + "'"
}
