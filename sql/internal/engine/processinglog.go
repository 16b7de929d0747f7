package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
)

const (
	// problemLogEvery is the minimum interval between two problems in the service's own log.
	problemLogEvery = 10 * time.Second
	// problemBytesMax limits the message and the record in an entry.
	problemBytesMax = 16 << 10
	// problemsBufferedMax is the number of entries that may wait for the cluster.
	problemsBufferedMax = 1000
)

// logColumns declares the entries of the processing log. They have the fields of ksqlDB's entries.
const logColumns = "LOGGER STRING, LEVEL STRING, `TIME` BIGINT, MESSAGE STRUCT<`TYPE` INT, " +
	"DESERIALIZATIONERROR STRUCT<TARGET STRING, ERRORMESSAGE STRING, RECORDB64 STRING, CAUSE ARRAY<STRING>, `topic` STRING>, " +
	"RECORDPROCESSINGERROR STRUCT<ERRORMESSAGE STRING, RECORD STRING, CAUSE ARRAY<STRING>>, PRODUCTIONERROR STRUCT<ERRORMESSAGE STRING>, " +
	"SERIALIZATIONERROR STRUCT<TARGET STRING, ERRORMESSAGE STRING, RECORD STRING, CAUSE ARRAY<STRING>, `topic` STRING>>"

// processingLog reports the records that queries cannot process. It never blocks a query.
type processingLog struct {
	e        *Engine
	topic    string
	producer atomic.Pointer[kgo.Client] // nil unless the log has a topic
	loggedAt atomic.Int64
	total    atomic.Int64
	dropped  atomic.Int64 // entries that did not reach the topic
}

func newProcessingLog(e *Engine) *processingLog {
	return &processingLog{e: e, topic: LogTopic(e.settings)}
}

// LogTopic returns the name of the processing log's topic.
func LogTopic(settings setting.Values) string {
	return cmp.Or(settings[setting.LogTopicName], settings[setting.ServiceID]+"ksql_processing_log")
}

// start creates the topic, and declares the stream in an empty catalog, if the settings request it.
func (l *processingLog) start(ctx context.Context) error {
	e := l.e
	declare := e.settings.Bool(setting.LogStreamCreate)
	if !declare && !e.settings.Bool(setting.LogTopicCreate) {
		return nil
	}
	replicas, err := e.replicas(ctx)
	if err != nil {
		return err
	}
	empty := e.state.Load().next == 0
	if empty || !e.host.Reloading { // in a failback, the topic may return after the command topic
		err = e.createTopic(ctx, plan.TopicSpec{Name: l.topic, Partitions: 1, Replicas: replicas})
	}
	if err != nil {
		return err
	}
	if declare && empty {
		s := e.NewSession()
		stmts, err := s.ParseScript(fmt.Sprintf("CREATE STREAM IF NOT EXISTS %s (%s) WITH (KAFKA_TOPIC=%s, KEY_FORMAT='KAFKA', VALUE_FORMAT='JSON');",
			ast.QuoteName(identifier(e.settings[setting.LogStreamName])), logColumns, ast.QuoteString(l.topic)))
		if err == nil {
			_, err = s.Execute(context.WithValue(ctx, serviceKey{}, true), stmts[0])
		}
		if err != nil {
			return fmt.Errorf("cannot declare the stream of the processing log: %w", err)
		}
	}
	producer, err := e.host.Client(kgo.DefaultProduceTopic(l.topic), kgo.MaxBufferedRecords(problemsBufferedMax))
	l.producer.Store(producer)
	return err
}

// report logs a problem of a query, and returns its description.
func (l *processingLog) report(query string, p exec.Problem) string {
	message := fmt.Sprintf("record %s-%d at offset %d: %.*s", p.Topic, p.Partition, p.Offset, problemBytesMax, p.Err.Error())
	if p.Topic == "" || p.Kind == exec.Deleted {
		message = fmt.Sprintf("%.*s", problemBytesMax, p.Err.Error())
	}
	switch p.Kind {
	case exec.Late: // Streams logs it
		return message
	case exec.Misplaced:
		l.e.host.Logger.Warn("a source of a query comes from another partitioner", "query", query, "error", p.Err)
		return message
	}
	now, total := l.e.host.Clock.Wall(), l.total.Add(p.Count())
	if last := l.loggedAt.Load(); now-last >= problemLogEvery.Milliseconds() && l.loggedAt.CompareAndSwap(last, now) {
		// The message can quote the record, so it stays out of this log.
		l.e.host.Logger.Warn("a query cannot process a record; see EXPLAIN or the processing log", "query", query, "topic", p.Topic, "partition", p.Partition, "offset", p.Offset, "total", total)
	}
	producer := l.producer.Load()
	if producer == nil || p.Topic == l.topic { // a query on the log must not feed itself
		return message
	}
	done := l.e.producer.Watch(producer, l.topic, func(_ *kgo.Record, err error) {
		if err != nil {
			l.dropped.Add(1)
		}
	})
	producer.TryProduce(l.e.life, &kgo.Record{Value: l.entry(query, now, message, p)}, done)
	return message
}

func (l *processingLog) entry(query string, now int64, message string, p exec.Problem) []byte {
	kind, field, recordField := 1, "recordProcessingError", "record"
	details := map[string]any{"errorMessage": message, "cause": []string{}}
	switch p.Kind {
	case exec.Decode:
		kind, field, recordField, details["topic"] = 0, "deserializationError", "recordB64", p.Topic
	case exec.Encode:
		kind, field, details["topic"] = 3, "serializationError", p.Topic
	case exec.Produce:
		kind, field = 2, "productionError"
		delete(details, "cause")
	}
	if l.e.settings.Bool(setting.LogRows) && p.Kind != exec.Produce {
		details[recordField] = p.Value[:min(len(p.Value), problemBytesMax)] // as base64
	}
	value, _ := json.Marshal(map[string]any{"logger": "processing." + query, "level": "ERROR", "time": now, "message": map[string]any{"type": kind, field: details}}) // cannot fail
	return value
}
