package engine

import (
	"fmt"
	"maps"
	"math"
)

// Stats holds the counters of a task since it was opened.
type Stats struct {
	Processed int64 // records processed
	Late      int64 // late records and those from the future; committed like Misplaced
	Dropped   int64 // records that an operator dropped, such as null keys in an aggregation
	Failed    int64 // failed records that the handler skipped or sent to the dead-letter topic
	// Deleted counts the input offsets that were deleted before the task read them.
	Deleted int64 `json:",omitempty"`
	// Misplaced counts the records whose keys belong to another partition. It is committed with the
	// offsets, so it includes earlier owners of the task.
	Misplaced int64 `json:",omitempty"`
}

// Offset is the progress of a task in one partition: the next offset and its metadata.
type Offset struct {
	Topic     string
	Partition int32
	Next      int64
	Metadata  string
}

// Task processes one partition of one sub-topology.
type Task struct {
	Limits
	Sub       *Sub
	Partition int32
	Stats     Stats
	// StreamTime is the largest record timestamp so far. Wall is the wall-clock time that the
	// caller supplied. Both are in milliseconds.
	StreamTime, Wall int64
	At               string      // the current operator, for failures
	Opened           map[any]any // state that operators share
	Now              Message     // the current record
	Window           int64       // the start of the window that is being updated
	// Replaced is set while the task processes a pair. It is the value of the removal, and Now is
	// the addition. PairWaitMs is how long a removal waits for the next record of its producer.
	Replaced   []byte
	PairWaitMs int64
	// CaughtUp is a wall-clock time. The application has processed all records that were in the
	// inputs of the task, or upstream of them, at that time. Only WhenIdle uses it.
	CaughtUp int64
	// Refused returns the failure for a record or other cause whose results the cluster rejected
	// earlier. It returns nil if there is none.
	Refused func(*Message, Cause) *Failure
	// WasPaused reports that the caller has stopped fetching for a time since the task was opened.
	WasPaused bool
	// Missed returns an error if a gap in a Source.Table can have held tombstones that the task needs. startedMs is
	// when the task began to read that topic. Missed may be nil.
	Missed func(topic string, partition int32, gap Gap, startedMs int64) error
	// Traced makes the task record the Cause of each message.
	Traced bool
	// Closed returns an error if the cluster is known to reject a record of that size for a topic.
	Closed func(topic string, bytes int) error
	// RecordBytes returns the size of key and value that a topic is known to accept. It may be nil.
	RecordBytes func(topic string) int
	// Drained means that the caller calls Drain before each commit. Otherwise no Gatherer holds records.
	Drained bool
	// Commits counts the commits, and Steps the pieces of work that can no longer be rolled back.
	Commits, Steps int64
	Scratch        []byte // a buffer for operators; its contents are valid until they call another operator
	plan           *Plan
	stores         map[string]*Store
	globals        map[string]KV
	inputs         []*input
	times          map[string]*int64
	old            map[string]int64
	notes          map[string]int64
	clocks         []*int64 // StreamTime, and the values of times
	timers         []*timer
	atEnd          map[int]func() // see AtEnd
	began          int64          // the wall-clock time at which the task started to run, or -1
	idleMs         int64
	out            []Message
	undo           []undo        // changes of the current record
	savedClocks    []int64       // saved clock values, one set per attempt in progress
	last           *input        // the source of the last record
	cause          Cause         // cause of the current work
	duplicates     map[Cause]int // number of equal buffered records released during the current record
	held           *Message      // the buffered record that is being released, or nil
	outermost      Message       // holds *held, unless its release has caused another one
	origin         []byte        // see originHeader
	flagged        bool          // the current or released record has a dead letter
	watchers       []*watcher    // by operator
	gatherers      []*Gatherer   // by operator
	gathered       int           // the size of their records in bytes
	packers        []packer
	jobs           []*Job // downstream operators first
	pending        int    // the number of pending jobs
	allowance      allowance
	caches         []Cache
	taken          int   // the number of messages in the array of out that Output has returned
	observed       int64 // the event time of the current record, or math.MaxInt64
	risen          bool  // a watermark has risen since the last notify
	limitMs        int64 // see Progress
}

