package streams

import (
	"slices"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// ErrFuture matches the Err of a late record whose event time exceeds Config.FutureMax.
var ErrFuture = engine.ErrFuture

// defaultFutureMax is the default of Config.FutureMax. Brokers have the same limit for record timestamps.
const defaultFutureMax = time.Hour

// futureMs returns the value of engine.Plan.FutureMs for Config.FutureMax.
func futureMs(limit time.Duration) int64 {
	if limit == 0 {
		return defaultFutureMax.Milliseconds()
	}
	return idleMs(limit)
}

// LimitAllEventTimes applies Config.FutureMax to every input topic, also if it feeds no operator with a clock. An
// aggregate or a joined row has the largest timestamp of its records, so one record from the future would make the
// brokers reject all its later results.
func (b *Builder) LimitAllEventTimes() *Builder {
	b.allTimed = true
	return b
}

// markTimed marks the sources from which records reach an operator that has a clock.
func (b *Builder) markTimed() {
	if b.frozen {
		return
	}
	for _, n := range b.nodes {
		if b.allTimed && n.source != nil && !n.source.Internal {
			n.source.Timed = true
		}
		if !n.timed && n.op != "VersionedTableFrom" {
			continue
		}
		b.upstream(n, func(from *node) bool {
			// An update of a table must not be dropped on its way, because its writer has already stored it.
			if s := from.source; s != nil && (!s.Internal || !carriesUpdates(from)) {
				s.Timed = true
			}
			return false
		}, map[*node]bool{})
	}
}

// carriesUpdates reports whether an internal topic belongs to a foreign-key join or a grouped table.
func carriesUpdates(n *node) bool { return n.source.Signed || n.op == "JoinForeign" }

// rewind returns the offsets with which to open a task, and whether its time was in the future.
func (a *App) rewind(r *replica, offsets []engine.Offset) (_ []engine.Offset, rewound bool) {
	limit, now := a.built.FutureMs, time.Now().UnixMilli()
	if limit == 0 || !slices.ContainsFunc(a.built.Subs, hasTimedSource) {
		return offsets, false
	}
	offsets, rewound = engine.Rewind(offsets, now+limit, now)
	if rewound {
		a.cfg.Logger.Warn("the time of a task was far in the future, and continues at the current time: "+
			"the records that were late until now are not in the results", "task", r.name)
	}
	return offsets, rewound
}

func hasTimedSource(sub *engine.Sub) bool {
	return slices.ContainsFunc(sub.Sources, func(s *engine.Source) bool { return s.Timed })
}
