package exec

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// With Rules.Batches, an aggregation over a stream handles the rows of a group and a commit together. Its fold
// then receives one of these values, which both start with their number of rows:
//
//	partial state   the state of an empty group after the rows; computed before the repartition topic
//	batch           the number, and then the input of each row; built after the topic, in the task of the store
//
// Partial states need calls whose results do not depend on where the commits fall. A batch works with all calls.
// The formats follow from the plan alone. Settings only decide whether a value may have more than one row.

// partialSpanMs limits the timestamps in a partial state. If the cluster rejects the timestamp of a result, the
// whole state is skipped, so a row with an absurd timestamp must be alone.
const partialSpanMs = 60_000

// repartition sends a stream through an internal topic.
func (b *builder) repartition(s stream, name string) stream {
	if b.env.Rules.Batches {
		return s.RepartitionPacked(name, 0)
	}
	return s.Repartition(name, 0)
}

// mayGather reports whether an operator may omit the intermediate results of a commit. final means that it has
// none. Dead letters need each row alone.
func (b *builder) mayGather(n plan.Node, final bool) bool {
	if !b.env.Rules.Batches || b.DeadLetters != "" || b.needs[n].history {
		return false
	}
	return final || b.env.MergesUpdates && n.Out().Table && !b.needs[n].times
}

// gatherIf is streams.Gather. If the condition is false, each run has one row.
func gatherIf(gathers bool, s stream, by streams.Runs, f func(streams.Task, func(item)) func([]item), stores ...streams.RawStore) stream {
	if gathers {
		return streams.Gather(s, by, f, stores...)
	}
	return streams.Transform(s, func(task streams.Task, emit func(item)) func(item) {
		process, run := f(task, emit), make([]item, 1)
		return func(it item) {
			run[0] = it
			process(run)
		}
	}, stores...)
}

// associative reports whether the states of all calls can be merged without any effect on the results.
func (g *aggregator) associative() bool {
	return !g.n.Input.Out().Table && !slices.ContainsFunc(g.n.Calls, func(c plan.Call) bool { return c.Distinct || !c.Associative })
}

func (g *aggregator) final() bool { return g.n.Windows != nil && g.n.Windows.Final }

// sliced reports whether the store holds slices of hopping windows. Nothing can look up the results of a stream.
func (g *aggregator) sliced() bool {
	w := g.n.Windows
	return g.final() && !g.n.Table && w.Type == catalog.Hopping && w.SizeMs > w.AdvanceMs && w.SizeMs%w.AdvanceMs == 0 && g.associative()
}

// sliceMs returns a length of time whose multiples include the bounds of all windows, or 0 without windows. For
// sessions, it is the gap.
func (g *aggregator) sliceMs() int64 {
	switch w := g.n.Windows; {
	case w == nil:
		return 0
	case g.inSessions():
		return max(1, w.SizeMs)
	default:
		return gcd(w.SizeMs, w.AdvanceMs)
	}
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// partials turns the input of an aggregator into partial states.
func (b *builder) partials(s stream, g *aggregator) stream {
	by := streams.Runs{SliceMs: g.sliceMs()}
	if by.SliceMs == 0 || by.SliceMs > partialSpanMs {
		by.SliceMs = gcd(by.SliceMs, partialSpanMs)
	}
	sink, _ := b.q.Root.(*plan.Sink)
	retimed := sink != nil && sink.Timestamp >= 0 // a value can then be the absurd timestamp
	return gatherIf(b.mayGather(g.n, g.final()) && !retimed, s, by, func(_ streams.Task, emit func(item)) func([]item) {
		state := make(row.Row, 1+len(g.calls))
		send := func(run []item, at int64) {
			if len(run) > 0 {
				emit(item{Key: run[0].Key, Value: g.partial(state, run), Time: at})
			}
		}
		return func(run []item) {
			earliest, latest := extremes(run)
			if !g.inSessions() || earliest == latest {
				send(run, run[latest].Time)
				return
			}
			first, second := min(earliest, latest), max(earliest, latest) // the session must reach both times
			send(run[:first+1], run[first].Time)
			send(run[first+1:], run[second].Time)
		}
	})
}

// extremes returns the positions of the earliest and the latest row.
func extremes(run []item) (earliest, latest int) {
	for i := range run {
		if run[i].Time < run[earliest].Time {
			earliest = i
		}
		if run[i].Time > run[latest].Time {
			latest = i
		}
	}
	return earliest, latest
}

// partial fills a partial state.
func (g *aggregator) partial(state row.Row, run []item) row.Row {
	state[0] = row.Int(int64(len(run)))
	for i := range g.calls {
		c, v := &g.calls[i], g.calls[i].Init
		for k := range run {
			if in := run[k].Value; c.flag < 0 || in[c.flag].Bool() {
				v, _ = c.Add(v, in[c.from:c.to:c.to]) // only an overflow is possible, which the merge reports
			}
		}
		state[1+i] = v
	}
	return state
}

// addPartial is the fold for partial states.
func (g *aggregator) addPartial(key, partial, state row.Row) row.Row {
	if state == nil {
		state = g.initial()
	}
	return g.withVersion(g.merge(key, state, partial))
}

// batches turns the input of an aggregator into batches. A session can close at any time, so its rows stay alone.
func (b *builder) batches(s stream, g *aggregator) stream {
	by := streams.Runs{SliceMs: g.sliceMs()}
	if w := g.n.Windows; w != nil {
		by.BeforeWindows, by.GraceMs = true, w.GraceMs
	}
	return gatherIf(b.mayGather(g.n, g.final()) && !g.inSessions(), s, by, func(_ streams.Task, emit func(item)) func([]item) {
		var batch row.Row
		return func(run []item) {
			batch = append(batch[:0], row.Int(int64(len(run))))
			for i := range run {
				batch = append(batch, run[i].Value...)
			}
			_, latest := extremes(run)
			emit(item{Key: run[0].Key, Value: batch, Time: run[latest].Time})
		}
	})
}

// inputOf returns the input of one row in a batch.
func (g *aggregator) inputOf(batch row.Row, i int64) row.Row {
	return batch[1+int(i)*g.width:][:g.width]
}

// addBatch is the fold for batches.
func (g *aggregator) addBatch(key, batch, state row.Row) row.Row {
	next, rows := g.initial(), batch[0].Int()
	copy(next, state)
	next[0] = row.Int(next[0].Int() + rows)
	for i := range g.calls {
		c := &g.calls[i]
		var collected []row.Value
		for k := range rows {
			switch in := g.inputOf(batch, k); {
			case c.flag >= 0 && !in[c.flag].Bool():
			case c.Collects && rows > 1: // each Add would copy the collection
				collected = append(collected, in[c.from])
			default:
				v, err := g.apply(c, key, next[1+i], in[c.from:c.to:c.to], 1)
				g.assign(next, i, v, err)
			}
		}
		if collected != nil {
			v, err := c.Merge(next[1+i], row.List(collected))
			g.assign(next, i, v, err)
		}
	}
	return g.withVersion(next)
}

// assign sets the state of a call to the result of an update, or reports the error of that update.
func (g *aggregator) assign(state row.Row, call int, v row.Value, err error) {
	if err != nil {
		g.failed(fmt.Errorf("cannot compute %s: %w", g.n.Calls[call].Text, err))
	}
	if err == nil || errors.Is(err, function.ErrOverflow) {
		state[1+call] = v
	}
}
