package streams

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Producers choose partitions in different ways, but state is partitioned by the hash of Java's partitioner. A route
// therefore brings each record of an input topic to the task of its key:
//
//	input topic ──► forwarding task ──► route topic ──► [hold; see routeorder.go] ──► the operators of the input
//
// The operators receive the record with its own topic, partition, offset and timestamp. A record in a route topic is:
//
//	key:     the key as the stores encode it
//	time:    the largest event time in its input partition so far
//	value:   empty, or the estimated event time of an Untimed record
//	headers: those of the input record, followed by the record itself (see engine.Task.WithOrigin)
//
// Routes are added when a run starts, because they depend on the cluster. State that was built without a route is
// in the partitions that the producers chose, and must stay there. Such a task stops at a misplaced key instead.

// KeepPartitions turns off the repartitioning of input topics, and the check of their keys' partitions. It saves
// throughput and latency if all producers of all input topics use the same partitioner. Interactive queries for one
// key also need that to be Java's partitioner.
func (b *Builder) KeepPartitions() *Builder {
	b.keepPartitions = true
	return b
}

// keyedInput is an input topic whose records must be in the tasks of their keys.
type keyedInput struct {
	from *node
	by   string // the first operator that needs that
	// ordered reports that an operator depends on the order of records from different partitions.
	ordered bool
	// storedKey returns the bytes of a key in stores. Producers can write equal keys as different bytes.
	storedKey func(t *engine.Task, written []byte) []byte
}

// requirePlacement records that an operator needs the records of a stream in the tasks of their keys.
func (s Stream[K, V]) requirePlacement(op string) {
	for _, from := range sourcesOf(s.p.n) {
		if from.source.Internal || from.source.Match != nil {
			continue
		}
		if from.keyed == nil {
			read, _ := from.keyCodec.(Codec[K])
			from.keyed = &keyedInput{from: from, by: op + " at " + where(), storedKey: recoder(s.b, read, s.key)}
		}
		if slices.Contains([]string{"ToTable", "VersionedTableFrom", "JoinTable", "Process"}, op) {
			from.keyed.ordered = true
		}
	}
}

// recoder returns keyedInput.storedKey for the codecs of an input topic and of an operator.
func recoder[K any](b *Builder, read, stored Codec[K]) func(*engine.Task, []byte) []byte {
	if read == nil || stored == nil {
		return func(_ *engine.Task, written []byte) []byte { return written }
	}
	stored = internalKeyCodec(b, stored)
	return func(t *engine.Task, written []byte) []byte {
		k, err := read.Decode(written)
		if engine.Blameless(err) {
			t.Fail("decode", err)
		}
		if err != nil { // the operators of the input fail the record
			return written
		}
		return encode(t, stored, k)
	}
}

// router adds the routes to the plans of a Builder. It implements engine.Router.
type router struct {
	b      *Builder
	inputs map[int][]*keyedInput // by sub-topology
}

func newRouter(b *Builder, plan *engine.Plan) *router {
	r := &router{b, map[int][]*keyedInput{}}
	for _, sub := range plan.Subs {
		for _, n := range b.nodes {
			if n.keyed != nil && slices.Contains(sub.Sources, n.source) {
				r.inputs[sub.ID] = append(r.inputs[sub.ID], n.keyed)
			}
		}
	}
	return r
}

func (r *router) topicOf(in *keyedInput) string {
	return r.b.app + "-" + in.from.source.Topic + "-__input-repartition"
}

// Topics implements engine.Router.
func (r *router) Topics(plan *engine.Plan) (topics []string) {
	for _, sub := range plan.Subs {
		for _, in := range r.inputs[sub.ID] {
			topics = append(topics, r.topicOf(in), r.holdOf(in).Topic)
		}
		for _, spec := range sub.Stores {
			if len(r.inputs[sub.ID]) > 0 && !r.b.keepPartitions {
				topics = append(topics, spec.Topic)
			}
		}
	}
	return slices.DeleteFunc(topics, func(topic string) bool { return !topicRule().MatchString(topic) })
}

// Route implements engine.Router.
func (r *router) Route(declared *engine.Plan, given map[string]int32) (*engine.Plan, error) {
	plan := *declared
	plan.Router, plan.Subs = nil, nil
	for _, sub := range declared.Subs {
		own := *sub
		own.Sources = nil
		for _, s := range sub.Sources {
			own.Sources = append(own.Sources, new(*s))
		}
		plan.Subs = append(plan.Subs, &own)
	}
	for _, sub := range slices.Clone(plan.Subs) {
		err := r.routeSub(&plan, sub, given)
		if err != nil {
			return nil, err
		}
	}
	return &plan, nil
}

// routeSub adds the routes of a sub-topology, or else the check of its keys. The application creates the route topics
// before the changelogs, so all its instances decide alike.
func (r *router) routeSub(plan *engine.Plan, sub *engine.Sub, given map[string]int32) error {
	inputs := r.inputs[sub.ID]
	routed := slices.ContainsFunc(inputs, func(in *keyedInput) bool { return given[r.topicOf(in)] > 0 })
	divided := slices.ContainsFunc(inputs, func(in *keyedInput) bool { return given[in.from.source.Topic] > 1 })
	hasState := slices.ContainsFunc(sub.Stores, func(s *engine.StoreSpec) bool { return given[s.Topic] > 0 })
	remedy := r.obstacle(sub)
	switch {
	case routed && remedy != "":
		return fmt.Errorf("%w: it has repartitioned its input %s, and this version cannot: %s, or run "+
			"kafka-streams-application-reset", ErrTopology, inputs[0].from.source.Topic, remedy)
	case r.b.keepPartitions:
	case routed, divided && !hasState && remedy == "":
		r.addRoutes(plan, sub, given)
	case divided:
		const reset = "reset the application with kafka-streams-application-reset"
		if remedy != "" {
			remedy += ", and "
		}
		for _, in := range inputs {
			in.check(sourceOf(sub, in), remedy+reset)
		}
	}
	return nil
}

