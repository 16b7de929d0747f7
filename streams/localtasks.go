package streams

import (
	"cmp"
	"context"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// localStepLen is how many records a task processes before the task with the lowest stream time
// runs. Small steps keep the records of a repartitioning close to timestamp order.
const localStepLen = 16

// localTasks runs all tasks of a topology in memory. It passes the records of internal topics
// directly to the tasks that read them.
type localTasks struct {
	all     []*engine.Task
	readers map[string][]*engine.Task // by topic and partition
	ends    map[string][]int64        // end offsets of the internal topics
	stores  []*engine.Memory
	emit    func(Message) error
	turn    int32 // chooses the partition of a record without a key
	ordered bool  // a task combines an internal topic with another source
}

func openLocalTasks(plan *engine.Plan, given map[string]int32, offsets []engine.Offset, emit func(Message) error) (*localTasks, error) {
	counts, err := plan.Partitions(given)
	if err != nil {
		return nil, err
	}
	plan.Counts = counts
	l := &localTasks{readers: map[string][]*engine.Task{}, ends: map[string][]int64{}, emit: emit}
	for _, sub := range plan.Subs {
		for p := range sub.Count(counts) {
			stores := map[string]engine.KV{}
			for _, spec := range sub.Stores {
				kv := engine.NewMemory()
				stores[spec.Name], l.stores = kv, append(l.stores, kv)
			}
			own := slices.DeleteFunc(slices.Clone(offsets), func(o engine.Offset) bool { return o.Partition != p })
			t, err := engine.Open(plan, sub, p, own, stores, nil)
			if err != nil {
				return nil, err
			}
			l.all = append(l.all, t)
			for _, s := range sub.Sources {
				l.readers[s.Topic] = append(l.readers[s.Topic], t)
				if s.Internal {
					l.ends[s.Topic] = make([]int64, counts[s.Topic])
					l.ordered = l.ordered || len(sub.Sources) > 1
				}
			}
		}
	}
	return l, nil
}

// work fires the timers that are due, and processes queued records until no task can continue.
func (l *localTasks) work(ctx context.Context, now, caughtUp int64) error {
	for _, t := range l.all {
		t.CaughtUp = max(t.CaughtUp, caughtUp)
		if err := cmp.Or(t.Tick(now), l.route(t.Output())); err != nil {
			return err
		}
	}
	waiting := map[*engine.Task]bool{}
	for ctx.Err() == nil {
		next, limit, err := l.choose(waiting)
		if err != nil {
			return err
		}
		if next == nil {
			return l.commit()
		}
		n, err := next.Work(limit)
		if err = cmp.Or(err, l.route(next.Output())); err != nil {
			return err
		}
		if n == 0 { // it waits for the backlog of an input topic
			waiting[next] = true
		}
	}
	return context.Cause(ctx)
}

// choose returns the task to run next, or nil, and the number of records that it may process.
func (l *localTasks) choose(waiting map[*engine.Task]bool) (next *engine.Task, limit int, err error) {
	if l.ordered {
		next, err = l.earliest(waiting)
		return next, 1, err
	}
	for _, t := range l.all {
		if t.Queued() > 0 && (next == nil || t.StreamTime < next.StreamTime) && !waiting[t] {
			next = t
		}
	}
	return next, localStepLen, nil
}

// earliest returns the task with the earliest record, or nil. While the backlog of an input partition
// has not arrived, it considers only the records of internal topics. A join therefore sees the records
// of its inputs in timestamp order, even if they are repartitioned.
func (l *localTasks) earliest(waiting map[*engine.Task]bool) (next *engine.Task, err error) {
	fetching := slices.ContainsFunc(l.all, func(t *engine.Task) bool {
		_, _, _, waits := t.Waits()
		return waits
	})
	var least int64
	for _, t := range l.all {
		topic, at, err := t.Next()
		if err != nil {
			return nil, err
		}
		if topic != "" && (next == nil || at < least) && !waiting[t] && (!fetching || l.ends[topic] != nil) {
			next, least = t, at
		}
	}
	return next, nil
}

// follow passes the result of a tracker to the tasks, and reports whether a watermark has risen.
func (l *localTasks) follow(progress *engine.Progress) (risen bool, err error) {
	for _, t := range l.all {
		t.Follow(progress)
		own, err := t.Advance()
		err = cmp.Or(err, l.route(t.Output()))
		if err != nil {
			return false, err
		}
		risen = risen || own
	}
	return risen, nil
}

func (l *localTasks) route(out []engine.Message) error {
	for _, m := range out {
		ends, internal := l.ends[m.Topic]
		if !internal {
			if l.emit != nil {
				if err := l.emit(m); err != nil {
					return err
				}
			}
			continue
		}
		if m.Key == nil {
			l.turn = (l.turn + 1) % int32(len(ends))
			m.Partition = l.turn
		} else {
			m.Partition = engine.PartitionOf(m.Key, int32(len(ends)))
		}
		m.Offset = ends[m.Partition]
		ends[m.Partition]++
		if err := l.readers[m.Topic][m.Partition].Add(m); err != nil {
			return err
		}
	}
	return nil
}

func (l *localTasks) commit() error {
	for _, t := range l.all {
		if err := t.Committed(nil); err != nil {
			return err
		}
	}
	return nil
}

func (l *localTasks) stateBytes() (n int) {
	for _, kv := range l.stores {
		n += kv.Bytes()
	}
	return n
}
