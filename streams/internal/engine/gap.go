package engine

import "maps"

// markedGap is a gap in the offsets of an input that only transaction markers have followed.
// A gap at which the task has stopped is kept in the same way. Both are committed while next is the input's offset.
type markedGap struct {
	from, next int64
	stopped    bool
}

// hasMarkedGap reports whether input.marked precedes the next record.
func (in *input) hasMarkedGap() bool { return in.marked.next > 0 && in.marked.next == in.next }

// noteMarker keeps the gap before a transaction marker for the next record.
func (in *input) noteMarker(m *Message) {
	switch g := &in.marked; {
	case in.hasMarkedGap():
		g.next = m.Offset + 1
	case in.next >= 0 && m.Offset > in.next:
		*g = markedGap{from: in.next, next: m.Offset + 1}
	}
}

// Gap is a range of an input's offsets without committed records. Compaction and aborted transactions leave such
// offsets. The range can include transaction markers.
type Gap struct {
	From, To int64
	// ReadMs is a time before which the task had read all written records.
	ReadMs int64
	// Last reports that no record and no marker follows the gap.
	Last bool
	// Stopped reports that the task has stopped at the gap before. The topic's settings may have changed since then.
	Stopped bool
}

// Gap returns the gap that precedes the current record of an input topic.
func (t *Task) Gap() (_ Gap, found bool) { return t.gapBefore(t.last, &t.Now) }

func (t *Task) gapBefore(in *input, m *Message) (_ Gap, found bool) {
	from, to, stopped := in.next, m.Offset, false
	if in.hasMarkedGap() {
		from, stopped = in.marked.from, in.marked.stopped
	}
	if m.absent {
		to++
	}
	if from < 0 || from >= to {
		return Gap{}, false
	}
	readMs := max(in.time, in.watch.readMs)
	if in.firstEnd >= 0 && from >= in.firstEnd && !t.WasPaused { // the task was fetching when they were written
		readMs = max(readMs, m.Time)
	}
	return Gap{from, to, readMs, m.absent, stopped}, true
}

// StopAt fails the current record because of its gap. The caller of the task must then commit. See Gap.Stopped.
func (t *Task) StopAt(gap Gap, err error) {
	t.last.marked = markedGap{from: gap.From, next: t.last.next, stopped: true}
	t.Fail("decode", err)
}

// HasStoppedAtGap reports whether the last record has failed in StopAt.
func (t *Task) HasStoppedAtGap() bool {
	return t.last != nil && t.last.hasMarkedGap() && t.last.marked.stopped
}

const (
	// readNote and startedNote name gapWatch.notedMs and gapWatch.startedMs in the metadata of an offset.
	readNote, startedNote = "gap:read", "gap:started"
	// markedNote and stoppedNote name the start of a markedGap, and its flag.
	markedNote, stoppedNote = "gap:from", "gap:stopped"
	// readNoteEveryMs is how often a task commits readNote, even if it is idle.
	readNoteEveryMs = 10 * 60 * 1000
)

// gapWatch holds the wall-clock times at which a task has read an input. Record timestamps would make a task seem far
// behind if its input is idle, or has event times.
type gapWatch struct {
	atEnd           func() // nil unless the input is watched
	readMs, notedMs int64  // see Gap.ReadMs
	end, endMs      int64  // an end offset, and a time at which it was known
	dueMs           int64  // when notedMs changes next, or 0 after the task was opened
	startedMs       int64  // see Task.Missed; 0 before the first record
}

// withMarkedGap adds the marked gap of a watched input to the metadata of its offset.
func (in *input) withMarkedGap(times map[string]*int64) map[string]*int64 {
	if in.watch.atEnd == nil || !in.hasMarkedGap() {
		return times
	}
	times = maps.Clone(times)
	times[markedNote] = &in.marked.from
	if in.marked.stopped {
		times[stoppedNote] = new(int64(1))
	}
	return times
}

// resumeMarkedGap is the inverse of withMarkedGap.
func (in *input) resumeMarkedGap(notes map[string]int64) {
	from, found := notes[markedNote]
	if found {
		in.marked = markedGap{from: from, next: in.next, stopped: notes[stoppedNote] > 0}
	}
}

// WatchGaps makes the task call atEnd for a gap that no record of a topic follows. It must be called while the task
// is opened.
func (t *Task) WatchGaps(topic string, atEnd func()) { t.input(topic).watch.atEnd = atEnd }

// watchTable passes the gaps of an input to Task.Missed.
func (t *Task) watchTable(in *input) {
	process := in.process
	in.watch.atEnd = func() {
		gap, found := t.Gap()
		if !found || t.Missed == nil || in.watch.startedMs == 0 {
			return
		}
		err := t.Missed(in.topic, t.Partition, gap, in.watch.startedMs)
		switch {
		case IsTemporary(err):
			t.Fail("decode", err)
		case err != nil:
			t.StopAt(gap, err)
		}
	}
	in.process = func(m *Message) {
		in.watch.atEnd()
		if in.watch.startedMs == 0 && t.Missed != nil {
			in.watch.startedMs = t.Wall
		}
		process(m)
	}
}

// WatchesGaps reports whether WatchGaps was called for a topic.
func (t *Task) WatchesGaps(topic string) bool {
	in := t.input(topic)
	return in != nil && in.watch.atEnd != nil
}

// Fetching records that the caller has fetched the inputs until Task.Wall. It reports whether the task should commit.
func (t *Task) Fetching() (due bool) {
	for _, in := range t.inputs {
		w := &in.watch
		if w.atEnd == nil || in.firstEnd < 0 || in.next < w.end {
			continue
		}
		w.readMs = max(w.readMs, w.endMs)
		w.end, w.endMs = in.until, t.Wall
		if w.readMs > max(w.notedMs, w.dueMs) {
			due = due || w.dueMs > 0
			w.notedMs, w.dueMs = w.readMs, w.readMs+readNoteEveryMs
		}
	}
	return due
}

// PassEnd is like Pass for the last offsets of a watched topic, which retention has not deleted.
func (t *Task) PassEnd(topic string, from, to int64) {
	if t.input(topic).added != from {
		return
	}
	absent := Message{Topic: topic, Partition: t.Partition, Offset: to - 1, Skip: true, absent: true}
	_ = t.Add(absent) // the task reads the topic
}

// passMarker advances an input past a message that is no record.
func (t *Task) passMarker(in *input, m *Message) error {
	isLast := m.absent || m.Offset+1 >= in.until
	if in.watch.atEnd == nil || !isLast {
		in.noteMarker(m)
		in.pass(m)
		return nil
	}
	_, found := t.gapBefore(in, m)
	if found {
		t.begin(in, m)
		failure, err := t.try(in.watch.atEnd)
		t.settle()
		if failure != nil {
			failure.Message = *m
			return *failure
		}
		if err != nil {
			return err
		}
	}
	in.marked = markedGap{}
	in.pass(m)
	return nil
}
