package tablemanager

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
)

const (
	// measureInterval is the time between two searches for tables that retention may overtake.
	measureInterval = 30 * time.Second
	// lagTimeout limits a measurement of lags. A partition without a leader would delay it.
	lagTimeout = 5 * time.Second
)

// progress is the position of a table in a partition, between the partition's start and its last stable offset.
type progress struct{ start, next, end int64 }

// measure returns the progress in each partition of the topics. It omits a topic with an unknown offset.
func (m *Manager) measure(ctx context.Context, topics []string) map[string]map[int32]progress {
	all := map[string]map[int32]progress{}
	if len(topics) == 0 { // that would select all topics
		return all
	}
	ctx, cancel := timeout.Context(ctx, m.Herder.Clock, lagTimeout)
	defer cancel()
	client := kadm.NewClient(m.Client)
	var groups []string
	for _, topic := range topics {
		groups = append(groups, "connect-"+m.connectorOf(topic))
	}
	committed := client.FetchManyOffsets(ctx, groups...)
	starts, _ := client.ListStartOffsets(ctx, topics...) // the results lack the partitions that have failed
	ends, _ := client.ListCommittedOffsets(ctx, topics...)
	for i, topic := range topics {
		group, isKnown := committed[groups[i]]
		isKnown = isKnown && group.Err == nil && len(ends[topic]) > 0
		partitions := map[int32]progress{}
		for p, end := range ends[topic] { //det:ok builds a map
			start, hasStart := starts.Lookup(topic, p)
			offset, _ := group.Fetched.Lookup(topic, p)
			isKnown = isKnown && hasStart && cmp.Or(start.Err, end.Err) == nil
			partitions[p] = progress{start.Offset, min(max(offset.At, start.Offset), end.Offset), end.Offset}
		}
		if isKnown {
			all[topic] = partitions
		}
	}
	return all
}

// Describe implements tables.Tasks.
func (m *Manager) Describe(ctx context.Context, topics []string) map[string]connectclient.TableTask {
	tasks, measured := map[string]connectclient.TableTask{}, m.measure(ctx, topics)
	for _, topic := range topics {
		name := m.connectorOf(topic)
		status := m.Herder.ConnectorStatus(name)
		if status.State == worker.Running {
			status = m.Herder.TaskStatus(worker.TaskID{Connector: name})
		}
		task := connectclient.TableTask{Connector: name, State: string(status.State)}
		if status.Trace != nil {
			task.Problems = *status.Trace
		}
		if partitions, isKnown := measured[topic]; isKnown {
			task.Lag = new(int64)
			for _, p := range partitions { //det:ok computes a sum
				*task.Lag += p.end - p.next
			}
		}
		tasks[topic] = task
	}
	return tasks
}

// findNearRetention returns the topics whose tables lack records that have used half of their retention.
func (m *Manager) findNearRetention(ctx context.Context, topics map[string]topic) (near []string) {
	names := slices.DeleteFunc(sdk.SortedKeys(topics), func(name string) bool {
		return !topics[name].isEnabled() || !strings.Contains(topics[name].properties["cleanup.policy"], "delete")
	})
	measured := m.measure(ctx, names)
	ctx, cancel := timeout.Context(ctx, m.Herder.Clock, requestTimeout)
	defer cancel()
	for _, name := range sdk.SortedKeys(measured) {
		limit := func(property string) int64 {
			n, _ := strconv.ParseInt(topics[name].properties[property], 10, 64) // the brokers have validated it
			return n
		}
		var young kadm.ListedOffsets
		if ms := limit("retention.ms"); ms > 0 && ms/2 < m.Herder.Clock.Wall() && isBehind(measured[name]) {
			// A failed partition counts as young until the next measurement.
			young, _ = kadm.NewClient(m.Client).ListOffsetsAfterMilli(ctx, m.Herder.Clock.Wall()-ms/2, name)
		}
		for partition, p := range measured[name] { //det:ok any partition decides
			if p.isNearRetention(young[name][partition].Offset, limit("retention.bytes") >= 0) {
				near = append(near, name)
				break
			}
		}
	}
	return near
}

func isBehind(partitions map[int32]progress) bool {
	for _, p := range partitions { //det:ok any partition decides
		if p.next < p.end {
			return true
		}
	}
	return false
}

// isNearRetention reports whether an unread record is older than the first young record, or is in the older half of a
// partition that has reached its size limit.
func (p progress) isNearRetention(firstYoung int64, hasSizeLimit bool) bool {
	isFull := hasSizeLimit && p.start > 0
	return p.next < min(firstYoung, p.end) || (isFull && p.next < p.start+(p.end-p.start)/2)
}
