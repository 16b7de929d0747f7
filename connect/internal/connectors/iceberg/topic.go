package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// topicBufferBytes is lower than the sink's default, because a worker may have many tables.
const topicBufferBytes = 32 << 20

// topicSink is the task that writes a topic to its table, and its invalid records to a second table. The names of the
// tables make a commit store the invalid records first. It implements tabletask.Sink.
type topicSink struct {
	*sink
	builtin *Builtin // nil for an external catalog
	// external holds the sink's properties for an external catalog.
	external map[string]string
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
	scratch scratch
	read    map[int32]int64 // the offset after the last record of each partition
	gaps    gaps
	// checkedAt is when the task last asked an external catalog whether its tables still exist.
	checkedAt time.Time
}

// TopicSink returns the connector that writes the table of a topic.
func (b *Builtin) TopicSink() *sdk.Connector { return topicConnector(b, nil) }

func topicConnector(b *Builtin, external map[string]string) *sdk.Connector {
	return &sdk.Connector{
		Name: topictable.Class, Kind: sdk.Sink, About: "writes a topic to its Iceberg table",
		Config: []sdk.Key{
			{Name: topictable.ModeProperty, Default: topictable.Auto},
			{Name: topictable.CommitProperty, Type: sdk.Long, Default: "60000"},
			{Name: topictable.PartitionProperty}, {Name: tabletask.TopicIDKey}, {Name: tabletask.StopKey},
			{Name: schemaapi.KeyStrategyProperty}, {Name: schemaapi.ValueStrategyProperty},
		},
		OpenSink: func(ctx context.Context, t *sdk.Task) (sdk.SinkTask, error) {
			task, err := b.openTopicSink(ctx, t, external)
			return task, forWorker(err)
		},
	}
}

func (b *Builtin) openTopicSink(ctx context.Context, t *sdk.Task, external map[string]string) (sdk.SinkTask, error) {
	if reason := t.Config.Text(tabletask.StopKey); reason != "" {
		return nil, errors.New(reason)
	}
	if _, err := parsePartitionBy(t.Config.Text(topictable.PartitionProperty)); err != nil {
		return nil, fmt.Errorf("%s: %w", topictable.PartitionProperty, err)
	}
	s := &topicSink{
		builtin: b, external: external, given: t.Config, topic: t.Config.Text("topics"),
		columns: newRecordColumns(), read: map[int32]int64{},
	}
	derived := *t
	derived.Connector, derived.Config = topictable.Owner(s.topic), s.sinkConfig(false)
	inner, err := b.openSink(ctx, &derived)
	if err != nil {
		return nil, err
	}
	s.sink = inner.(*sink)
	s.encoder.ofTopic = true
	s.addRecord, s.beforeCommit = s.addToTopicTable, s.storeGaps
	s.rows, s.invalid = s.newTable(topictable.Table(s.topic)), s.newTable(topictable.ErrorTable(s.topic))
	return s, nil
}

func (s *topicSink) newTable(name string) *table {
	t := &table{sink: s.sink, name: tableName(name), isOfTopic: true, properties: map[string]string{}}
	s.tables[t.name] = t
	return t
}

// sinkConfig returns the configuration of the embedded sink.
func (s *topicSink) sinkConfig(upserts bool) *sdk.Config {
	const byDay = "day(" + kafkaColumn + ".timestamp)"
	rows, invalid := topictable.Table(s.topic), topictable.ErrorTable(s.topic)
	partitionBy := s.given.Text(topictable.PartitionProperty)
	if !upserts {
		partitionBy = cmp.Or(partitionBy, byDay)
	}
	if strings.EqualFold(partitionBy, topictable.Unpartitioned) {
		partitionBy = ""
	}
	values := map[string]string{
		"iceberg.tables":                        rows + "," + invalid,
		"iceberg.tables.auto-create-enabled":    "true",
		"iceberg.tables.evolve-schema-enabled":  "true",
		"iceberg.tables.schema-force-optional":  "true",
		"iceberg.control.commit.interval-ms":    s.given.Text(topictable.CommitProperty),
		"iceberg.buffer.bytes":                  fmt.Sprint(topicBufferBytes),
		upsertKey:                               fmt.Sprint(upserts),
		tablePrefix + rows + ".partition-by":    partitionBy,
		tablePrefix + invalid + ".partition-by": byDay,
	}
	maps.Copy(values, s.external)
	adapt("", values)
	c, _ := sdk.NewConfig(slices.Concat(catalogKeys(), cloudKeys(), tableKeys()), values) // the values are valid
	// The worker's operator has chosen the catalog.
	c.Host.Identity = true
	return c
}

// Put implements sdk.SinkTask.
func (s *topicSink) Put(ctx context.Context, records []sdk.Record) error {
	return forWorker(s.sink.Put(ctx, records))
}

// Flush restarts the task soon after one of its tables was dropped, even if no record arrives.
func (s *topicSink) Flush(ctx context.Context) (map[sdk.TopicPartition]int64, error) {
	if err := s.checkTables(ctx); err != nil {
		return nil, forWorker(err)
	}
	safe, err := s.sink.Flush(ctx)
	s.reportProblems()
	return safe, forWorker(err)
}

// checkTables asks an external catalog once for each commit interval.
func (s *topicSink) checkTables(ctx context.Context) (err error) {
	isDue := s.builtin == nil && s.Now().Sub(s.checkedAt) >= s.commitInterval()
	if isDue {
		s.checkedAt = s.Now()
	}
	for _, t := range []*table{s.rows, s.invalid} {
		switch {
		case t.loaded == nil || err != nil:
		case isDue:
			err = t.load(ctx)
		case s.builtin != nil && !s.builtin.Has(t.loaded.Metadata.UUID):
			err = errReplaced
		}
	}
	return err
}

// errReplaced restarts the task of a topic's table, which then resumes at the positions in the catalog.
var errReplaced = errors.New("the catalog no longer has the table's last version, so the task must restart")

// Verify implements sdk.Verifier. It only renews the receipts, because each load of the table checks its version.
func (s *topicSink) Verify(_ context.Context, receipts []sdk.Receipt) error {
	for i := range receipts {
		receipts[i].Text = cmp.Or(s.gaps.beginning(receipts[i].From.Partition), s.receipt())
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
