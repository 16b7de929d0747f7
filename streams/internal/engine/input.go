package engine

import "fmt"

// input is the queue of a source.
type input struct {
	topic    string
	name     string // for failures
	process  func(*Message)
	timeOf   func(*Message) int64 // nil takes the timestamp
	retimed  bool                 // see Source
	queue    []Message
	head     int   // the first record of queue that is not processed yet
	bytes    int   // of the records from head on
	due      int64 // the time of the first record, if dueKnown
	dueKnown bool
	next     int64 // the offset to commit; negative before the first record
	added    int64 // the offset behind the last one that was queued
	until    int64 // nothing is processed while less than that was queued and the queue is empty
	time     int64
}

// messageBytes is the memory that a queued record takes beside its key and value.
const messageBytes = 128

func (m *Message) bytes() int { return messageBytes + len(m.Key) + len(m.Value) }

func (in *input) len() int { return len(in.queue) - in.head }

func (in *input) first() *Message { return &in.queue[in.head] }

func (in *input) push(m *Message) {
	if len(in.queue) == cap(in.queue) && in.head >= in.len() {
		n := copy(in.queue, in.queue[in.head:])
		clear(in.queue[n:])
		in.queue, in.head = in.queue[:n], 0
	}
	in.queue, in.added = append(in.queue, *m), m.Offset+1
	in.bytes += m.bytes()
}

func (in *input) pop() {
	in.bytes -= in.first().bytes()
	in.queue[in.head], in.dueKnown = Message{}, false
	if in.head++; in.head == len(in.queue) {
		in.queue, in.head = in.queue[:0], 0
	}
}

// firstTime returns the time by which the first record is ordered among the sources. A record
// without a valid time goes first, so that it holds up no others.
func (in *input) firstTime() int64 {
	at := in.first().Time
	if in.timeOf != nil {
		at = in.due
	}
	if !ValidTime(at) {
		return -1
	}
	return at
}

// findTimes finds the times of the first records of sources that do not go by timestamps.
func (t *Task) findTimes() error {
	for _, in := range t.inputs {
		if in.timeOf == nil || in.dueKnown || in.len() == 0 {
			continue
		}
		in.due = -1 // what has no time is out of the way at once
		if m := in.first(); !m.Skip {
			t.At = in.name
			if failure, _ := t.try(func() { in.due = in.timeOf(m) }); failure != nil { // it reads no store
				return Failure{Stage: "decode", Op: in.name, Message: *m, Err: failure.Err}
			}
		}
		in.dueKnown = true
	}
	return nil
}

// earliest returns the source of the next record, and nil if the task has to wait.
func (t *Task) earliest() (in *input) {
	for _, candidate := range t.inputs {
		switch {
		case candidate.len() == 0 && candidate.added < candidate.until:
			return nil
		case candidate.len() > 0 && (in == nil || candidate.firstTime() < in.firstTime()):
			in = candidate
		}
	}
	return in
}

// Add queues records of one partition, in the order of their offsets. What was
// processed already is passed over.
func (t *Task) Add(messages ...Message) error {
	for i := range messages {
		m := &messages[i]
		in := t.input(m.Topic)
		if in == nil {
			return fmt.Errorf("task %s does not read the topic %s", t, m.Topic)
		}
		if m.Offset >= max(in.next, in.added) { // it may have been fetched twice
			in.push(m)
		}
	}
	return nil
}

// Expect says how far a source reaches already. Until all of that is queued, other
// sources wait for it, so that a task that catches up sees records in the order of
// their times.
func (t *Task) Expect(topic string, end int64) {
	if in := t.input(topic); in != nil {
		in.until, in.added = max(in.until, end), max(in.added, in.next)
	}
}

// Waits names the source for whose next records the others wait, and the offsets between
// which these are to come.
func (t *Task) Waits() (topic string, from, until int64, ok bool) {
	for _, in := range t.inputs {
		if in.len() == 0 && in.added < in.until {
			return in.topic, in.added, in.until, true
		}
	}
	return "", 0, 0, false
}

// Pass says that a source has no records between two offsets.
func (t *Task) Pass(topic string, from, to int64) {
	if in := t.input(topic); in != nil && in.added == from {
		in.added = to
	}
}

func (t *Task) input(topic string) *input {
	for _, in := range t.inputs {
		if in.topic == topic {
			return in
		}
	}
	return nil
}

// Queued returns the number of records that wait.
func (t *Task) Queued() int {
	n := 0
	for _, in := range t.inputs {
		n += in.len()
	}
	return n
}

// QueuedBytes returns the memory that the waiting records of a source take.
func (t *Task) QueuedBytes(topic string) int {
	if in := t.input(topic); in != nil {
		return in.bytes
	}
	return 0
}
