package dataflow

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// recentMs is how long an error marks a node. The health checks use the same time.
	recentMs = 5 * 60 * 1000
	// retryingMs is how long a retry marks a connector.
	retryingMs = 30 * 1000
	// stalledMs is how long a reader may leave records unread without a commit. A sink commits once a minute.
	stalledMs = 90 * 1000
)

// point is a sample of a connector's history.
type point struct {
	T int64
	V float64
}

// lastActive returns the time of the newest sample above 0 in any of a connector's series, or 0.
func (c *connector) lastActive(series ...string) (at int64) {
	for _, name := range series {
		for _, p := range c.history.Series[name] {
			if p.V > 0 {
				at = max(at, p.T)
			}
		}
	}
	return at
}

// markRejections marks a connector that runs, but does not deliver its records.
func (b builder) markRejections(n *Node, c *connector) {
	isCurrent := func(at int64) bool { // an idle connector has not shown that it works again
		return at > 0 && (b.facts.nowMs-at < recentMs || at >= c.lastActive("records_per_second"))
	}
	retried := c.lastActive("retries_per_second")
	switch {
	case n.Health != OK:
	case c.lacksHistory:
		n.Health, n.State = Unknown, "errors unknown"
	case isCurrent(c.lastActive("dead_letters_per_second")):
		n.Health, n.State = Warning, "rejects records"
		n.Error = "It has sent records to its dead letter topic."
	case isCurrent(c.lastActive("dropped_per_second")):
		n.Health, n.State = Warning, "rejects records"
		n.Error = "It has dropped records after errors. The worker's log has the causes."
	case retried > 0 && b.facts.nowMs-retried < retryingMs:
		n.Health, n.State = Warning, "retrying"
		n.Error = "A call to its external system keeps failing. The worker's log has the cause."
	}
}

// queryState returns the state of a query whose newest error has the given time, which is 0 if it is unknown.
func queryState(q query, errorMs, nowMs int64) (Health, string) {
	errors := q.Stats.ProcessingErrors + q.Stats.Failures
	switch {
	case q.State == "ERROR":
		return Failed, "failed"
	case q.State != "RUNNING":
		return Idle, strings.ToLower(q.State)
	case errors == 0:
	case errorMs == 0, nowMs-errorMs < recentMs:
		if errors == 1 {
			return Warning, "1 error"
		}
		return Warning, fmt.Sprint(errors, " errors")
	case q.Stats.ProcessingErrors >= max(q.Stats.ProcessedRecords, 1):
		return Warning, "rejects records"
	}
	return OK, "running"
}

// markProgress completes the lag of a sink or a query that has never committed, and marks a reader that is stuck.
func (b builder) markProgress(n *Node) {
	isStep := n.Kind == KindSink || n.Kind == KindQuery
	for _, l := range n.links {
		t, exists := b.facts.Topics[l.other.Name]
		lacksLag := isStep && l.Role == Reads && l.Lag == nil
		if lacksLag && exists && b.facts.AllGroups {
			l.Lag = &Lag{Records: t.Records, AtLeast: t.Records > 0}
			if n.mayStartAtEnd && t.Records > 0 {
				l.Lag.Records = -1
			}
			n.Lag = n.Lag.Plus(l.Lag)
		}
	}
	if n.Health != OK || n.Kind == KindTopic {
		return
	}
	var longest int64
	for _, l := range n.links {
		// An application may consume without ever committing.
		if l.Lag != nil && (isStep || !l.Lag.Uncommitted) {
			longest = max(longest, l.Lag.StalledMs)
		}
	}
	isOffline := func(l link) bool { return l.Role != DeadLetters && b.facts.Topics[l.other.Name].Offline }
	switch {
	case slices.ContainsFunc(n.links, isOffline):
		n.Health, n.State = Warning, "topic offline"
	case longest >= stalledMs:
		n.Health, n.State = Warning, "stuck"
		n.Error = fmt.Sprintf("It has unread records, and has committed none for %d min.",
			longest/time.Minute.Milliseconds())
	case n.Lag != nil && n.Lag.Records < 0 && n.Kind != KindMirror:
		n.Health, n.State = Unknown, "progress unknown"
	}
}
