package streams

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/recordpool"
	"github.com/moldau/moldau/streams/internal/engine"
)

func (s *session) process(ctx context.Context, fetches kgo.Fetches) error {
	if s.a.cfg.ServeOnly { // a pause does not stop jobs and timers
		return nil
	}
	tasks := s.running()
	byName := map[string]*engine.Task{}
	for _, t := range tasks {
		byName[t.String()] = t
	}
	var err error
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if len(f.Records) == 0 || err != nil {
			return
		}
		t := byName[s.a.taskOf(f.Topic, f.Partition)]
		if t == nil {
			err = fmt.Errorf("records of %s-%d arrived before their task was open", f.Topic, f.Partition)
			return
		}
		err = s.noteDeleted(ctx, t, f)
		t.Expect(f.Topic, f.LastStableOffset)
		for i := 0; i < len(f.Records) && err == nil; i++ {
			err = addRecord(t, f.Records[i])
		}
		if err == nil {
			t.CopyLast(f.Topic)
		}
	})
	if err == nil {
		err = s.expectSiblings(ctx, byName, fetches)
	}
	if err != nil {
		return err
	}
	s.reached(fetches)
	if s.recycles {
		recordpool.Recycle(fetches)
	}
	began := time.Now()
	if s.worked {
		began = s.lastCommit
	}
	now := time.Now().UnixMilli()
	progress := s.progress.Load()
	s.memory.fit(s.dirty())
	limits := s.limits(len(tasks))
	for _, t := range tasks {
		t.Limits = limits
		s.bisection.configure(t)
		t.RecordBytes, t.Missed = s.recordBytes, s.missed
		t.Wall, t.PairWaitMs, t.Drained = now, s.pairWait().Milliseconds(), true
		if t.IdleMs() > 0 {
			t.CaughtUp = s.caughtUp(ctx, t)
		}
		if progress != nil {
			t.Follow(progress)
		}
	}
	turns := s.run(tasks, now, began.Add(s.a.cfg.CommitEvery))
	s.commitStopAtGap(ctx, tasks, turns)
	s.late = false
	for i, t := range tasks {
		n := turns[i].n
		s.bisection.did(t, n)
		if turns[i].err != nil {
			return turns[i].err
		}
		s.late = s.late || turns[i].late
		out := t.Output()
		// Without transactions, state is written before offsets. A crash in between must not look like lost offsets.
		first := s.txn == nil && s.unanchored[t.String()]
		delete(s.unanchored, t.String())
		due := !s.paused && t.Fetching()
		if n+len(out)+t.Dirty() == 0 && !t.Pending() && !first && !due {
			continue
		}
		if !s.worked {
			s.worked, s.lastCommit = true, began
		}
		if s.fresh[t.String()] { // the task was stalled until now
			delete(s.fresh, t.String())
			s.pacer.requestCommit()
		}
		if err := s.send(out); err != nil {
			return err
		}
	}
	return nil
}

// send produces the output of a task, or holds it for Config.MergeUpdates.
func (s *session) send(out []engine.Message) error {
	if s.bisection.limit == 0 { // a bisection traces every record
		out = s.merger.hold(s.a.cfg.MergeUpdates, out)
	}
	return s.produce(out)
}

// drain makes the tasks forward the records that they hold until a commit.
func (s *session) drain(tasks []*engine.Task) error {
	errs := make([]error, len(tasks))
	s.inParallel(tasks, func(i int) bool {
		tasks[i].Allow(s.memory.dirtyMax)
		errs[i] = tasks[i].Drain()
		return errs[i] == nil
	})
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	for _, t := range tasks {
		if out := t.Output(); len(out) > 0 {
			if err := s.send(out); err != nil {
				return err
			}
		}
	}
	return nil
}

// turn is the result of running a task.
type turn struct {
	n    int
	late bool // see session.late
	err  error
}

// run makes the tasks process their queued records and fire their timers.
func (s *session) run(tasks []*engine.Task, now int64, until time.Time) []turn {
	turns, limit := make([]turn, len(tasks)), s.bisection.most()
	left := s.memory.left.Load()
	s.inParallel(tasks, func(i int) bool {
		x := &turns[i]
		s.memory.turn(tasks[i], s.a.threadCount(), func() {
			x.n, x.late, x.err = work(tasks[i], limit, until)
			if x.err == nil {
				x.err = tasks[i].Tick(now)
			}
		})
		x.late = x.late || tasks[i].Spent() || tasks[i].Pending()
		if s.bisection.limit > 0 {
			limit -= x.n
		}
		return x.err == nil
	})
	s.memory.spent = int(left - s.memory.left.Load())
	return turns
}

// pairWait returns how long the removal of a row from a group waits for a matching addition. In a
// transaction, the next record or the commit marker of the producer always arrives, but another
// open transaction can delay it.
func (s *session) pairWait() time.Duration {
	if s.txn == nil {
		return 200 * time.Millisecond
	}
	return transactionTimeout(s.a.cfg.CommitEvery)
}

// work makes a task process up to limit queued records. It stops when the next commit is due,
// because the coordinator aborts a transaction that takes too long.
func work(t *engine.Task, limit int, until time.Time) (n int, late bool, err error) {
	for step, began := 1, time.Now(); n < limit; {
		most := min(step, limit-n)
		did, err := t.Work(most)
		n += did
		if err != nil || did < most {
			return n, false, err
		}
		now := time.Now()
		if !now.Before(until) {
			return n, true, nil
		}
		if now.Sub(began) < time.Millisecond {
			step *= 2
		} else {
			step = max(1, step/2)
		}
		began = now
	}
	return n, false, nil
}

// pollLimit returns the maximum number of records for the next poll. It returns 1 while records are
// still queued.
func (s *session) pollLimit() int {
	if s.late {
		return 1
	}
	return pollLenMax
}

// reached records the end offsets of the inputs, from which the lag is computed.
func (s *session) reached(fetches kgo.Fetches) {
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if t := s.a.tasks[s.a.taskOf(f.Topic, f.Partition)]; t != nil {
			t.ends[f.Topic] = max(t.ends[f.Topic], f.LastStableOffset)
		}
	})
}

func (s *session) dirty() int {
	n := s.merger.bytes + int(s.cl.BufferedProduceBytes()) + s.results.headerBytes() + s.changes.headerBytes()
	for _, t := range s.running() {
		n += t.Dirty()
	}
	return n
}
