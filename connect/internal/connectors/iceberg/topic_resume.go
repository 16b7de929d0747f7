package iceberg

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// position is the position of a topic's table in a partition.
type position struct {
	tabular.Position
	// checksum identifies the record before Next. It is 0 if the table has no record of the partition.
	checksum uint32
}

func (p position) String() string { return fmt.Sprint(p.Next, p.Time, p.Topic, p.checksum) }

// storedPosition returns the position in the loaded metadata, which is zero if there is none.
func (t *table) storedPosition(from sdk.TopicPartition) (p position) {
	if t.loaded != nil {
		text := t.loaded.Metadata.Properties[t.positionKey(from)]
		_, _ = fmt.Sscan(text, &p.Next, &p.Time, &p.Topic, &p.checksum) // only this sink writes it
	}
	return p
}

// checksumOf is never 0.
func checksumOf(r *kgo.Record) uint32 {
	sum := crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(make([]byte, 0, 8), uint64(r.Timestamp.UnixMilli())))
	sum = crc32.Update(sum, crc32.IEEETable, r.Key)
	return max(crc32.Update(sum, crc32.IEEETable, r.Value), 1)
}

// missingOfTopic is like missing. Offsets alone identify the records, because Resume has compared the table with its
// topic.
func (t *table) missingOfTopic(s *staged) (rows []*row) {
	positions := map[sdk.TopicPartition]position{}
	for i := range t.rows {
		r := &t.rows[i]
		p, isKnown := positions[r.from]
		if !isKnown {
			p = t.storedPosition(r.from)
			s.before[t.positionKey(r.from)] = t.loaded.Metadata.Properties[t.positionKey(r.from)]
		}
		if r.position.Next > p.Next {
			p.Next, p.Topic, p.checksum = r.position.Next, r.position.Topic, r.checksum
			p.Time = max(p.Time, r.position.Time)
			rows = append(rows, r)
		}
		positions[r.from] = p
	}
	for from, p := range positions { //det:ok builds a map
		if p != t.storedPosition(from) {
			s.after[t.positionKey(from)] = p.String()
		}
	}
	return rows
}

// Resume implements tabletask.Sink.
func (s *topicSink) Resume(ctx context.Context, topic tabletask.Topic) (r tabletask.Resumption, err error) {
	defer func() { err = forWorker(err) }()
	s.id, s.decoder = topic.ID, topic.Decoder
	source := topic.Cluster + "/" + base64.RawURLEncoding.EncodeToString(s.id[:])
	for _, t := range []*table{s.rows, s.invalid} {
		t.properties[tables.ComparedProperty] = source
		if s.builtin == nil {
			t.properties[sourceProperty] = source
		}
	}
	if err := s.chooseMode(ctx, topic.IsCompacted); err != nil {
		return r, err
	}
	for _, t := range []*table{s.rows, s.invalid} {
		if err := s.loadAndCompare(ctx, t, topic); err != nil {
			return r, fmt.Errorf("table %s: %w", t.name, err)
		}
	}
	if s.rows.loaded != nil {
		s.format = s.rows.loaded.Metadata.Properties[tables.FormatProperty]
	} else if err := s.readRecentSchemas(ctx, topic); err != nil {
		return r, err
	}
	s.resumed = make([]position, len(topic.Partitions))
	for i := range topic.Partitions {
		s.resumed[i] = s.rows.storedPosition(s.partition(int32(i)))
	}
	s.gaps, r.Offsets = s.newGaps(topic), map[int32]tabletask.Offset{}
	for i, p := range topic.Partitions {
		at := s.resumed[i]
		if s.confirms(p.Receipt) && p.Committed > 0 && p.Committed <= p.End {
			continue
		}
		beginning := s.gaps.beginning(int32(i))
		if p.Committed > 0 || at.Next > 0 || (beginning != "" && beginning != p.Receipt) {
			receipt := cmp.Or(beginning, s.receipt())
			r.Offsets[int32(i)] = tabletask.Offset{At: at.Next, ReadMs: s.readMs(at), Receipt: receipt}
		}
		if s.changes == nil { // without an offset, the worker would notice a loss only at the next record
			_ = s.Missed(int32(i), at.Next, p.Start) // fails only for upserts
		}
	}
	if s.changes != nil {
		r.Copy = sdk.Copy{Mode: sdk.Mirrors, Name: string(s.rows.name), Truncates: true, TruncatesEnabled: true}
	}
	s.reportProblems()
	return r, nil
}

// readMs returns a time before which the table has all records of a partition.
func (s *topicSink) readMs(at position) int64 {
	if s.rows.loaded == nil || at.Next == 0 {
		return 0
	}
	return max(min(at.Time, s.rows.loaded.Metadata.LastUpdatedMs), 1)
}