// obstacle returns the change that the program needs before a sub-topology can have routes, or "".
func (r *router) obstacle(sub *engine.Sub) string {
	b := r.b
	switch {
	case b.keepPartitions:
		return "remove KeepPartitions"
	case b.frozen, b.idleMs == 0 && !b.implicit: // a backlog would make records late
		return "use watermarks"
	case slices.ContainsFunc(sub.Nodes, func(n engine.Node) bool { return n.Op == "Transform" }):
		return "call Repartition before Transform"
	}
	for _, in := range r.inputs[sub.ID] {
		s := in.from.source
		if b.idleMs > 0 && s.Retimed && s.TimeOf == nil {
			return "call ExtractTimestamp directly after " + in.from.String()
		}
		if !topicRule().MatchString(r.topicOf(in)) {
			return "shorten the application id"
		}
	}
	return ""
}

func sourceOf(sub *engine.Sub, in *keyedInput) *engine.Source {
	return sub.Sources[slices.IndexFunc(sub.Sources, func(s *engine.Source) bool { return s.ID == in.from.id })]
}

// check makes a source without a route stop the application at a misplaced key.
func (in *keyedInput) check(s *engine.Source, remedy string) {
	open := s.Open
	s.Open = func(t *engine.Task) func(*engine.Message) {
		process := open(t)
		return func(m *engine.Message) {
			process(m) // a record that fails has no effect, so its partition does not matter
			if m.Key != nil && !t.Placed(in.storedKey(t, m.Key)) {
				t.Fail("process", Fatal(fmt.Errorf("the key is not in the partition that Java's partitioner chooses, "+
					"so %s could miss its state. To repartition the input, %s. If all producers of all inputs use the "+
					"same other partitioner, call Builder.KeepPartitions instead", in.by, remedy)))
			}
		}
	}
}

// addRoutes replaces the keyed sources of a sub-topology by route topics, and adds the sub-topologies that write them.
func (r *router) addRoutes(plan *engine.Plan, sub *engine.Sub, given map[string]int32) {
	var routes, inputs []*engine.Source
	for _, in := range r.inputs[sub.ID] {
		route := sourceOf(sub, in)
		input := *route
		input.ID, input.Joined, input.Precedence = len(r.b.nodes)+in.from.id, false, 0
		input.Tracked[engine.Firm] = input.Tracked[engine.Firm] || r.isFollowed(in.from)
		input.Open = in.forwarder(r.topicOf(in))
		*route = engine.Source{
			Topic: r.topicOf(in), Internal: true, Packed: true, Partitions: given[input.Topic], Layout: "input records",
			ID: in.from.id, Feeds: []engine.Dependency{{Source: input.ID}}, Tracked: input.Tracked,
			Open: func(t *engine.Task) func(*engine.Message) {
				process := in.from.source.Open(t)
				return func(m *engine.Message) { deliver(t, m.Value, process) }
			},
		}
		name := fmt.Sprintf("%s-%d", in.from.op, input.ID)
		plan.Subs = append(plan.Subs, &engine.Sub{
			ID: len(plan.Subs), Sources: []*engine.Source{&input}, Sinks: []string{route.Topic},
			Nodes: []engine.Node{{Name: name, Op: in.from.op, Where: in.from.where, Topic: input.Topic}},
		})
		routes, inputs = append(routes, route), append(inputs, &input)
	}
	r.addHold(plan, sub, routes, inputs, given)
}

// isFollowed reports whether an operator follows the firm watermark of a source.
func (r *router) isFollowed(from *node) bool {
	return slices.ContainsFunc(r.b.nodes, func(n *node) bool {
		return slices.ContainsFunc(n.keeps, func(d engine.Dependency) bool {
			return d.Source == from.id && d.Lane == engine.Firm
		})
	})
}

// forwarder returns the function that writes the records of the input to its route topic.
func (in *keyedInput) forwarder(topic string) func(*engine.Task) func(*engine.Message) {
	s := in.from.source
	return func(t *engine.Task) func(*engine.Message) {
		return func(m *engine.Message) {
			out := engine.Message{Topic: topic, Partition: -1, Value: []byte{}, Headers: t.WithOrigin()}
			at := m.Time
			if s.Retimed && s.TimeOf != nil {
				at = s.TimeOf(m)
			}
			if at == engine.Untimed {
				at = t.EstimatedTime()
				out.Value = binary.AppendVarint(nil, at)
			}
			if engine.ValidTime(at) {
				t.Observe(at)
			}
			if m.Key != nil {
				out.Key = in.storedKey(t, m.Key)
			}
			out.Time = t.LatestTime(at)
			t.Emit(out)
		}
	}
}

// deliver passes the input record of the current record of a route topic to process.
func deliver(t *engine.Task, value []byte, process func(*engine.Message)) {
	now := t.Now
	defer func() { t.Now = now }()
	t.Now = t.Original()
	if len(value) > 0 {
		t.Now.Time, _ = binary.Varint(value)
	}
	process(&t.Now)
}
