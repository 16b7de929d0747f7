package engine

import (
	"cmp"
	"math"
	"slices"
)

// Lane is one of the two watermarks of an input.
type Lane int

const (
	// Firm is the event time that the input has reached in all upstream partitions. It passes a
	// silent partition only when that partition is idle. It closes windows.
	Firm Lane = iota
	// Prompt is like Firm, but does not wait for records that have not been produced. It orders the
	// two sides of a lookup. It reaches a time only after all produced records with that time, so that a
	// lookup sees the updates with its own timestamp.
	Prompt
)

// Watermarks holds the watermark of each Lane, in milliseconds. An unknown watermark is -1.
type Watermarks [2]int64

// unknown returns the watermarks of an input that has made no progress.
func unknown() Watermarks { return Watermarks{-1, -1} }

// atRecord returns the watermarks of an input that has reached a record. More records may have its time, so
// only a Promise or a later record raises Prompt to that time.
func atRecord(at int64) Watermarks { return Watermarks{Firm: at, Prompt: at - 1} }

func (w Watermarks) max(other Watermarks) Watermarks {
	return Watermarks{max(w[Firm], other[Firm]), max(w[Prompt], other[Prompt])}
}

// watermarkNotes names the watermarks in the metadata of an input's offset.
var watermarkNotes = [...]string{Firm: "watermark:firm", Prompt: "watermark:prompt"}

// Dependency limits the watermark of an operator or an internal topic by that of a source.
type Dependency struct {
	Source int // Source.ID
	Lane   Lane
	LagMs  int64 // how long the operators in between can hold back a record
}

const (
	// promisesMax is the number of promises that an input keeps.
	promisesMax = 256
	// An input may be ahead of the limit in Progress by samplesMax times sampleLen records.
	sampleLen, samplesMax = 1024, 128
)

// eventTime is the progress of an input in event time.
type eventTime struct {
	watermarks Watermarks
	settled    Watermarks // the last watermarks whose results are complete; see Job
	promises   []Promise  // in offset order
	latest     int64      // the event time of the last record
	newest     int64      // the largest event time of a record, or -1; only if the input is retimed
	samples    []int64    // the event time of every sampleLen-th record, oldest first
	unsampled  int        // the number of records since the last sample
}

// watcher is an operator that follows a watermark.
type watcher struct {
	operator int
	at       string
	inputs   []watched
	last     int64
	do       func(watermark int64)
	gatherer *Gatherer // replaces do; see Gatherer.Precede
}

type watched struct {
	in *input
	Dependency
}

// OnWatermark calls do whenever the smallest watermark of the dependencies rises. operator is the
// position of the operator in its topology. Upstream operators are called first, so the records that
// they release are not late.
func (t *Task) OnWatermark(operator int, dependencies []Dependency, do func(watermark int64)) {
	t.watch(&watcher{operator: operator, do: do}, dependencies)
}

func (t *Task) watch(w *watcher, dependencies []Dependency) {
	w.at, w.last = t.At, -1
	for _, d := range t.Sub.BehindHold(dependencies) {
		for _, in := range t.inputs {
			if in.source.ID == d.Source && t.Partition < t.plan.Counts[in.topic] {
				w.inputs = append(w.inputs, watched{in, d})
			}
		}
	}
	if len(w.inputs) > 0 {
		t.watchers = append(t.watchers, w)
		slices.SortStableFunc(t.watchers, func(a, b *watcher) int { return cmp.Compare(a.operator, b.operator) })
	}
}

// Observe reports the event time that an operator extracted from the current record. It aborts a record
// from the future.
func (t *Task) Observe(at int64) {
	t.checkFuture(t.last, at)
	t.observed = min(t.observed, at)
}

// observe raises the watermarks of an input topic after one of its records. at is the timestamp of
// the record.
func (t *Task) observe(in *input, at int64) {
	if !in.retimed && at >= 0 {
		t.observed = min(t.observed, at)
	}
	if t.plan.IdleMs == 0 || in.source.Internal || t.observed == math.MaxInt64 || t.future(t.observed) {
		return
	}
	t.raise(in, atRecord(t.observed))
	in.latest = t.observed
	if in.retimed {
		in.newest = max(in.newest, t.observed)
	}
	in.unsampled++
	if in.unsampled == sampleLen {
		in.samples, in.unsampled = append(in.samples[max(0, len(in.samples)+1-samplesMax):], in.latest), 0
	}
}

func (t *Task) raise(in *input, to Watermarks) {
	if higher := in.watermarks.max(to); higher != in.watermarks {
		in.watermarks, t.risen = higher, true
		in.next = max(0, in.next) // the watermarks are committed with an offset
	}
}

