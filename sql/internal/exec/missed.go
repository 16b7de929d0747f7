package exec

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/internal/protocol/capture"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/streams"
)

// Topics describes the topics of tables. A query calls it only at its start, at truncates and at gaps in the offsets.
type Topics interface {
	State(topic string) (TopicState, error)
	Events(topic string) (plan.EventsInfo, error)
	// Retains reports whether a partition has all offsets of a range, including aborted records. A record or a marker
	// must follow the range.
	Retains(topic string, partition int32, from, to int64) (bool, error)
}

// TopicState is what the scan of a table needs to know about its topic.
type TopicState struct {
	Partitions int
	Compacted  bool
	capture.Compaction
}

// topicReader calls Topics for the current record of a task, which it fails at an error.
type topicReader struct {
	topics Topics
	task   streams.Task
	topic  string
}

func describe[T any](r topicReader, get func(Topics, string) (T, error)) T {
	if r.topics == nil {
		r.task.Fail("decode", stopError{errors.New("the query cannot describe its topics")})
	}
	result, err := get(r.topics, r.topic)
	if err != nil {
		r.task.Fail("decode", streams.Temporary(fmt.Errorf("cannot describe the topic %s: %w", r.topic, err)))
	}
	return result
}

func (r topicReader) state() TopicState       { return describe(r, Topics.State) }
func (r topicReader) events() plan.EventsInfo { return describe(r, Topics.Events) }

// isAborted reports whether a gap consists of aborted transactions.
func (r topicReader) isAborted(gap streams.Gap) bool {
	return !gap.Last && describe(r, func(topics Topics, topic string) (bool, error) {
		return topics.Retains(topic, r.task.Origin().Partition, gap.From, gap.To)
	})
}

// missedDeletions reports that compaction may have removed tombstones that the query has not read.
type missedDeletions struct {
	source *catalog.Source
	// keysChanged means that a new query would miss them too. wallMs is the time of the failure.
	keysChanged bool
	wallMs      int64
	retentionMs int64 // the topic's delete.retention.ms
}

func (m missedDeletions) Error() string {
	const text = "compaction has removed unread records whose tombstones can have expired, so deleted rows could remain"
	if m.keysChanged {
		return text + " under the earlier schema of their keys"
	}
	return text
}

// deletionWatch notices that a task may have missed deletions in its partition of a table.
type deletionWatch struct {
	topicReader
	b         *builder
	source    *catalog.Source
	startedMs *int64 // see capture.Progress; -1 before the first record
	// hasEarlierKeys is further evidence for capture.Progress.KeysChanged. It may be nil.
	hasEarlierKeys func() bool
}

func (b *builder) newDeletionWatch(s *catalog.Source, task streams.Task) deletionWatch {
	return deletionWatch{
		topicReader: topicReader{b.env.Topics, task, s.Topic},
		b:           b, source: s, startedMs: task.Number(b.numberName("started", s)),
	}
}

// watchPlainTable returns the watch for a persistent query's scan of a table without ENVELOPE, and otherwise nil.
func (b *builder) watchPlainTable(n *plan.Scan, task streams.Task) *deletionWatch {
	if !n.Table || b.q.Mode != plan.Persistent || b.env.Topics == nil {
		return nil
	}
	w := b.newDeletionWatch(n.Source, task)
	task.WatchGaps(n.Source.Topic, w.check)
	return &w
}

// start is called for each record that belongs to the table.
func (w *deletionWatch) start() {
	if *w.startedMs < 0 {
		*w.startedMs = w.task.Wall()
	}
}

// check stops the query if the current gap, if any, can have held deletions that it needs.
func (w *deletionWatch) check() {
	gap, found := w.task.Gap()
	if !found {
		return
	}
	state, nowMs := w.state(), w.task.Wall()
	progress := capture.Progress{ReadMs: gap.ReadMs} // with changed keys, only the age of the gap counts
	mayHaveExpired := state.Compacted && progress.Expired(state.Compaction, nowMs)
	if !gap.Stopped && !mayHaveExpired {
		return
	}
	progress.StartedMs = *w.startedMs
	if progress.StartedMs < 0 {
		progress.StartedMs = nowMs
	}
	if progress.StartedMs > 0 && w.hasEarlierKeys != nil && w.hasEarlierKeys() {
		progress.KeysChanged()
	}
	if !gap.Stopped && (!progress.Expired(state.Compaction, nowMs) || w.isAborted(gap)) {
		return
	}
	missed, o := missedDeletions{w.source, progress.StartedMs == 0, nowMs, state.DeleteRetentionMs}, w.task.Origin()
	if w.b.q.BadRecords != plan.Skip {
		w.task.StopAt(gap, stopError{missed})
	}
	w.b.report(Problem{
		Kind: Deleted, Query: w.b.query, Topic: o.Topic, Partition: o.Partition, Offset: o.Offset, Err: missed,
	})
}
