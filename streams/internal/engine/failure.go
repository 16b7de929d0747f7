package engine

import (
	"errors"
	"fmt"
)

// Decision is the action to take for a failed record.
type Decision int

// Stop stops the task. Skip continues with the next record. DeadLetter writes the record to the
// dead-letter topic and continues.
const (
	Stop Decision = iota
	Skip
	DeadLetter
)

// Failure describes a record that an application could not handle.
type Failure struct {
	Stage   string  // decode, process, encode, write or late
	Op      string  // the operator and its source location
	Message Message // Offset is -1 if an operator buffered the record, such as a window result
	Err     error
}

func (f Failure) Error() string {
	if f.Message.Offset < 0 {
		return fmt.Sprintf("%s, buffered record with key %q in partition %d: %s: %v", f.Op, f.Message.Key, f.Message.Partition, f.Stage, f.Err)
	}
	return fmt.Sprintf("%s, record %s-%d at offset %d: %s: %v", f.Op, f.Message.Topic, f.Message.Partition, f.Message.Offset, f.Stage, f.Err)
}

func (f Failure) Unwrap() error { return f.Err }

// fatal is an error that no handler may skip, such as an unreadable store.
type fatal struct{ error }

func (t *Task) must(err error) {
	if err != nil {
		panic(fatal{err})
	}
}

// Fail aborts the processing of the current record.
func (t *Task) Fail(stage string, err error) {
	panic(Failure{Stage: stage, Op: t.At, Err: err})
}

// attempt runs f. If f fails, attempt rolls back its changes to stores, clocks and output. A
// non-nil err is an error that no handler may skip.
func (t *Task) attempt(f func()) (failure *Failure, err error) {
	outputs, changes, mark := len(t.out), len(t.undo), len(t.savedClocks)
	headers := t.Now.Headers
	if t.plan.Current != nil {
		*t.plan.Current = t
	}
	for _, clock := range t.clocks {
		t.savedClocks = append(t.savedClocks, *clock)
	}
	defer func() {
		savedClocks := t.savedClocks[mark:]
		t.savedClocks = t.savedClocks[:mark]
		r := recover()
		if r == nil {
			return
		}
		for i := len(t.undo) - 1; i >= changes; i-- {
			t.undo[i].back()
		}
		for i, at := range savedClocks {
			*t.clocks[i] = at
		}
		t.out, t.undo, t.Now.Headers = t.out[:outputs], t.undo[:changes], headers
		switch r := r.(type) {
		case fatal:
			err = r.error
		case Failure:
			failure = &r
		case error:
			failure = &Failure{Stage: "process", Op: t.At, Err: fmt.Errorf("panic: %w", r)}
		default:
			failure = &Failure{Stage: "process", Op: t.At, Err: fmt.Errorf("panic: %v", r)}
		}
	}()
	f()
	return nil, nil
}

// Release runs f, which forwards a record that an operator buffered. The results have the headers
// of the buffered record. If f fails, the handler decides about the buffered record, and the current
// record continues.
func (t *Task) Release(buffered Message, f func()) {
	held := &t.outermost // saves an allocation
	if t.held != nil {
		held = new(Message)
	}
	*held = buffered
	at, cause, headers, outer, flagged := t.At, t.cause, t.Now.Headers, t.held, t.flagged
	held.Topic, held.Partition, held.Offset = t.Now.Topic, t.Partition, -1
	origin := t.origin
	held.Headers, t.origin = cutOrigin(held.Headers)
	t.cause, t.Now.Headers, t.held, t.flagged = t.heldCause(held), held.Headers, held, false
	defer func() { t.cause, t.Now.Headers, t.held, t.flagged, t.origin = cause, headers, outer, flagged, origin }()
	failure, err := t.tryCaused(f)
	t.At = at
	if failure != nil {
		failure.Message = t.original(*held)
		err = t.decide(*failure)
	}
	t.must(err)
}

func (t *Task) decide(f Failure) error {
	if errors.Is(f.Err, ErrFuture) {
		return t.decideLate(f)
	}
	decision := Stop
	if t.plan.OnFailure != nil && !Blameless(f.Err) {
		decision = t.plan.OnFailure(f)
	}
	switch {
	case decision == DeadLetter && t.plan.DeadLetters != "":
		t.deadLetter(f)
	case decision == Skip:
	default:
		return f
	}
	t.Stats.Failed++
	return nil
}

func (t *Task) deadLetter(f Failure) {
	m := f.Message
	if !ValidTime(m.Time) {
		m.Time = -1 // a broker might reject the dead letter for its timestamp
	}
	headers := append([]Header(nil), m.Headers...)
	for _, h := range [...][2]string{
		{"exception", fmt.Sprintf("%T", f.Err)}, {"message", f.Error()}, {"topic", m.Topic},
		{"partition", fmt.Sprint(m.Partition)}, {"offset", fmt.Sprint(m.Offset)},
	} {
		headers = append(headers, Header{"__streams.errors." + h[0], []byte(h[1])})
	}
	t.out = append(t.out, Message{Topic: t.plan.DeadLetters, Partition: -1, Key: m.Key, Value: m.Value, Time: m.Time, Headers: headers, cause: t.cause})
}

// settle makes the work so far final. No operator may be running.
func (t *Task) settle() {
	clear(t.undo) // its cells would outlive the cache
	t.undo = t.undo[:0]
	t.Steps++
}

// undo is the information needed to revert one change of a store or a job, or one call of Gatherer.Add.
type undo struct {
	store    *Store
	cell     *cell
	value    []byte
	changed  bool
	cause    Cause
	headers  []Header
	gatherer *Gatherer
	revert   func() // for a job
}

func (u undo) back() {
	if u.revert != nil {
		u.revert()
		return
	}
	if u.gatherer != nil {
		u.gatherer.removeLast()
		return
	}
	u.store.set(u.cell, u.value, u.changed)
	u.cell.cause, u.cell.expired, u.cell.headers = u.cause, false, u.headers
}
