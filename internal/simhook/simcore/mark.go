package simcore

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Counter counts the operations that one fault affected. A nil Counter counts nothing.
type Counter struct {
	name  string
	marks *Marks
	count atomic.Int64
}

// Add counts one hit without notifying the observer. Use it for frequent events.
func (c *Counter) Add() {
	if c != nil {
		c.count.Add(1)
	}
}

// Hit counts one hit and notifies the observer, with a description of the operation.
func (c *Counter) Hit(detail string) {
	if c == nil {
		return
	}
	c.count.Add(1)
	if observe := c.marks.observe; observe != nil {
		observe(c.name, detail)
	}
}

// Lasted reports that the fault affects a host from one time to another. The target is the peer
// or the file. Lasted counts no hit.
func (c *Counter) Lasted(host, target string, from, to time.Time) {
	if c != nil && c.marks.Spans != nil {
		c.marks.Spans(c.name, host, target, from, to)
	}
}

// Mark is a fault's name and its number of hits.
type Mark struct {
	Name  string
	Fired int64
}

// Marks holds the counters of one run. Create it with NewMarks. A nil *Marks counts nothing.
type Marks struct {
	// Spans, if not nil, receives the calls of Lasted under the same conditions as the observer. It
	// must be set before the first fault.
	Spans func(name, host, target string, from, to time.Time)

	observe func(name, detail string)

	mu       sync.Mutex
	counters map[string]*Counter
}

// NewMarks returns Marks that call observe for every Hit, unless it is nil. observe runs on the
// affected goroutine, possibly with a component's lock held, so it must not block or call the
// component.
func NewMarks(observe func(name, detail string)) *Marks {
	return &Marks{observe: observe, counters: map[string]*Counter{}}
}

// Counter returns the counter with the given name, and creates it on first use.
func (m *Marks) Counter(name string) *Counter {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.counters[name]
	if c == nil {
		c = &Counter{name: name, marks: m}
		m.counters[name] = c
	}
	return c
}

// Fired returns the number of hits of the named fault.
func (m *Marks) Fired(name string) int64 {
	if m == nil {
		return 0
	}
	return m.Counter(name).count.Load()
}

// All returns the faults that had hits, sorted by name.
func (m *Marks) All() (all []Mark) {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(m.counters)) {
		if n := m.counters[name].count.Load(); n > 0 {
			all = append(all, Mark{name, n})
		}
	}
	return all
}