// Open returns a task. offsets are its committed offsets. stores and globals hold the committed
// state, which the caller has restored.
func Open(plan *Plan, sub *Sub, partition int32, offsets []Offset, stores, globals map[string]KV) (t *Task, err error) {
	t = &Task{
		Sub: sub, Partition: partition, StreamTime: -1, began: -1, Opened: map[any]any{}, plan: plan, stores: map[string]*Store{},
		globals: globals, times: map[string]*int64{}, old: map[string]int64{}, packers: newPackers(plan, sub),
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
		in := &input{
			source: source, topic: source.Topic, name: "source " + source.Topic, retimed: source.Retimed,
			signed: source.Signed, packed: source.Packed, next: -1, firstEnd: -1, time: -1,
		}
		in.watermarks, in.settled, in.newest = unknown(), unknown(), -1
		for _, o := range offsets {
			if o.Topic != source.Topic || o.Next < 0 {
				continue
			}
			at, times := decodeMeta(o.Metadata)
			in.next, in.time, in.watermarks = o.Next, at, o.Position().Watermarks
			in.rows = int32(times[packNote])
			in.watch.readMs, in.watch.notedMs = times[readNote], times[readNote]
			in.watch.startedMs = times[startedNote]
			in.resumeMarkedGap(times)
			t.resumeWatermarks(in, times)
			if newest, ok := times[newestNote]; ok {
				in.newest = newest
			}
			t.StreamTime = max(t.StreamTime, at)
			for name, at := range times {
				if other, ok := t.old[name]; !ok || other < at {
					t.old[name] = at
				}
			}
		}
		t.inputs = append(t.inputs, in)
	}
	t.Stats.Late = t.old[lateNote]
	if t.old[misplacedClock] > 0 {
		t.Stats.Misplaced = *t.Clock(misplacedClock)
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("task %s: open %s: %v", t, t.At, r)
		}
	}()
	for i, source := range sub.Sources {
		t.inputs[i].process = source.Admit.guard(t, source.Open(t))
		if source.Table {
			t.watchTable(t.inputs[i])
		}
		if len(sub.Sources) > 1 {
			t.inputs[i].timeOf = source.TimeOf
		}
	}
	return t, nil
}

// String returns the task id in the Kafka Streams format: the sub-topology and the partition.
func (t *Task) String() string { return fmt.Sprintf("%d_%d", t.Sub.ID, t.Partition) }

// Store returns a store of this task.
func (t *Task) Store(name string) *Store { return t.stores[name] }

// Global returns a global store, which all tasks read.
func (t *Task) Global(name string) KV { return t.globals[name] }

// Clock returns the latest time that an operator has seen, or -1 before its first record. The clock
// is committed with the offsets.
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

// Emit adds a message to the output.
func (t *Task) Emit(m Message) {
	if t.Closed != nil {
		t.admit(m.Topic, len(m.Key)+len(m.Value))
	}
	m.cause = t.cause
	t.out = append(t.out, m)
	t.spend(m.bytes())
}

// admit fails the current work if the cluster is known to reject its record.
func (t *Task) admit(topic string, bytes int) {
	if err := t.Closed(topic, bytes); err != nil {
		t.Fail("write", err)
	}
}

// Work processes up to limit records, earliest first, and returns how many it processed. It exceeds
// the limit to finish a pair (see pairs.go). A watermark that rises after the last record counts as
// a record, and so does each piece of a Job. Work also returns when the allowance is spent.
func (t *Task) Work(limit int) (int, error) {
	for n := 0; ; n++ {
		if t.full() {
			if err := t.Drain(); err != nil {
				return n, err
			}
		}
		in, risen := t.unfinished(), false
		if in == nil {
			if n >= limit || t.Spent() {
				return n, nil
			}
			var err error
			if t.Pending() {
				err = t.resumeJob()
				if err != nil {
					return n, err
				}
				continue
			}
			risen, err = t.Advance()
			if err != nil {
				return n, err
			}
			if t.Pending() {
				continue
			}
			in = t.earliest()
		}
		var addition *Message
		wait := in == nil
		if !wait {
			addition, wait = t.partner(in)
		}
		if wait && risen {
			n++
		}
		if wait {
			return n, nil
		}
		var done bool
		var err error
		if addition != nil {
			done, err = t.stepPair(in, addition)
		}
		if !done && err == nil {
			err = t.step(in, in.first())
		}
		if err != nil {
			return n, err
		}
		in.pop()
	}
}

func (t *Task) step(in *input, m *Message) error {
	if m.Skip {
		return t.passMarker(in, m)
	}
	t.begin(in, m)
	failure := t.unfit(in, m)
	if failure == nil {
		var err error
		if failure, err = t.process(in); err != nil {
			return err
		}
	}
	if failure != nil {
		failure.Message = t.original(*m)
		if err := t.decide(*failure); err != nil {
			return err
		}
	}
	return t.finish(in, m)
}

