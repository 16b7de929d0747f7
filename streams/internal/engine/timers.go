package engine

// timer calls a function in steps of a clock.
type timer struct {
	clock *int64
	every int64
	next  int64 // when it is due; negative until the clock has a time
	kept  int64 // next as of the last commit
	at    string
	do    func(now int64)
}

// Every calls do whenever a clock of the task has passed a multiple of ms. The steps are
// the same whenever the task was opened, so a crash neither adds a call nor drops one.
func (t *Task) Every(ms int64, clock *int64, do func(now int64)) {
	x := &timer{clock: clock, every: max(1, ms), next: -1, kept: -1, at: t.At, do: do}
	if *clock >= 0 {
		x.schedule(0, *clock)
	}
	t.timers = append(t.timers, x)
}

// EveryWall calls do every ms of the caller's time, counted from the first Tick.
func (t *Task) EveryWall(ms int64, do func(now int64)) {
	t.timers = append(t.timers, &timer{clock: &t.Wall, every: max(1, ms), next: -1, kept: -1, at: t.At, do: do})
}

// schedule makes the timer due at its first step after now; the steps begin at origin.
func (x *timer) schedule(origin, now int64) { x.next = now - (now-origin)%x.every + x.every }

// Tick tells the time of day, in milliseconds.
func (t *Task) Tick(now int64) error {
	t.Wall = now
	return t.fire(true)
}

// Resume sets the timers of the caller's time as if the task had run from began until now.
func (t *Task) Resume(began, now int64) {
	t.Wall = now
	for _, x := range t.timers {
		if x.clock == &t.Wall {
			x.schedule(began, now)
		}
	}
}

// Inherit takes over when the timers of the caller's time were due at the last commit of a task
// whose work is undone. Otherwise each undoing would put them off by a whole step.
func (t *Task) Inherit(undone *Task) {
	for i, x := range t.timers[:min(len(t.timers), len(undone.timers))] {
		if was := undone.timers[i]; x.clock == &t.Wall && was.clock == &undone.Wall {
			x.next, x.kept = was.kept, was.kept
		}
	}
}

// fire calls the timers that are due: those of the caller's time, or the others.
func (t *Task) fire(wall bool) error {
	for i, x := range t.timers {
		now := *x.clock
		switch {
		case (x.clock == &t.Wall) != wall || now < max(0, x.next):
			continue
		case x.next < 0 && wall:
			x.schedule(now, now)
			x.kept = x.next
			continue
		case x.next < 0:
			x.schedule(0, now)
			continue
		}
		x.schedule(x.next, now)
		t.At, t.Now = x.at, Message{Topic: "punctuation", Partition: t.Partition, Time: now}
		t.cause = t.timerCause(i, wall, now)
		failure, err := t.tryCaused(func() { x.do(now) })
		t.undo = t.undo[:0]
		if failure != nil {
			failure.Message = t.Now
			err = t.decide(*failure)
		}
		if t.cause = ByRecord; err != nil {
			return err
		}
		if wall && len(t.out)+t.Dirty() == 0 { // nothing is to commit, so nothing can be undone
			x.kept = x.next
		}
	}
	return nil
}
