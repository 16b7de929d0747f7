package streams

import (
	"cmp"
	"slices"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// defaultIdle is the default of Watermarks.Idle.
const defaultIdle = 30 * time.Second

// defaultJoinGrace is the default of Watermarks.JoinGrace.
const defaultJoinGrace = time.Hour

// Watermarks configures Builder.UseWatermarks.
type Watermarks struct {
	// Idle is how long a partition must stay silent, after it was processed to its end, before it
	// stops holding back the other partitions. Its later records may be late. The default is 30 s. A
	// shorter period of CloseWhenIdle takes precedence.
	Idle time.Duration
	// Frozen keeps the watermarks from advancing, so no record is late and no state expires. It is for
	// a run with Transient.ToEnd in which a Transform holds back records until the end.
	Frozen bool
	// InexactJoins lets a stream join a table that has no defined rows for an earlier time, such as the result of
	// JoinForeign. Such a stream can see other rows after a backlog, so Build otherwise rejects it.
	InexactJoins bool
	// Segmented makes a stream-table join store many of the records that wait for the watermark in one entry. The
	// store then has another format, so an application cannot change the option while it has state.
	Segmented bool
	// JoinGrace is how far the stream of a stream-table join may be out of order. The join keeps the replaced rows
	// of its table for that long, and counts an older record as late if it may miss its row. The default is one
	// hour, or only the history of a versioned table. With a negative value, a record that is out of order can join a
	// later row.
	JoinGrace time.Duration
}

// UseWatermarks sets the options of the watermarks, which make results independent of backlogs, restarts and the
// speed of tasks. Call it before the first operator.
//
// Each operator takes the time that all partitions upstream of it have reached. If each input partition is in order
// within the grace period, no record is late. A partition that runs far ahead of the others is paused. A stream-table
// join whose input is repartitioned uses the row that the table had at the time of the record.
func (b *Builder) UseWatermarks(w Watermarks) *Builder {
	if len(b.nodes) > 0 {
		b.fail(&node{op: "UseWatermarks", where: where()}, "call it before the first operator")
	}
	b.idleMs, b.frozen = cmp.Or(idleMs(w.Idle), defaultIdle.Milliseconds()), w.Frozen
	b.inexactJoins, b.segmented = w.InexactJoins, w.Segmented
	b.joinGrace = w.JoinGrace
	b.implicit = false
	return b
}

// WithoutWatermarks makes each operator take its time from the newest record that it has seen, as in Kafka Streams.
// After a backlog, windows behind a repartition topic then drop records as late, and joins can use other rows. Call it
// before the first operator.
func (b *Builder) WithoutWatermarks() *Builder {
	if len(b.nodes) > 0 {
		b.fail(&node{op: "WithoutWatermarks", where: where()}, "call it before the first operator")
	}
	b.idleMs, b.implicit = 0, false
	return b
}

// graceMs returns the grace period of a stream-table join, or 0.
func (b *Builder) graceMs(versioned bool) int64 {
	switch {
	case b.idleMs == 0 || b.frozen:
		return 0
	case versioned:
		return idleMs(b.joinGrace)
	}
	return idleMs(cmp.Or(b.joinGrace, defaultJoinGrace))
}

// omitUnusedWatermarks turns off the default watermarks if no operator depends on them. The instances are then
// compatible with those of version 0.5.0.
func (b *Builder) omitUnusedWatermarks() {
	if b.implicit && !slices.ContainsFunc(b.nodes, func(n *node) bool { return n.timed || n.lookup }) {
		b.idleMs = 0
	}
}

// timing describes how an operator takes part in watermarks.
type timing struct {
	timed  bool  // it follows the watermark of its inputs
	lagMs  int64 // how far the time of an emitted record can be behind that watermark
	lookup bool  // only the records of its first parent cause output
	// ordered marks a lookup or InOrder, which holds back records until the prompt watermarks of its inputs pass them.
	ordered   bool
	sequences bool                // it holds back the records that the watermark has not passed
	delayed   bool                // of a lookup: see holdsBack
	follows   []engine.Dependency // set by Build
	keeps     []engine.Dependency // of an ordered lookup: what limits the time until which it may forget rows
}

// eventClock is the time of an operator in a task.
type eventClock struct {
	now *int64
	// byRecords is set without watermarks. The newest record then determines the time.
	byRecords bool
}

// see advances the clock for a record, and returns its previous value.
func (c eventClock) see(at int64) (before int64) {
	before = *c.now
	if c.byRecords {
		*c.now = max(before, at)
	}
	return before
}

// useTime declares that an operator uses event time. closeIdleMs is its period of CloseWhenIdle, or 0.
func (b *Builder) useTime(n *node, lagMs, closeIdleMs int64) {
	n.timed, n.lagMs = true, lagMs
	if closeIdleMs > 0 {
		b.idleMs = min(b.idleMs, closeIdleMs)
	}
}

// clock returns the clock of an operator. With watermarks, it calls advanced with the previous value
// whenever the watermark advances the clock.
func (b *Builder) clock(task *engine.Task, n *node, name string, advanced func(before int64)) eventClock {
	now := task.Clock(name)
	task.OnWatermark(n.id, n.follows, func(watermark int64) {
		if before := *now; watermark > before {
			*now = watermark
			advanced(before)
		}
	})
	return eventClock{now, b.idleMs == 0}
}

// planWatermarks determines the sources on which each operator and each internal topic depends.
func (b *Builder) planWatermarks() {
	if b.idleMs == 0 || b.frozen {
		return
	}
	flow := dependencies{}
	for _, n := range b.nodes {
		for _, reader := range b.nodes {
			if reader.source != nil && reader.source.Internal && reader.source.Topic == n.sink {
				reader.source.Feeds = flow.output(n)
			}
		}
	}
	for _, n := range b.nodes {
		if n.op == "ExtractTimestamp" && !b.startsTime(n) {
			b.fail(n, "with watermarks, it must apply to all records of its topics before they are stored or "+
				"repartitioned: call it directly after From")
		}
		if !n.timed {
			continue
		}
		n.follows = flow.input(n)
		n.keeps = n.follows
		if n.delayed {
			n.keeps = flow.output(n)
		} else if n.lookup && !n.ordered { // the replaced rows must also expire while the stream is idle
			n.keeps = strictest(slices.Concat(n.follows, flow.output(n.parents[1])))
		}
		// With one input partition, a task needs the others only to release results when it is idle.
		if only := b.nodes[n.follows[0].Source].source; len(n.keeps) > 1 || only.Internal || only.Match != nil || n.lagMs > 0 || n.sequences {
			b.track(n.keeps, engine.Firm)
		}
	}
}

// startsTime reports whether an operator determines the event time of the topics that feed it.
func (b *Builder) startsTime(n *node) bool {
	return !slices.ContainsFunc(sourcesOf(n), func(from *node) bool { return from.source.Internal || !b.retimed(from) })
}

// track marks the watermarks that tasks must learn from each other.
func (b *Builder) track(list []engine.Dependency, lane engine.Lane) {
	for _, d := range list {
		s, lane := b.nodes[d.Source].source, max(lane, d.Lane)
		if !s.Tracked[lane] {
			s.Tracked[lane] = true
			b.track(s.Feeds, lane)
		}
	}
}

// dependencies caches, for each operator, what limits the watermark of its output.
type dependencies map[*node][]engine.Dependency

// input returns what limits the watermark that an operator follows.
func (all dependencies) input(n *node) (list []engine.Dependency) {
	if n.source != nil {
		list = append(list, engine.Dependency{Source: n.id})
	}
	for i, p := range n.parents {
		if i == 0 && !n.delayed || i > 0 && (!n.lookup || n.ordered) {
			list = append(list, all.output(p)...)
		}
	}
	if n.ordered {
		for i := range list {
			list[i].Lane = engine.Prompt
		}
	}
	return strictest(list)
}

func (all dependencies) output(n *node) []engine.Dependency {
	if list, ok := all[n]; ok {
		return list
	}
	list := all.input(n)
	for i := range list {
		list[i].LagMs += n.lagMs
	}
	if n.ordered {
		list = strictest(append(list, all.output(n.parents[0])...))
	}
	all[n] = list
	return list
}

// strictest keeps the largest lag of each source and lane.
func strictest(list []engine.Dependency) []engine.Dependency {
	slices.SortFunc(list, func(a, b engine.Dependency) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Lane, b.Lane), cmp.Compare(b.LagMs, a.LagMs))
	})
	return slices.CompactFunc(list, func(a, b engine.Dependency) bool { return a.Source == b.Source && a.Lane == b.Lane })
}
