// Package totals removes names from metrics, for callers that may not see them.
package totals

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// hiddenName replaces a name in a label. It is not a valid name of a topic.
const hiddenName = "(hidden)"

// Gatherer merges the series that differ only in names. The metrics and their labels remain, so the same
// alerting rules apply.
type Gatherer struct {
	all    prometheus.Gatherer
	public []string // the labels whose values no user has chosen

	mu   sync.Mutex
	last map[string]float64 // the counters with names at the previous scrape
	// sums holds the merged counters. They grow by the increases of their parts. A plain sum would fall
	// when a connector is deleted, and Prometheus would count the remainder as an increase.
	sums map[string]float64
}

// Of returns a Gatherer that treats all labels as names, except the public ones.
func Of(all prometheus.Gatherer, public ...string) *Gatherer {
	return &Gatherer{all: all, public: public, sums: map[string]float64{}}
}

// Gather implements prometheus.Gatherer.
func (t *Gatherer) Gather() ([]*dto.MetricFamily, error) {
	t.mu.Lock() // a scrape that is overtaken would appear to reset the counters
	defer t.mu.Unlock()
	families, err := t.all.Gather()
	before := t.last
	t.last = map[string]float64{}
	for _, family := range families {
		if slices.ContainsFunc(family.Metric, t.hasName) {
			family.Metric = t.merge(family, before)
		}
	}
	return slices.DeleteFunc(families, func(family *dto.MetricFamily) bool { return len(family.Metric) == 0 }), err
}

// merge returns the merged series of a counter or a gauge, and nothing for other types.
func (t *Gatherer) merge(family *dto.MetricFamily, before map[string]float64) (merged []*dto.Metric) {
	name := family.GetName()
	values := map[string]*float64{}
	for _, m := range family.Metric {
		labels := t.hideNames(m.Label)
		key := seriesKey(name, labels)
		total, known := values[key]
		if !known {
			total = new(m.GetGauge().GetValue())
			values[key] = total
		}
		switch {
		case m.Counter != nil:
			part, value := seriesKey(name, m.Label), m.Counter.GetValue()
			t.last[part] = value
			if value >= before[part] { // otherwise the counter was reset
				value -= before[part]
			}
			t.sums[key] += value
			*total = t.sums[key]
			if !known {
				merged = append(merged, &dto.Metric{Label: labels, Counter: &dto.Counter{Value: total}})
			}
		case m.Gauge != nil && known:
			*total = mergeGauge(name, *total, m.Gauge.GetValue())
		case m.Gauge != nil:
			merged = append(merged, &dto.Metric{Label: labels, Gauge: &dto.Gauge{Value: total}})
		}
	}
	return merged
}

// mergeGauge adds counts, and selects the worse of two measurements. A sum of lags would exceed a
// threshold that no connector or query has reached.
func mergeGauge(name string, a, b float64) float64 {
	switch {
	case strings.HasSuffix(name, "_remaining_seconds"):
		return min(a, b)
	case strings.HasSuffix(name, "_seconds"), strings.HasSuffix(name, "_bytes"), strings.HasSuffix(name, "_records"):
		return max(a, b)
	}
	return a + b
}

func (t *Gatherer) hasName(m *dto.Metric) bool { return slices.ContainsFunc(m.Label, t.isName) }

func (t *Gatherer) isName(l *dto.LabelPair) bool { return !slices.Contains(t.public, l.GetName()) }

// hideNames returns a copy, because collectors reuse their labels.
func (t *Gatherer) hideNames(labels []*dto.LabelPair) []*dto.LabelPair {
	labels = slices.Clone(labels)
	for i, l := range labels {
		if t.isName(l) {
			labels[i] = &dto.LabelPair{Name: l.Name, Value: new(hiddenName)}
		}
	}
	return labels
}

func seriesKey(name string, labels []*dto.LabelPair) string {
	for _, l := range labels {
		name += fmt.Sprintf(" %s=%q", l.GetName(), l.GetValue())
	}
	return name
}
