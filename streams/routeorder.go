package streams

import (
	"math"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// A task processes its input topics in timestamp order, but route topics deliver records in any order. For the
// operators that depend on that order, a hold restores it. It stores each record until the prompt watermarks of all
// routes of the task have reached its time. The times in a route topic never fall within one input partition, so the
// records of that partition keep their order.

// holdLayout is the layout of the store of a hold.
const holdLayout = "input records in order"

// holdOperator is the position of a hold in its topology. It precedes all operators.
const holdOperator = -1

// holdOf returns the store of a hold that is named after an input.
func (r *router) holdOf(in *keyedInput) *engine.StoreSpec {
	name := in.from.source.Topic + "-__input"
	return &engine.StoreSpec{
		Name: name, Kind: engine.Window, Topic: r.b.app + "-" + name + "-changelog", Where: in.from.where,
		Operator: name, Waiting: true, Layout: holdLayout,
	}
}

// addHold adds a hold to a sub-topology with routes, if it needs one or has had one. writers are the sources of the
// forwarding tasks.
func (r *router) addHold(plan *engine.Plan, sub *engine.Sub, routes, writers []*engine.Source, given map[string]int32) {
	inputs := r.inputs[sub.ID]
	named := slices.IndexFunc(inputs, func(in *keyedInput) bool { return given[r.holdOf(in).Topic] > 0 })
	if named < 0 {
		named = slices.IndexFunc(inputs, func(in *keyedInput) bool { return in.ordered })
	}
	if named < 0 {
		return
	}
	h := &hold{spec: r.holdOf(inputs[named]), inputs: inputs}
	for _, other := range sub.Stores {
		h.spec.Depth = max(h.spec.Depth, other.Depth+1)
	}
	sub.Stores = append(slices.Clip(sub.Stores), h.spec)
	if plan.IdleMs == 0 { // no operator follows a watermark
		plan.IdleMs = defaultIdle.Milliseconds()
	}
	for i, route := range routes {
		route.Held, route.Open = true, h.opener(i)
		route.Tracked[engine.Prompt], writers[i].Tracked[engine.Prompt] = true, true
		h.follows = append(h.follows, engine.Dependency{Source: route.ID, Lane: engine.Prompt})
	}
	for _, reader := range plan.Subs {
		for _, s := range reader.Sources {
			s.Feeds = sub.BehindHold(s.Feeds)
		}
	}
}

// hold orders the records of the routes of a sub-topology.
type hold struct {
	spec    *engine.StoreSpec
	inputs  []*keyedInput
	follows []engine.Dependency
}

// holdState is a hold in a task.
type holdState struct {
	task    *engine.Task
	waiting waitingRecords
	job     *engine.Job
	clock   *int64
	process map[string]func(*engine.Message) // by input topic
}

// opener returns engine.Source.Open for the route of an input.
func (h *hold) opener(input int) func(*engine.Task) func(*engine.Message) {
	// Records with the same time are released in the order of their keys.
	rank := []byte{byte(math.MaxUint8 - min(math.MaxUint8, h.inputs[input].from.source.Precedence)), byte(input)}
	return func(t *engine.Task) func(*engine.Message) {
		x := h.open(t)
		return func(m *engine.Message) {
			if m.Time <= *x.clock {
				deliver(t, m.Value, x.dispatch)
				return
			}
			x.waiting.hold(engine.Message{Key: rank, Value: m.Value, Time: m.Time, Headers: t.WithOrigin()})
		}
	}
}

func (h *hold) open(t *engine.Task) *holdState {
	if x, ok := t.Opened[h]; ok {
		return x.(*holdState)
	}
	name := h.spec.Name
	x := &holdState{task: t, clock: t.Clock(name), process: map[string]func(*engine.Message){}}
	t.Opened[h] = x
	for _, in := range h.inputs {
		x.process[in.from.source.Topic] = in.from.source.Open(t)
	}
	t.At = h.inputs[0].from.String()
	x.waiting = newWaitingSegments(t, name)
	x.job = t.NewJob(holdOperator, name, x.release)
	t.OnWatermark(holdOperator, h.follows, func(watermark int64) {
		before := *x.clock
		if watermark > before {
			*x.clock = watermark
			x.job.Start(before, watermark)
		}
	})
	t.AtEnd(holdOperator, func() { x.release(*x.clock, latest-1) })
	return x
}

// release delivers the records with before < time <= now.
func (x *holdState) release(before, now int64) {
	x.waiting.release(x.job, before, now, func(held engine.Message) {
		value := held.Value
		held.Value = held.Headers[len(held.Headers)-1].Value // the origin identifies the record if a write is rejected
		x.task.Release(held, func() { deliver(x.task, value, x.dispatch) })
	})
}

func (x *holdState) dispatch(m *engine.Message) {
	process := x.process[m.Topic]
	if process == nil { // an earlier version of the application has read the topic
		x.task.Stats.Dropped++
		return
	}
	process(m)
}
