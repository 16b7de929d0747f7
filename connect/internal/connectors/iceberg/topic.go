package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// topicBufferBytes is lower than the sink's default, because a worker may have many tables.
const topicBufferBytes = 32 << 20

// topicSink is the task that writes a topic to its table, and its invalid records to a second table. The names of the
// tables make a commit store the invalid records first. It implements tabletask.Sink.
type topicSink struct {
	*sink
	builtin *Builtin
	// given is the connector's configuration. The embedded sink has a configuration that is derived from it.
	given         *sdk.Config
	topic         string
	rows, invalid *table

	// Resume sets these fields.
	id      [16]byte
	decoder tabletask.Decoder
	resumed []position // by partition

	format  string // empty until the topic has had a value
	columns recordColumns
	read    map[int32]int64 // the offset after the last record of each partition
	gaps    gaps
}

// TopicSink returns the connector that writes the table of a topic.
func (b *Builtin) TopicSink() *sdk.Connector {
	return &sdk.Connector{
		Name: topictable.Class, Kind: sdk.Sink, About: "writes a topic to its Iceberg table",
		Config: []sdk.Key{
			{Name: topictable.ModeProperty, Default: topictable.Auto},
			{Name: topictable.CommitProperty, Type: sdk.Long, Default: "60000"},
			{Name: topictable.PartitionProperty}, {Name: tabletask.TopicIDKey}, {Name: tabletask.StopKey},
		},
		OpenSink: b.openTopicSink,
	}
}

func (b *Builtin) openTopicSink(ctx context.Context, t *sdk.Task) (sdk.SinkTask, error) {
	if reason := t.Config.Text(tabletask.StopKey); reason != "" {
		return nil, errors.New(reason)
	}
	if _, err := parsePartitionBy(t.Config.Text(topictable.PartitionProperty)); err != nil {
		return nil, fmt.Errorf("%s: %w", topictable.PartitionProperty, err)
	}
	s := &topicSink{
		builtin: b, given: t.Config, topic: t.Config.Text("topics"),
		columns: newRecordColumns(), read: map[int32]int64{},
	}
	derived := *t
	derived.Connector, derived.Config = topictable.Owner(s.topic), s.sinkConfig(false)
	inner, err := b.openSink(ctx, &derived)
	if err != nil {
		return nil, err
	}
	s.sink = inner.(*sink)
	s.addRecord, s.beforeCommit = s.addToTopicTable, s.storeGaps
	s.rows = &table{sink: s.sink, name: tableName(topictable.Table(s.topic)), isOfTopic: true}
	s.invalid = &table{sink: s.sink, name: tableName(topictable.ErrorTable(s.topic)), isOfTopic: true}
	s.tables[s.rows.name], s.tables[s.invalid.name] = s.rows, s.invalid
	return s, nil
}

// sinkConfig returns the configuration of the embedded sink.
func (s *topicSink) sinkConfig(upserts bool) *sdk.Config {
	const byDay = "day(" + kafkaColumn + ".timestamp)"
	rows, invalid := topictable.Table(s.topic), topictable.ErrorTable(s.topic)
	partitionBy := s.given.Text(topictable.PartitionProperty)
	if !upserts {
		partitionBy = cmp.Or(partitionBy, byDay)
	}
	if partitionBy == topictable.Unpartitioned {
		partitionBy = ""
	}
	values := map[string]string{
		"iceberg.tables":                        rows + "," + invalid,
		"iceberg.tables.schema-force-optional":  "true",
		"iceberg.control.commit.interval-ms":    s.given.Text(topictable.CommitProperty),
		"iceberg.buffer.bytes":                  fmt.Sprint(topicBufferBytes),
		upsertKey:                               fmt.Sprint(upserts),
		tablePrefix + rows + ".partition-by":    partitionBy,
		tablePrefix + invalid + ".partition-by": byDay,
	}
	adapt("", values)
	c, _ := sdk.NewConfig(slices.Concat(catalogKeys(), cloudKeys(), tableKeys()), values) // the values are valid
	return c
}

// Flush restarts the task soon after one of its tables was dropped, even if no record arrives.
func (s *topicSink) Flush(ctx context.Context) (map[sdk.TopicPartition]int64, error) {
	for _, t := range []*table{s.rows, s.invalid} {
		if t.loaded != nil && !s.builtin.Has(t.loaded.Metadata.UUID) {
			return nil, errReplaced
		}
	}
	safe, err := s.sink.Flush(ctx)
	s.reportProblems()
	return safe, err
}

// errReplaced restarts the task of a topic's table, which then resumes at the positions in the catalog.
var errReplaced = errors.New("the catalog no longer has the table's last version, so the task must restart")

// Verify implements sdk.Verifier. It only renews the receipts, because each load of the table checks its version.
func (s *topicSink) Verify(_ context.Context, receipts []sdk.Receipt) error {
	for i := range receipts {
		receipts[i].Text = s.receipt()
	}
	return nil
}

// receipt identifies the latest version of the table. It is empty until the table exists.
func (s *topicSink) receipt() string {
	if s.rows.loaded == nil {
		return ""
	}
	return fmt.Sprint(s.rows.loaded.Metadata.UUID, " ", s.rows.sequence)
}

// confirms reports whether the table has all rows that it had when it issued a receipt.
func (s *topicSink) confirms(receipt string) bool {
	var uuid string
	var sequence int64
	_, err := fmt.Sscan(receipt, &uuid, &sequence)
	return err == nil && s.rows.loaded != nil && uuid == s.rows.loaded.Metadata.UUID && sequence <= s.rows.sequence
}

func (s *topicSink) partition(p int32) sdk.TopicPartition {
	return sdk.TopicPartition{Topic: s.topic, Partition: p}
}
