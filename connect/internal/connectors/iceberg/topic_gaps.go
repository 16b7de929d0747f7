package iceberg

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// A task reports missing offsets and invalid records for this long. The tables keep the evidence.
const missingReportTime, invalidReportTime = 7 * 24 * time.Hour, 24 * time.Hour

// gaps holds what a task knows about the offsets that its table will never have, until it has stored that.
type gaps struct {
	// starts holds the log start offsets when a new append table began. The earlier offsets are not missing.
	starts []int64
	// firstEnds holds the end offsets when an append table began. Earlier offsets may have been compacted before.
	firstEnds []int64
	missed    map[int32][]tables.Range
}

// beginningFormat is the receipt with a partition's start and end offsets when an append table began. The consumer
// group keeps it until the table's first commit, so that a restart does not hide what was removed meanwhile.
const beginningFormat = "began %d %d"

// beginning returns the receipt of a partition, or "" if the table has stored its offsets.
func (g *gaps) beginning(partition int32) string {
	if int(partition) >= min(len(g.starts), len(g.firstEnds)) {
		return ""
	}
	return fmt.Sprintf(beginningFormat, g.starts[partition], g.firstEnds[partition])
}

func (s *topicSink) newGaps(topic tabletask.Topic) gaps {
	g := gaps{missed: map[int32][]tables.Range{}}
	isNew := !slices.ContainsFunc(s.resumed, func(p position) bool { return p != position{} })
	if isNew && s.changes == nil {
		for _, p := range topic.Partitions {
			var start, end int64
			if _, err := fmt.Sscanf(p.Receipt, beginningFormat, &start, &end); err != nil {
				start, end = p.Start, p.End
			}
			g.starts, g.firstEnds = append(g.starts, start), append(g.firstEnds, min(end, p.End))
		}
		ends, _ := json.Marshal(g.firstEnds) // cannot fail
		s.rows.properties[tables.FirstEndsProperty] = string(ends)
	}
	if t := s.rows; t.loaded != nil {
		g.firstEnds = nil
		stored := t.loaded.Metadata.Properties[tables.FirstEndsProperty]
		_ = json.Unmarshal([]byte(stored), &g.firstEnds) // absent for upserts
	}
	return g
}

// Compacted implements tabletask.Sink.
func (s *topicSink) Compacted(partition int32, from, end int64) {
	if int(partition) < len(s.gaps.firstEnds) {
		from = max(from, s.gaps.firstEnds[partition])
	}
	_ = s.Missed(partition, from, end) // fails only for upserts
}

// Missed implements tabletask.Sink. An upsert table that has rows of the partition could miss their deletions.
func (s *topicSink) Missed(partition int32, from, end int64) error {
	from = max(from, s.rows.storedPosition(s.partition(partition)).Next)
	if int(partition) < len(s.gaps.starts) {
		from = max(from, s.gaps.starts[partition])
	}
	if from >= end {
		return nil
	}
	if s.changes != nil && from > 0 {
		return fmt.Errorf("the offsets %d to %d of %s-%d were deleted before the task read them, so the table may "+
			"have outdated rows: %s", from, end-1, s.topic, partition, tabletask.ReloadRemedy(s.topic))
	}
	isFirst := len(s.gaps.missed) == 0
	s.gaps.missed[partition] = tables.AddRanges(s.gaps.missed[partition], tables.Range{First: from, Last: end - 1})
	if isFirst {
		s.reportProblems()
	}
	return nil
}

// storeGaps precedes each commit, so that the table never has a position beyond an unrecorded gap.
func (s *topicSink) storeGaps(ctx context.Context) error {
	t := s.rows
	if t.loaded == nil || len(s.gaps.starts)+len(s.gaps.missed) == 0 {
		return nil
	}
	err := t.repeat(ctx, func() error {
		if err := t.load(ctx); err != nil {
			return err
		}
		m, updates := &t.loaded.Metadata, s.gapProperties()
		if len(updates) == 0 {
			return nil
		}
		requirements := []object{m.assertRef(mainBranch)}
		_, err := t.catalog.commit(ctx, t.name, m, requirements, object{"action": "set-properties", "updates": updates})
		return err
	})
	if err == nil {
		err = t.load(ctx)
	}
	if err != nil {
		return fmt.Errorf("cannot commit to table %s: %w", t.name, err)
	}
	s.gaps.starts = nil
	clear(s.gaps.missed)
	return nil
}

// gapProperties returns the table properties that must change.
func (s *topicSink) gapProperties() map[string]string {
	stored, updates := s.rows.loaded.Metadata.Properties, map[string]string{}
	for p, start := range s.gaps.starts {
		if key := s.rows.positionKey(s.partition(int32(p))); stored[key] == "" {
			updates[key] = position{Next: start, Topic: s.digest()}.String()
		}
	}
	for p, missed := range s.gaps.missed { //det:ok builds a map
		key := fmt.Sprint(tables.MissingPrefix, p)
		text := tables.FormatRanges(tables.AddRanges(tables.ParseRanges(stored[key]), missed...))
		if text != stored[key] {
			updates[key], updates[tables.MissingTimeProperty] = text, fmt.Sprint(s.Now().UnixMilli())
		}
	}
	return updates
}

// reportProblems shows in the task's status where the table differs from the topic or from its properties.
func (s *topicSink) reportProblems() {
	var missing, invalid, partitioning string
	isRecent := func(ms int64, limit time.Duration) bool { return s.Now().Sub(time.UnixMilli(ms)) < limit }
	var missingMs int64
	if t := s.rows; t.loaded != nil {
		missingMs, _ = t.loaded.Metadata.number(tables.MissingTimeProperty, 0) // only this sink writes it
		wanted, err := newSpec(t.setting("partition-by"), t.layout.root, false)
		isGiven := s.given.Text(topictable.PartitionProperty) != ""
		if isGiven && (err != nil || !slices.Equal(wanted.Fields, t.layout.spec.Fields)) {
			partitioning = fmt.Sprintf("%s does not apply to the existing table %s: remove the property, or %s.",
				topictable.PartitionProperty, t.name, tabletask.ReloadRemedy(s.topic))
		}
	}
	if len(s.gaps.missed) > 0 || isRecent(missingMs, missingReportTime) {
		missing = fmt.Sprintf("The table %s lacks records that were deleted or compacted before the task read them. "+
			"Its properties %s* list their offsets.", s.rows.name, tables.MissingPrefix)
	}
	if t := s.invalid; t.loaded != nil && isRecent(t.loaded.Metadata.lastSnapshotMs(t.committedMs), invalidReportTime) {
		invalid = fmt.Sprintf("The table %s lacks invalid records. The table %s has them, with the causes.",
			s.rows.name, t.name)
	}
	s.ReportProblem("missing", missing)
	s.ReportProblem("invalid", invalid)
	s.ReportProblem("partitioning", partitioning)
}

// lastSnapshotMs returns the time of the last snapshot, or atLeast if that is later.
func (m *metadata) lastSnapshotMs(atLeast int64) int64 {
	for _, s := range m.Snapshots {
		atLeast = max(atLeast, s.TimestampMs)
	}
	return atLeast
}
