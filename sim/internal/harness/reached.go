package harness

import (
	"time"

	"github.com/moldau/moldau/sim/internal/replay"
)

// StatePrefix precedes the names of rare states in Done.Marks.
const StatePrefix = "state."

// eventPrefix precedes the kinds of the nodes' events.
const eventPrefix = "event."

// hits counts occurrences by name.
type hits struct {
	byName map[string]*hit
}

type hit struct {
	count       int64
	first, last time.Time
}

func (h *hits) add(name string, now time.Time) {
	if h.byName == nil {
		h.byName = map[string]*hit{}
	}
	one := h.byName[name]
	if one == nil {
		one = &hit{first: now}
		h.byName[name] = one
	}
	one.count++
	one.last = now
}

func (r *run) countEvent(kind string) {
	r.eventsMu.Lock()
	defer r.eventsMu.Unlock()
	r.events.add(kind, r.watch.Latest())
}

// addReached adds the marks and the kinds of events that the run has reached to its statistics.
func (r *run) addReached(d *Done) {
	if r.plan.ModelOnly {
		return
	}
	began := r.origin.Add(r.record.Began)
	d.Record.States = map[string]replay.Span{}
	note := func(prefix string, h hits) {
		for name, one := range h.byName { //det:ok entries are independent
			d.Marks[prefix+name] = one.count
			d.Record.States[prefix+name] = replay.Span{First: one.first.Sub(began), Last: one.last.Sub(began)}
		}
	}
	note(StatePrefix, r.marks)
	r.eventsMu.Lock()
	defer r.eventsMu.Unlock()
	note(eventPrefix, r.events)
}