// Follow applies the result of a Tracker, and reports whether it has new promises for the task.
func (t *Task) Follow(p *Progress) (promised bool) {
	t.limitMs = p.LimitMs
	for _, in := range t.inputs {
		if all := p.Promises[in.topic]; int(t.Partition) < len(all) {
			own := all[t.Partition]
			own.Watermarks = t.withoutFuture(own.Watermarks) // another task has not been rewound yet
			promised = in.expect(own) || promised
		}
	}
	return promised
}

func (e *eventTime) expect(p Promise) bool {
	n, known := len(e.promises), e.watermarks
	if n > 0 {
		known = known.max(e.promises[n-1].Watermarks)
	}
	p.Watermarks = known.max(p.Watermarks)
	switch {
	case p.Watermarks == known:
		return false
	case n == promisesMax || n > 0 && p.Offset <= e.promises[n-1].Offset:
		e.promises[n-1] = Promise{max(p.Offset, e.promises[n-1].Offset), p.Watermarks}
	default:
		e.promises = append(e.promises, p)
	}
	return true
}

// Advance raises the watermarks that are due without a further record, and reports whether there
// were any. Work also does that.
func (t *Task) Advance() (bool, error) {
	if err := t.findTimes(); err != nil || t.plan.IdleMs == 0 {
		return false, err
	}
	for _, in := range t.inputs {
		for len(in.promises) > 0 && in.promises[0].Offset <= max(0, in.next) {
			t.raise(in, in.promises[0].Watermarks)
			in.promises = in.promises[1:]
		}
		if len(t.inputs) > 1 && in.len() > 0 && in.foreseeable() { // the record may wait long for older records of other inputs
			t.raise(in, atRecord(t.firstTime(in)))
		}
	}
	if !t.risen {
		return false, nil
	}
	t.withoutRecord()
	if err := t.notify(); err != nil {
		return true, err
	}
	return true, t.fire(false)
}

// withoutRecord prepares for work that no record causes.
func (t *Task) withoutRecord() {
	t.Now = Message{Topic: t.inputs[0].topic, Partition: t.Partition, Offset: -1, Time: t.StreamTime}
	t.duplicates, t.origin = nil, nil
}

// foreseeable reports whether the input is a topic whose event times are known before its records
// are processed.
func (in *input) foreseeable() bool {
	return !in.source.Internal && (!in.retimed || in.timeOf != nil)
}

// notify calls the operators whose watermarks have risen. It stops at a pending job.
func (t *Task) notify() error {
	if !t.risen {
		return nil
	}
	for _, w := range t.watchers {
		if t.Pending() {
			return nil
		}
		watermark := int64(math.MaxInt64)
		for _, x := range w.inputs {
			watermark = min(watermark, x.in.watermarks[x.Lane]-x.LagMs)
		}
		if watermark <= w.last {
			continue
		}
		t.At, w.last = w.at, watermark
		if w.gatherer != nil {
			if err := w.gatherer.advance(watermark); err != nil {
				return err
			}
			continue
		}
		failure, err := t.try(func() { w.do(watermark) })
		t.settle()
		if failure != nil {
			failure.Message = t.Now
			err = t.decide(*failure)
		}
		if err != nil {
			return err
		}
	}
	if t.Pending() {
		return nil
	}
	t.risen = false
	for _, in := range t.inputs {
		in.settled = in.watermarks
	}
	return nil
}

// ahead reports whether an input must wait for slower partitions. The slowest partition never waits:
// its watermark is below the limit, and includes the record at the head of its queue.
func (t *Task) ahead(in *input) bool {
	if len(in.samples) < samplesMax || in.samples[0] <= t.limitMs || in.source.Tracked == [2]bool{} {
		return false
	}
	if len(t.inputs) == 1 {
		return in.latest > t.limitMs
	}
	if t.firstTime(in) <= t.limitMs {
		return false
	}
	return !slices.ContainsFunc(t.inputs, func(other *input) bool {
		return !other.source.Internal && !other.foreseeable()
	})
}

// Position returns the progress of an input, including uncommitted work. Its End is not set.
func (t *Task) Position(topic string) Position {
	in := t.input(topic)
	if t.Pending() {
		return Position{Next: in.next, Watermarks: in.settled}
	}
	return Position{Next: in.next, Watermarks: in.watermarks}
}

// Position returns the progress that a committed offset records. Its End is not set.
func (o Offset) Position() Position {
	p := Position{Next: o.Next, Watermarks: unknown()}
	_, notes := decodeMeta(o.Metadata)
	for lane, name := range watermarkNotes {
		if at, ok := notes[name]; ok {
			p.Watermarks[lane] = at
		}
	}
	return p
}
