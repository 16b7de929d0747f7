package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// rowOverheadBytes is the memory that a buffered row takes in addition to its values.
	rowOverheadBytes = 160
	// tablesMax is the number of tables at which a task commits and discards their metadata.
	tablesMax = 1000
	// ignoredMax is the maximum number of ignored fields, and of rounded columns, that a task logs.
	ignoredMax = 1000
)

// sink is a task of the Iceberg sink.
type sink struct {
	*sdk.Task
	catalog *catalog
	storage *storage
	router  *router
	encoder encoder
	changes *changeRules // nil unless the sink upserts
	tables  map[tableName]*table
	ignored map[string]bool
	rounded map[string]bool
	puts    int // the number of calls of Put
	// A topicSink replaces addRecord, and sets beforeCommit.
	addRecord    func(ctx context.Context, r *sdk.Record) error
	beforeCommit func(ctx context.Context) error

	buffers buffers
	bytes   int64     // the size of the buffered rows
	since   time.Time // when the oldest buffered row arrived
	// next holds the offset after the last record of each partition. safe holds the offset before
	// which the tables hold all records.
	next, safe map[sdk.TopicPartition]int64
	published  map[sdk.TopicPartition]string // the receipts since the last Verify

	scanTime     time.Duration // how long the last commit has searched for the rows of its keys
	backlog      []*table      // the tables that may need compaction
	running      *job          // the compaction in the background, or nil
	compactAfter time.Time     // the end of the pause after a slice of compaction
}

func (b *Builtin) openSink(ctx context.Context, t *sdk.Task) (sdk.SinkTask, error) {
	c := t.Config
	s := &sink{Task: t, tables: map[tableName]*table{}, ignored: map[string]bool{}, rounded: map[string]bool{}, next: map[sdk.TopicPartition]int64{}, safe: map[sdk.TopicPartition]int64{}}
	s.published, s.addRecord = map[sdk.TopicPartition]string{}, s.add
	s.encoder.rules = rules{
		evolve: c.Bool("iceberg.tables.evolve-schema-enabled"), ignoreCase: c.Bool("iceberg.tables.schema-case-insensitive"),
		forceOptional: c.Bool("iceberg.tables.schema-force-optional"), defaultForNull: c.Bool("iceberg.tables.replace-null-with-default"),
	}
	s.encoder.numericTimes = c.Bool(numericKey)
	if c.Bool("iceberg.tables.ignore-unknown-fields") {
		s.encoder.ignore = s.logIgnored
	}
	if c.Bool(roundKey) {
		s.encoder.rounded = s.logRounded
	}
	if upserts(c) {
		s.changes = &changeRules{cdcField: c.Text(cdcFieldKey), placeholder: c.Text(placeholderKey)}
	}
	var wrong []sdk.Problem
	if s.router, wrong = newRouter(c); wrong != nil {
		return nil, fmt.Errorf("%s: %s", wrong[0].Key, wrong[0].Text)
	}
	var err error
	if s.catalog, s.storage, err = b.connect(ctx, t); err != nil {
		return nil, err
	}
	s.buffers = openBuffers(t.Memory)
	s.requestFirstCompactions()
	return s, nil
}

func (s *sink) logIgnored(name string) {
	if !s.ignored[name] && len(s.ignored) < ignoredMax {
		s.ignored[name] = true
		s.Logger.Warn("dropping a field that has no column, because iceberg.tables.ignore-unknown-fields is true", "field", name)
	}
}

func (s *sink) logRounded(f *field) {
	if !s.rounded[f.Name] && len(s.rounded) < ignoredMax {
		s.rounded[f.Name] = true
		s.Logger.Warn("rounding the values that a column cannot hold exactly, because "+roundKey+" is true", "column", f.Name, "type", f.Type.String())
	}
}

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	s.puts++
	for i := range records {
		if (s.bytes >= s.buffers.limit && !s.fit()) || len(s.tables) >= tablesMax {
			if err := s.commit(ctx); err != nil {
				return sdk.Partly(i, err)
			}
		}
		r := &records[i]
		err := s.addRecord(ctx, r)
		if reason, ok := errors.AsType[tabular.Skip](err); ok {
			s.Skip(*r, string(reason))
		} else if tabular.IsInvalid(err) {
			if err := s.Reject(ctx, *r, err); err != nil {
				return sdk.Partly(i, err)
			}
		} else if err != nil {
			return sdk.Partly(i, err)
		}
		s.next[r.From] = r.Offset + 1
	}
	return sdk.Partly(len(records), s.commitIfDue(ctx))
}

