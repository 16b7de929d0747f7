package monitor

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
)

// historyLength is the period that the history covers.
const historyLength = 30 * time.Minute

// Point is one sample. T is in milliseconds since the epoch.
type Point struct {
	T int64   `json:"t"`
	V float64 `json:"v"`
}

// Series holds the samples of one connector by name, oldest first. The names of totals end with
// "_per_second". The other names are "failed_tasks", "sink_lag_records" and the values of sdk.Gauge.
type Series map[string][]Point

// Merge adds the samples of other tasks.
func (s Series) Merge(other Series) {
	for name, points := range other { //det:ok the names are independent
		for _, p := range points {
			s.add(name, p)
		}
	}
}

// add combines a point with the point of the same time. A gauge of a source takes the maximum, and
// other values are summed.
func (s Series) add(name string, p Point) {
	i, found := slices.BinarySearchFunc(s[name], p.T, func(q Point, t int64) int { return cmp.Compare(q.T, t) })
	switch {
	case !found:
		s[name] = slices.Insert(s[name], i, p)
	case name == string(sdk.SourceLag) || name == string(sdk.RetainedWAL):
		s[name][i].V = max(s[name][i].V, p.V)
	default:
		s[name][i].V += p.V
	}
}

// history holds the recent samples of all connectors. The zero value is empty.
type history struct {
	series map[string]Series // by connector
	last   map[worker.TaskID]worker.Stats
	lastAt int64
}

// add adds the samples of one point in time, and drops the expired samples.
func (h *history) add(at int64, stats map[worker.TaskID]worker.Stats, lag map[string]map[string]int64) {
	if at <= h.lastAt { // the clock has stepped back
		return
	}
	seconds := interval.Seconds()
	if h.series == nil {
		h.series = map[string]Series{}
	} else {
		seconds = float64(at-h.lastAt) / 1000
	}
	add := func(connector, name string, value float64) {
		if h.series[connector] == nil {
			h.series[connector] = Series{}
		}
		h.series[connector].add(name, Point{at, value})
	}
	for id, s := range stats { //det:ok sums and maxima
		before := totals(h.last[id])
		for name, total := range totals(s) { //det:ok the names are independent
			if total >= before[name] { // otherwise the task was started again
				total -= before[name]
			}
			add(id.Connector, name, float64(total)/seconds)
		}
		for gauge, value := range s.Gauges { //det:ok the names are independent
			add(id.Connector, string(gauge), value)
		}
		add(id.Connector, "failed_tasks", oneIf(s.State == worker.Failed || s.State == worker.Restarting))
	}
	for connector, topics := range lag { //det:ok sums
		for _, records := range topics { //det:ok sums
			add(connector, "sink_lag_records", float64(records))
		}
	}
	h.last, h.lastAt = stats, at
	maps.DeleteFunc(h.series, func(_ string, s Series) bool { return s.expire(at - historyLength.Milliseconds()) })
}

func totals(s worker.Stats) map[string]int64 {
	var skipped int64
	for _, n := range s.Skipped {
		skipped += n
	}
	return map[string]int64{
		"records_per_second": s.Records, "skipped_per_second": skipped, "retries_per_second": s.Retries,
		"dropped_per_second": s.Skipped[worker.SkipError], "dead_letters_per_second": s.DeadLetters,
	}
}

// expire drops the points before a time, and reports whether none remain.
func (s Series) expire(before int64) bool {
	for name, points := range s { //det:ok the names are independent
		if s[name] = slices.DeleteFunc(points, func(p Point) bool { return p.T < before }); len(s[name]) == 0 {
			delete(s, name)
		}
	}
	return len(s) == 0
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