// chooseMode makes the sink upsert if the table has identifier fields, or if a new table needs them.
func (s *topicSink) chooseMode(ctx context.Context, isCompacted bool) error {
	mode := s.given.Text(topictable.ModeProperty)
	upserts := mode == topictable.Upsert || (mode == topictable.Auto && isCompacted)
	current, err := s.catalog.load(ctx, s.rows.name)
	if err == nil {
		hasKey := slices.ContainsFunc(current.Metadata.Schemas, func(s schema) bool { return len(s.Identifiers) > 0 })
		if hasKey != upserts && mode != topictable.Auto {
			return fmt.Errorf("%s=%s differs from the mode of the table %s, which cannot change: remove the "+
				"property, or %s", topictable.ModeProperty, mode, s.rows.name, tabletask.ReloadRemedy(s.topic))
		}
		upserts = hasKey
	} else if !errors.Is(err, errNoTable) {
		return err
	}
	if upserts {
		s.Config = s.sinkConfig(true)
		s.changes = &changeRules{placeholder: tabular.DefaultPlaceholder}
		s.backlog = slices.DeleteFunc(s.backlog, func(t *table) bool { return t.name == s.invalid.name })
	}
	return nil
}

// loadAndCompare fails unless a table is absent, or holds a prefix of the topic.
func (s *topicSink) loadAndCompare(ctx context.Context, t *table, topic tabletask.Topic) error {
	if t == s.invalid && s.changes != nil {
		return nil
	}
	if err := t.load(ctx); errors.Is(err, errNoTable) {
		return nil
	} else if err != nil {
		return err
	}
	if err := s.bind(ctx, t); err != nil {
		return err
	}
	stored := t.loaded.Metadata.Properties
	if stored[t.positionKey(s.partition(int32(len(topic.Partitions))))] != "" {
		return s.errAhead(int32(len(topic.Partitions)))
	}
	// After a restore or a failover, a record that compaction has removed may have been another one.
	source := t.properties[tables.ComparedProperty]
	hasMoved := stored[tables.ComparedProperty] != source
	for i, p := range topic.Partitions {
		at := t.storedPosition(s.partition(int32(i)))
		if at.Next > p.End {
			return s.errAhead(int32(i))
		}
		if at.checksum == 0 || at.Next <= p.Start {
			continue
		}
		last, err := topic.RecordAt(ctx, int32(i), at.Next-1)
		if err != nil {
			return err
		}
		switch {
		case last == nil && topic.IsCompacted && hasMoved:
			return fmt.Errorf("the table may be ahead of its topic, because it comes from another cluster or topic, "+
				"and compaction has removed offset %d of %s-%d: %s",
				at.Next-1, s.topic, i, tabletask.ReloadRemedy(s.topic))
		case (last == nil && !topic.IsCompacted) || (last != nil && checksumOf(last) != at.checksum):
			return s.errAhead(int32(i))
		}
	}
	if !hasMoved {
		return nil
	}
	update := object{"action": "set-properties", "updates": object{tables.ComparedProperty: source}}
	_, err := t.catalog.commit(ctx, t.name, &t.loaded.Metadata, nil, update)
	return err
}

// bind fails if the table belongs to an earlier topic with the same name. Only the catalog knows about a recovery
// that has given the table to this topic.
func (s *topicSink) bind(ctx context.Context, t *table) error {
	m := &t.loaded.Metadata
	if !m.isBuiltin || m.Properties[tables.TopicPrefix+s.topic] == fmt.Sprint(s.digest()) {
		return nil
	}
	update := object{"action": tables.AddTopic, "topic": s.topic, "topic-digest": s.digest()}
	_, err := t.catalog.commit(ctx, t.name, m, nil, update)
	if hasStatus(err, http.StatusBadRequest) {
		return fmt.Errorf("topic %s was recreated or is in another cluster: %s; to keep the table after a restore or "+
			"a failover, run 'moldau table recover --rebind'", s.topic, tabletask.ReloadRemedy(s.topic))
	}
	return err
}

func (s *topicSink) digest() int64 { return tabular.PositionOf(&sdk.Record{TopicID: s.id}).Topic }

func (s *topicSink) errAhead(partition int32) error {
	return fmt.Errorf("the table is ahead of its topic, because %s-%d has lost records, as in a restore or a "+
		"failover: copy the rows that you need; %s", s.topic, partition, tabletask.ReloadRemedy(s.topic))
}

// isNew reports whether the table lacked a record when the task started. It fails if the topic has changed its history.
func (s *topicSink) isNew(r *sdk.Record) (bool, error) {
	p := r.From.Partition
	if r.TopicID != s.id || r.Offset < s.read[p] {
		return false, fmt.Errorf("the offsets of %s-%d have restarted, so the task must compare the table with it",
			s.topic, p)
	}
	if int(p) >= len(s.resumed) || r.Offset >= s.resumed[p].Next {
		return true, nil
	}
	if s.changes != nil && r.Time.UnixMilli() > s.resumed[p].Time { // compaction may have removed the other evidence
		return false, s.errAhead(p)
	}
	return false, nil
}
