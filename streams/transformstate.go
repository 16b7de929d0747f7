package streams

import (
	"bytes"

	"github.com/moldau/moldau/streams/internal/engine"
)

// sweepBatchLen is how many entries a sweep reads from its store at a time.
const sweepBatchLen = 256

// Number returns a number that the task commits with its offsets, and restores if a record fails. It is -1 at first.
// The name must contain a colon. Number must be called while the task is opened.
func (s Task) Number(name string) *int64 { return s.task.Clock(name) }

// Wall returns the wall-clock time in milliseconds.
func (s Task) Wall() int64 { return s.task.Wall }

// Gap is a range of offsets without committed records.
type Gap = engine.Gap

// Gap returns the gap that precedes the current record of an input topic.
func (s Task) Gap() (_ Gap, found bool) { return s.task.Gap() }

// StopAt fails the current record because of its gap, and commits that fact. See Gap.Stopped.
func (s Task) StopAt(gap Gap, err error) { s.task.StopAt(gap, err) }

// WatchGaps makes the task call atEnd for a gap at the end of an input topic, which Gap then returns. Gap.ReadMs also
// follows the wall clock for that topic. WatchGaps must be called while the task is opened.
func (s Task) WatchGaps(topic string, atEnd func()) { s.task.WatchGaps(topic, atEnd) }

// NewSweep returns a function that deletes all entries of a store, and passes each one to visit with its own argument.
// The function may return before it has finished. The task then commits, and continues before its next record.
// NewSweep must be called while the task is opened.
func (s Task) NewSweep(store RawStore, visit func(key, value []byte, ms int64)) (sweep func(ms int64)) {
	state := s.Open(store)
	var cursor []byte // only saves time, because the earlier entries are deleted
	var job *engine.Job
	job = s.task.NewJob(s.n.id, store.Name, func(ms, _ int64) {
		for batch := state.batchFrom(cursor); len(batch) > 0; batch = state.batchFrom(cursor) {
			for _, e := range batch {
				if job.StopBefore(0) {
					return
				}
				cursor = e.Key
				state.Delete(e.Key)
				visit(e.Key, e.Value, ms)
			}
		}
	})
	return func(ms int64) {
		cursor = nil
		job.Start(ms, ms)
	}
}

func (s RawState) batchFrom(first []byte) (batch []Entry) {
	for key, value := range s.From(nil, first) {
		batch = append(batch, Entry{Key: bytes.Clone(key), Value: bytes.Clone(value)})
		if len(batch) == sweepBatchLen {
			break
		}
	}
	return batch
}
