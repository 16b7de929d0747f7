package core

import "github.com/moldau/moldau/clock"

// Timer fires once at its deadline. A heartbeat moves the deadline without modifying the queue. The
// existing entry then comes due early and is requeued.
type Timer struct {
	// Fire is called by Tick when the timer is due.
	Fire func()

	armed    bool
	queued   bool // the queue has an entry at queuedAt
	at       clock.Mono
	queuedAt clock.Mono
}

// Stop disarms t. Its queue entry is dropped when it reaches the front.
func (t *Timer) Stop() { t.armed = false }

// Armed reports whether t is set to fire.
func (t *Timer) Armed() bool { return t.armed }

// Deadline returns the time at which t fires, if it is armed.
func (t *Timer) Deadline() (clock.Mono, bool) { return t.at, t.armed }

type timerEntry struct {
	at    clock.Mono
	seq   uint64 // arming order, to break ties
	timer *Timer
}

// TimerQueue is a binary heap ordered by time and then by arming order.
type TimerQueue struct {
	heap []timerEntry
	seq  uint64
}

// Arm sets t to fire at the given time, replacing any previous deadline.
func (q *TimerQueue) Arm(t *Timer, at clock.Mono) {
	t.armed, t.at = true, at
	if t.queued && t.queuedAt <= at {
		return
	}
	q.push(t, at)
}

// Len returns the number of entries, including obsolete entries.
func (q *TimerQueue) Len() int { return len(q.heap) }

func (q *TimerQueue) push(t *Timer, at clock.Mono) {
	t.queued, t.queuedAt = true, at
	q.seq++
	q.heap = append(q.heap, timerEntry{at, q.seq, t})
	for i := len(q.heap) - 1; i > 0; {
		up := (i - 1) / 2
		if !q.less(i, up) {
			break
		}
		q.heap[i], q.heap[up] = q.heap[up], q.heap[i]
		i = up
	}
}

// First returns the earliest deadline. It drops obsolete entries.
func (q *TimerQueue) First() (clock.Mono, bool) {
	for len(q.heap) > 0 {
		e := q.heap[0]
		switch {
		case !e.current():
			q.pop()
		case !e.timer.armed:
			e.timer.queued = false
			q.pop()
		case e.timer.at > e.at:
			q.pop()
			q.push(e.timer, e.timer.at)
		default:
			return e.at, true
		}
	}
	return 0, false
}

// Due removes and returns the next timer that fires at or before now.
func (q *TimerQueue) Due(now clock.Mono) *Timer {
	if at, ok := q.First(); !ok || at > now {
		return nil
	}
	t := q.heap[0].timer
	q.pop()
	t.queued, t.armed = false, false
	return t
}

// current reports whether e is the live entry of its timer. Arming a timer for an earlier time
// leaves an obsolete entry in the queue.
func (e timerEntry) current() bool { return e.timer.queued && e.timer.queuedAt == e.at }

func (q *TimerQueue) less(i, j int) bool {
	a, b := &q.heap[i], &q.heap[j]
	return a.at < b.at || a.at == b.at && a.seq < b.seq
}

func (q *TimerQueue) pop() {
	last := len(q.heap) - 1
	q.heap[0], q.heap[last] = q.heap[last], timerEntry{}
	q.heap = q.heap[:last]
	for i := 0; ; {
		down := 2*i + 1
		if down >= last {
			return
		}
		if right := down + 1; right < last && q.less(right, down) {
			down = right
		}
		if !q.less(down, i) {
			return
		}
		q.heap[i], q.heap[down] = q.heap[down], q.heap[i]
		i = down
	}
}
