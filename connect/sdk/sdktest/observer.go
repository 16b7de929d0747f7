package sdktest

import (
	"maps"
	"slices"
	"sync"

	"github.com/moldau/moldau/connect/sdk"
)

// Skip is a record that a task passed to sdk.Task.Skip.
type Skip struct {
	Record sdk.Record
	Reason string
}

// observer records the measurements and events of a Bench's tasks.
type observer struct {
	mu       sync.Mutex
	gauges   map[sdk.Gauge]float64
	skipped  []Skip
	retries  int
	problems map[string]string
}

func (o *observer) SetGauge(g sdk.Gauge, value float64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.gauges == nil {
		o.gauges = map[sdk.Gauge]float64{}
	}
	o.gauges[g] = value
}

func (o *observer) Skipped(r sdk.Record, reason string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.skipped = append(o.skipped, Skip{r, reason})
}

func (o *observer) Retried(error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.retries++
}

func (o *observer) SetProblem(name, text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.problems == nil {
		o.problems = map[string]string{}
	}
	o.problems[name] = text
	if text == "" {
		delete(o.problems, name)
	}
}

// forgetProblems clears the problems, as the worker does when a task restarts.
func (o *observer) forgetProblems() {
	o.mu.Lock()
	defer o.mu.Unlock()
	clear(o.problems)
}

// Problems returns the texts of the problems that the latest task reports, by name.
func (b *Bench) Problems() map[string]string {
	b.observed.mu.Lock()
	defer b.observed.mu.Unlock()
	return maps.Clone(b.observed.problems)
}

// Gauge returns the last value that a task reported for a gauge, and whether there is such a value.
func (b *Bench) Gauge(g sdk.Gauge) (value float64, ok bool) {
	b.observed.mu.Lock()
	defer b.observed.mu.Unlock()
	value, ok = b.observed.gauges[g]
	return value, ok
}

// Skipped returns the records that the tasks have skipped.
func (b *Bench) Skipped() []Skip {
	b.observed.mu.Lock()
	defer b.observed.mu.Unlock()
	return slices.Clone(b.observed.skipped)
}

// Retries returns the number of retries that the tasks have reported.
func (b *Bench) Retries() int {
	b.observed.mu.Lock()
	defer b.observed.mu.Unlock()
	return b.observed.retries
}
