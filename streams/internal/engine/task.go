package engine

import "fmt"

// Stats counts what a task did since it was opened.
type Stats struct {
	Processed int64 // records
	Late      int64 // records that came after their windows had closed, or are older than a table's history
	Dropped   int64 // records that an operator has no use for, such as a group for one without a key
	Failed    int64 // records that the handler passed over
}

// Offset is what a task has processed of a partition: the next offset, and what is
// kept beside it.
type Offset struct {
	Topic     string
	Partition int32
	Next      int64
	Metadata  string
}

// Task processes one partition number of one part of a topology.
type Task struct {
	Sub       *Sub
	Partition int32
	Stats     Stats
	// StreamTime is the latest time of a record so far, Wall the time that the
	// caller told; both in milliseconds.
	StreamTime, Wall int64
	At               string      // the operator that works, for failures
	Opened           map[any]any // what operators share among themselves
	Now              Message     // the record that is processed
	// Refused tells the failure of a record, or of another cause, whose results the cluster did
	// not take when it was processed before; nil is none.
	Refused func(*Message, Cause) *Failure
	// Traced has the task note the Cause of each message.
	Traced bool
	// Closed tells why the cluster takes no record with that many bytes for a topic; nil is that it does.
	Closed  func(topic string, bytes int) error
	plan    *Plan
	stores  map[string]*Store
	globals map[string]KV
	inputs  []*input
	times   map[string]*int64
	old     map[string]int64
	notes   map[string]int64
	clocks  []*int64 // StreamTime, and the values of times
	timers  []*timer
	out     []Message
	undo    []undo        // of the record that is processed
	wound   []int64       // the clocks as they were at each mark
	last    *input        // the source of the last record
	cause   Cause         // of the work at hand
	twins   map[Cause]int // how often equal held records were passed on for this record
}

// Open returns a task. offsets are those it committed before, stores and globals
// the committed state, which the caller has restored.
func Open(plan *Plan, sub *Sub, partition int32, offsets []Offset, stores, globals map[string]KV) (t *Task, err error) {
	t = &Task{
		Sub: sub, Partition: partition, StreamTime: -1, Opened: map[any]any{}, plan: plan, stores: map[string]*Store{},
		globals: globals, times: map[string]*int64{}, old: map[string]int64{},
	}
	t.clocks = []*int64{&t.StreamTime}
	for _, spec := range sub.Stores {
		base := stores[spec.Name]
		if base == nil {
			return nil, fmt.Errorf("task %s: the store %s was not opened", t, spec.Name)
		}
		if t.stores[spec.Name], err = openStore(spec, base, t); err != nil {
			return nil, fmt.Errorf("task %s, store %s: %w", t, spec.Name, err)
		}
	}
	for _, source := range sub.Sources {
		in := &input{topic: source.Topic, name: "source " + source.Topic, retimed: source.Retimed, next: -1, time: -1}
		for _, o := range offsets {
			if o.Topic != source.Topic || o.Next < 0 {
				continue
			}
			at, times := decodeMeta(o.Metadata)
			in.next, in.time = o.Next, at
			t.StreamTime = max(t.StreamTime, at)
			for name, at := range times {
				if other, ok := t.old[name]; !ok || other < at {
					t.old[name] = at
				}
			}
		}
		t.inputs = append(t.inputs, in)
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("task %s: open %s: %v", t, t.At, r)
		}
	}()
	for i, source := range sub.Sources {
		t.inputs[i].process = source.Open(t)
		if len(sub.Sources) > 1 {
			t.inputs[i].timeOf = source.TimeOf
		}
	}
	return t, nil
}

// String is the name that Kafka Streams gives a task: its part and partition.
func (t *Task) String() string { return fmt.Sprintf("%d_%d", t.Sub.ID, t.Partition) }

// Store returns a store of this task.
func (t *Task) Store(name string) *Store { return t.stores[name] }

// Global returns a store that all tasks read.
func (t *Task) Global(name string) KV { return t.globals[name] }

// Clock returns the time that an operator has seen. It is committed with the
// offsets; before its first record it is -1.
func (t *Task) Clock(name string) *int64 {
	if t.times[name] == nil {
		at, ok := t.old[name]
		if !ok {
			at = -1
		}
		t.times[name], t.clocks = &at, append(t.clocks, &at)
	}
	return t.times[name]
}

