package logdir

import "slices"

// A truncation needs journal space, and so does voiding the entries of a failed write. If there is
// no space, they wait until the background lane has tried to free some. All later operations of
// their partitions wait too. So does a restart that has no space for its producer state.

// awaitJournal makes truncations wait for journal space.
func (l *lane) awaitJournal(cuts []cutOp) {
	for i := range cuts {
		l.postpone(&cuts[i])
	}
	l.d.ordersWait.Store(true)
}

// postpone returns a truncation to the front of its partition's queue, where it waits.
func (l *lane) postpone(o *cutOp) {
	t := &o.p.lane
	t.queue = slices.Insert(t.queue, 0, o.op)
	t.waits = true
	l.waiting = append(l.waiting, o.p)
}

// retryWaiting retries the waiting truncations and voids.
func (l *lane) retryWaiting() {
	voids, waiting := l.voids, l.waiting
	l.voids, l.waiting = nil, nil
	l.void(slices.DeleteFunc(voids, func(v void) bool { return v.p.deleted.Load() }))
	for _, p := range waiting {
		p.lane.waits = false
		l.touch(p)
	}
	l.execute()
}

// cancelWaiting cancels a waiting truncation.
func (l *lane) cancelWaiting(p *Partition) {
	l.waiting = slices.DeleteFunc(l.waiting, func(q *Partition) bool { return q == p })
	p.lane.queue, p.lane.waits = p.lane.queue[1:], false
}

// endWaits retries one last time, and fails the operations that still wait.
func (l *lane) endWaits() {
	l.retryWaiting()
	for _, p := range l.waiting {
		for i := range p.lane.queue {
			l.failOpWith(p, &p.lane.queue[i], ErrClosed)
		}
	}
	l.sendCompletions()
}
