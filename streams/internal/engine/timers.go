package engine

import "slices"

// timer calls a function at fixed intervals of a clock.
type timer struct {
	clock     *int64
	every     int64
	next      int64 // next due time; negative until the clock is set
	committed int64 // next as of the last commit
	at        string
	do        func(now int64)
}

// Every calls do whenever a clock of the task passes a multiple of ms. The schedule does not depend
// on when the task was opened, so a crash neither adds nor drops a call.
func (t *Task) Every(ms int64, clock *int64, do func(now int64)) {
	x := &timer{clock: clock, every: max(1, ms), next: -1, committed: -1, at: t.At, do: do}
	if *clock >= 0 {
		x.schedule(0, *clock)
	}
	t.timers = append(t.timers, x)
}

// EveryWall calls do every ms milliseconds of wall-clock time, counted from the first Tick.
func (t *Task) EveryWall(ms int64, do func(now int64)) {
	t.timers = append(t.timers, &timer{clock: &t.Wall, every: max(1, ms), next: -1, committed: -1, at: t.At, do: do})
}

// schedule sets the due time to the first interval boundary after now. The intervals start at
// origin.
func (x *timer) schedule(origin, now int64) { x.next = now - (now-origin)%x.every + x.every }

// Tick sets the wall-clock time in milliseconds, and fires the timers that are due.
func (t *Task) Tick(now int64) error {
	if t.Wall = now; t.began < 0 {
		t.began = now
	}
	return t.fire(true)
}

// NeedsTicks reports whether the task may have work to do although no record arrives.
func (t *Task) NeedsTicks() bool {
	if t.Queued() > 0 || t.Pending() {
		return true
	}
	return slices.ContainsFunc(t.timers, func(x *timer) bool { return x.clock == &t.Wall })
}

// Resume schedules the wall-clock timers as if the task had run from began until now.
func (t *Task) Resume(began, now int64) {
	t.Wall, t.began = now, began
	for _, x := range t.timers {
		if x.clock == &t.Wall {
			x.schedule(began, now)
		}
	}
}

// Inherit copies the due times of the wall-clock timers, as of the last commit, from a task that
// was rolled back. Otherwise each rollback would delay the timers by a full interval.
func (t *Task) Inherit(undone *Task) {
	for i, x := range t.timers[:min(len(t.timers), len(undone.timers))] {
		if was := undone.timers[i]; x.clock == &t.Wall && was.clock == &undone.Wall {
			x.next, x.committed = was.committed, was.committed
		}
	}
}

// fire calls the wall-clock timers or the stream-time timers that are due.
func (t *Task) fire(wall bool) error {
	for i, x := range t.timers {
		now := *x.clock
		switch {
		case (x.clock == &t.Wall) != wall || now < max(0, x.next):
			continue
		case wall && t.Pending(): // the timer could close a window that the job has results for
			continue
		case x.next < 0 && wall:
			x.schedule(now, now)
			x.committed = x.next
			continue
		case x.next < 0:
			x.schedule(0, now)
			continue
		}
		if err := t.Drain(); err != nil { // the timer may close their windows
			return err
		}
		x.schedule(x.next, now)
		t.At, t.Now = x.at, Message{Topic: "punctuation", Partition: t.Partition, Time: now}
		t.cause, t.flagged, t.origin = t.timerCause(i, wall, now), false, nil
		failure, err := t.tryCaused(func() { x.do(now) })
		t.settle()
		if failure != nil {
			failure.Message = t.Now
			err = t.decide(*failure)
		}
		if t.cause = ByRecord; err != nil {
			return err
		}
		if wall && len(t.out)+t.Dirty() == 0 { // nothing to commit, so nothing can be rolled back
			x.committed = x.next
		}
	}
	return nil
}
