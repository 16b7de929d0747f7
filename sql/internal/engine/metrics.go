package engine

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/sql/internal/entity"
)

// collector reports the metrics of the engine and of this server's part of each persistent query.
type collector struct {
	e        *Engine
	server   []metric[*Engine]
	perQuery []metric[queryStatus]
}

type queryStatus struct {
	state         string
	nonstandard   bool
	held, unowned bool
	entity.Stats
}

type metric[T any] struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(T) int64
}

func one(is bool) int64 {
	if is {
		return 1
	}
	return 0
}

func newCollector(e *Engine) *collector {
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("moldau_sql_"+name, help, labels, nil)
	}
	return &collector{e: e, server: []metric[*Engine]{
		{desc("commands_total", "Commands that this server has applied."), counter, func(e *Engine) int64 { return e.state.Load().next }},
		{desc("degraded", "1 if this server cannot apply a command, and so does not follow the catalog."), gauge, func(e *Engine) int64 { return one(e.log.Err() != nil) }},
		{desc("persistent_queries", "Persistent queries."), gauge, func(e *Engine) int64 { return int64(len(e.state.Load().queries)) }},
		{desc("push_queries", "Running push queries, PRINT statements and queries that read a topic."), gauge, func(e *Engine) int64 {
			e.mu.Lock()
			defer e.mu.Unlock()
			return int64(len(e.transients))
		}},
		{desc("pull_queries", "Running pull queries on tables."), gauge, func(e *Engine) int64 { return e.pulls.Load() }},
		{desc("processing_errors_total", "Errors in single records, in all queries."), counter, func(e *Engine) int64 { return e.problems.total.Load() }},
		{desc("processing_log_dropped_total", "Entries that could not be written to the topic of the processing log."), counter, func(e *Engine) int64 { return e.problems.dropped.Load() }},
	}, perQuery: []metric[queryStatus]{
		{desc("query_failed", "1 if the query has failed and has not recovered yet.", "query"), gauge, func(q queryStatus) int64 { return one(q.state == "ERROR") }},
		{desc("query_paused", "1 if the query is paused.", "query"), gauge, func(q queryStatus) int64 { return one(q.state == "PAUSED") }},
		{desc("query_owner_denied", "1 if the query is paused, because its owner has lost access.", "query"),
			gauge, func(q queryStatus) int64 { return one(q.held) }},
		{desc("query_unowned", "1 if the server authenticates its callers, but the query has no owner.", "query"),
			gauge, func(q queryStatus) int64 { return one(q.unowned) }},
		{desc("query_nonstandard", "1 if the query's results can differ from those of the standard rules.", "query"),
			gauge, func(q queryStatus) int64 { return one(q.nonstandard) }},
		{desc("query_lag_records", "Input records that are not yet committed, as of the query's last fetch.", "query"), gauge, func(q queryStatus) int64 { return q.Lag }},
		{desc("query_processed_records_total", "Records processed, including those of repartition topics.", "query"), counter, func(q queryStatus) int64 { return q.Processed }},
		{desc("query_late_records_total", "Records that arrived after their windows had closed.", "query"), counter, func(q queryStatus) int64 { return q.Late }},
		{desc("query_processing_errors_total", "Errors in single records, such as values that cannot be decoded.", "query"), counter, func(q queryStatus) int64 { return q.Problems }},
		{desc("query_failures_total", "Failures after which the query restarted or retried.", "query"), counter, func(q queryStatus) int64 { return q.Failures }},
	}}
}

func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, m := range c.server {
		to <- m.desc
	}
	for _, m := range c.perQuery {
		to <- m.desc
	}
}

func (c *collector) Collect(to chan<- prometheus.Metric) {
	for _, m := range c.server {
		to <- prometheus.MustNewConstMetric(m.desc, m.kind, float64(m.value(c.e)))
	}
	st := c.e.state.Load()
	for _, r := range c.e.liveRunners() {
		q := queryStatus{nonstandard: len(r.plan.Differences) > 0}
		if st.queries[r.id] != nil {
			q.held = c.e.hold(st, r.id) != nil
			q.unowned = c.e.isUnowned(st, r.id)
		}
		q.state, q.Stats, _ = r.status()
		for _, m := range c.perQuery {
			if sample, err := prometheus.NewConstMetric(m.desc, m.kind, float64(m.value(q)), r.id); err == nil { // a label must be valid UTF-8
				to <- sample
			}
		}
	}
}