// Emit hands out a message.
func (t *Task) Emit(m Message) {
	if t.Closed != nil {
		t.admit(m.Topic, len(m.Key)+len(m.Value))
	}
	m.cause = t.cause
	t.out = append(t.out, m)
}

// admit fails the work at hand if the cluster is known to refuse its record.
func (t *Task) admit(topic string, bytes int) {
	if err := t.Closed(topic, bytes); err != nil {
		t.Fail("write", err)
	}
}

// Work processes up to limit records, the earliest first, and returns how many it
// did.
func (t *Task) Work(limit int) (int, error) {
	for n := range limit {
		if err := t.findTimes(); err != nil {
			return n, err
		}
		in := t.earliest()
		if in == nil {
			return n, nil
		}
		if err := t.step(in, in.first()); err != nil {
			return n, err
		}
		in.pop()
	}
	return limit, nil
}

func (t *Task) step(in *input, m *Message) error {
	if m.Skip {
		in.next = m.Offset + 1
		return nil
	}
	t.Now, t.At, t.last, t.twins = *m, in.name, in, nil
	failure := t.unfit(in, m)
	if failure == nil {
		var err error
		failure, err = t.try(func() {
			at := m.Time
			if !ValidTime(at) {
				at = -1
			}
			t.StreamTime = max(t.StreamTime, at)
			in.process(&t.Now)
			in.time = max(in.time, at)
		})
		if err != nil {
			return err
		}
	}
	if failure != nil {
		failure.Message = *m
		if err := t.decide(*failure); err != nil {
			return err
		}
	}
	t.undo = t.undo[:0]
	in.next = m.Offset + 1
	t.Stats.Processed++
	return t.fire(false)
}

// unfit returns the failure of a record that is not processed at all, and nil for others.
func (t *Task) unfit(in *input, m *Message) *Failure {
	if t.Refused != nil {
		if refused := t.Refused(m, ByRecord); refused != nil {
			return refused
		}
	}
	if !ValidTime(m.Time) && !in.retimed {
		return &Failure{Stage: "decode", Op: t.At, Err: TimeError(m.Time)}
	}
	return nil
}

// Last tells which record was processed last.
func (t *Task) Last() (topic string, offset int64) {
	if t.last == nil {
		return "", -1
	}
	return t.last.topic, t.last.next - 1
}

// Output returns what was emitted since the last call. The slice is valid until the task
// goes on.
func (t *Task) Output() []Message {
	out := t.out
	t.out = t.out[:0]
	return out
}

// Flush returns the output and the changes for the changelogs, to be produced
// before the offsets are committed. The slice is valid as Output's is.
func (t *Task) Flush() []Message {
	for _, spec := range t.Sub.Stores {
		t.out = t.stores[spec.Name].changes(t.out, t.Partition)
	}
	return t.Output()
}

// Dirty returns the bytes of changes since the last commit.
func (t *Task) Dirty() int {
	n := 0
	for _, s := range t.stores {
		n += s.dirty
	}
	return n
}

// Note sets numbers that are committed beside the offsets from now on, and that Notes reads
// back. Their names must have a colon, which no operator's name has.
func (t *Task) Note(notes map[string]int64) { t.notes = notes }

// Offsets returns what is to be committed.
func (t *Task) Offsets() []Offset {
	var offsets []Offset
	for _, in := range t.inputs {
		if in.next >= 0 {
			offsets = append(offsets, Offset{in.topic, t.Partition, in.next, metadata(in.time, t.times, t.notes)})
		}
	}
	return offsets
}

// Committed says that all of the last Flush is durable, and the offsets committed;
// changelogs holds the next offset of each changelog.
func (t *Task) Committed(changelogs map[string]int64) error {
	for _, x := range t.timers {
		x.kept = x.next
	}
	for _, spec := range t.Sub.Stores {
		if err := t.stores[spec.Name].committed(changelogs[spec.Topic]); err != nil {
			return fmt.Errorf("task %s, store %s: %w", t, spec.Name, err)
		}
	}
	return nil
}