// add buffers a record for all of its tables, or for none.
func (s *sink) add(ctx context.Context, r *sdk.Record) error {
	names, err := s.router.route(r)
	if err != nil {
		return err
	}
	rows, targets := make([]row, 0, len(names)), make([]*table, 0, len(names))
	for _, name := range names {
		if s.tables[name] == nil {
			s.tables[name] = &table{sink: s, name: name}
		}
		encoded, err := s.tables[name].encode(ctx, r)
		if errors.Is(err, errNothingToDelete) {
			continue
		} else if err != nil {
			return fmt.Errorf("table %s: %w", name, err)
		}
		rows, targets = append(rows, encoded), append(targets, s.tables[name])
	}
	if len(rows) == 0 {
		return tabular.Skip(errNothingToDelete.Error())
	}
	for i, t := range targets {
		s.buffer(t, rows[i])
	}
	return nil
}

func (s *sink) buffer(t *table, r row) {
	if s.bytes == 0 {
		s.since = s.Now()
	}
	if _, known := s.safe[r.from]; !known {
		s.safe[r.from] = r.position.Next - 1
	}
	t.rows = append(t.rows, r)
	s.bytes += int64(len(r.cells) + len(r.partition) + len(r.key) + len(r.oldKey) + rowOverheadBytes)
}

// commitIfDue commits if the interval has passed, and then continues the compaction.
func (s *sink) commitIfDue(ctx context.Context) error {
	if !s.fit() || s.bytes == 0 || s.Now().Sub(s.since) >= s.commitInterval() {
		if err := s.commit(ctx); err != nil {
			return err
		}
	}
	s.compactSlice(ctx)
	return nil
}

// commitInterval returns the configured interval, or a longer one that keeps slow scans below a
// quarter of the task's time.
func (s *sink) commitInterval() time.Duration {
	interval := s.Config.Millis("iceberg.control.commit.interval-ms")
	if s.scanTime < time.Second {
		return interval
	}
	return max(interval, 3*s.scanTime)
}

// commit commits the buffered rows of all tables.
func (s *sink) commit(ctx context.Context) error {
	if s.beforeCommit != nil {
		if err := s.beforeCommit(ctx); err != nil {
			return err
		}
	}
	if s.bytes > 0 { // a newer position would prevent a replay into a restored table
		err := s.VerifyWrites(ctx, true)
		if err != nil {
			return err
		}
		s.scanTime = 0
	}
	for _, name := range slices.Sorted(maps.Keys(s.tables)) {
		if err := s.tables[name].commit(ctx); err != nil {
			return fmt.Errorf("cannot commit to table %s: %w", name, err)
		}
	}
	if len(s.tables) >= tablesMax {
		clear(s.tables)
	}
	s.bytes, s.safe = 0, maps.Clone(s.next)
	return nil
}

// Flush returns the offsets before which the tables hold all records. It commits only if the commit
// interval has passed.
func (s *sink) Flush(ctx context.Context) (map[sdk.TopicPartition]int64, error) {
	if err := s.commitIfDue(ctx); err != nil {
		return nil, err
	}
	return maps.Clone(s.safe), nil
}

// Drain implements sdk.Drainer. It also completes the compaction, because the run is about to end.
func (s *sink) Drain(ctx context.Context) error {
	if err := s.commit(ctx); err != nil {
		return err
	}
	for s.compactStep(ctx, ctx.Done()) {
	}
	return nil
}

// ClosePartitions discards the buffered rows of partitions. Their next owner reads them again.
func (s *sink) ClosePartitions(partitions []sdk.TopicPartition) {
	for _, p := range partitions {
		delete(s.next, p)
		delete(s.safe, p)
		delete(s.published, p)
	}
	for _, t := range s.tables { //det:ok the tables are independent
		t.rows = slices.DeleteFunc(t.rows, func(r row) bool { _, owned := s.next[r.from]; return !owned })
	}
}

func (s *sink) Close() error {
	s.stopCompaction()
	s.buffers.account.Close()
	s.catalog.client.Close()
	s.storage.close()
	return nil
}