// process passes the current record to the operators of its source.
func (t *Task) process(in *input) (*Failure, error) {
	return t.try(func() {
		at := t.Now.Time
		if !ValidTime(at) {
			at = -1
		}
		t.observed, t.flagged = math.MaxInt64, false
		if !in.retimed {
			t.checkFuture(in, at)
		}
		if t.future(at) {
			at = -1
		}
		t.StreamTime = max(t.StreamTime, at)
		in.process(&t.Now)
		in.time = max(in.time, at)
		t.observe(in, at)
	})
}

// finish advances a source past a record, and fires the stream-time timers that are due.
func (t *Task) finish(in *input, m *Message) error {
	t.settle()
	in.pass(m)
	t.Stats.Processed++
	if err := t.notify(); err != nil {
		return err
	}
	return t.fire(false)
}

// unfit returns the failure for a record that must not be processed, or nil.
func (t *Task) unfit(in *input, m *Message) *Failure {
	if t.Refused != nil {
		if rejected := t.Refused(m, ByRecord); rejected != nil {
			return rejected
		}
	}
	if in.pack.err != nil {
		return &Failure{Stage: "decode", Op: t.At, Err: in.pack.err}
	}
	if !ValidTime(m.Time) && !in.retimed {
		return &Failure{Stage: "decode", Op: t.At, Err: TimeError(m.Time)}
	}
	return nil
}

// Last returns the position of the last processed record.
func (t *Task) Last() (topic string, offset int64) {
	switch in := t.last; {
	case in == nil:
		return "", -1
	case in.rows > 0:
		return in.topic, in.next
	default:
		return in.topic, in.next - 1
	}
}

// LastRow returns the position of the last processed record of a task in its pack, or 0.
func LastRow(t *Task) int32 {
	if t.last == nil {
		return 0
	}
	return t.last.lastRow
}

// Output returns the messages emitted since the last call. The slice is valid until the task does
// more work.
func (t *Task) Output() []Message {
	t.taken = max(t.taken, len(t.out))
	out := t.pack(t.out)
	t.out = t.out[:0]
	return out
}

// Flush returns the output and the changelog messages, which must be produced before the offsets
// are committed. The slice is valid until the task does more work.
func (t *Task) Flush() []Message {
	t.checkDrained()
	for _, spec := range t.Sub.Stores {
		t.out = t.stores[spec.Name].changes(t.out, t.Partition)
	}
	return t.Output()
}

// Dirty returns the size in bytes of the changes since the last commit, and of the gathered records.
func (t *Task) Dirty() int {
	n := t.gathered
	for _, s := range t.stores {
		n += s.dirty
	}
	return n
}

// Note sets numbers to include in the metadata of all later offsets. Notes reads them back. Their
// names must contain a colon, which no operator name does.
func (t *Task) Note(notes map[string]int64) { t.notes = notes }

// Offsets returns the offsets to commit.
func (t *Task) Offsets() []Offset {
	var offsets []Offset
	for _, in := range t.inputs {
		if in.next < 0 {
			continue
		}
		times := t.times
		if t.Pending() {
			times = t.withJobs(in)
		}
		if in.watermarks != unknown() {
			times = maps.Clone(times)
			published := t.Position(in.topic).Watermarks
			times[watermarkNotes[Firm]], times[watermarkNotes[Prompt]] = &published[Firm], &published[Prompt]
			if in.newest >= 0 {
				times[newestNote] = &in.newest
			}
		}
		if in.rows > 0 {
			times = maps.Clone(times)
			times[packNote] = new(int64(in.rows))
		}
		if in.watch.notedMs > 0 {
			times = maps.Clone(times)
			times[readNote] = &in.watch.notedMs
		}
		if in.watch.startedMs > 0 {
			times = maps.Clone(times)
			times[startedNote] = &in.watch.startedMs
		}
		times = in.withMarkedGap(times)
		if t.Stats.Late > 0 {
			times = maps.Clone(times)
			times[lateNote] = &t.Stats.Late
		}
		offsets = append(offsets, Offset{in.topic, t.Partition, in.next, metadata(in.time, times, t.notes)})
	}
	return offsets
}

// Committed notifies the task that the last Flush is durable and that its offsets are committed.
// changelogs holds the next offset of each changelog.
func (t *Task) Committed(changelogs map[string]int64) error {
	t.Commits++
	for _, x := range t.timers {
		x.committed = x.next
	}
	for _, spec := range t.Sub.Stores {
		if err := t.stores[spec.Name].committed(changelogs[spec.Topic]); err != nil {
			return fmt.Errorf("task %s, store %s: %w", t, spec.Name, err)
		}
	}
	return nil
}
