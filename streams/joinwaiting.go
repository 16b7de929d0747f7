package streams

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// waitingRecords holds the records of a stream-table join until both sides have reached their time.
type waitingRecords interface {
	// hold adds a record whose time has not been released.
	hold(m engine.Message)
	// release calls join for the records with before < time <= now, ordered by time, key and arrival.
	release(job *engine.Job, before, now int64, join func(held engine.Message))
}

// What the first byte of a stored key says about the key of the record.
const (
	withoutKey = iota
	withKey
)

func kindOfKey(key []byte) byte {
	if key == nil {
		return withoutKey
	}
	return withKey
}

// waitingEntries stores each record in its own entry.
//
//	key: withoutKey, or withKey and the key | time | sequence number
type waitingEntries struct {
	store *engine.Store
	keyOf func(prefix []byte, at int64) []byte
}

func (w *waitingEntries) hold(m engine.Message) {
	prefix := append([]byte{kindOfKey(m.Key)}, m.Key...)
	w.store.Insert(w.keyOf(prefix, m.Time), pack(m))
}

func (w *waitingEntries) release(job *engine.Job, before, now int64, join func(engine.Message)) {
	for full := range job.Consume(0, w.store, before+1, now+1) {
		held := unpack(w.store.Get(full))
		if full[0] == withKey {
			held.Key = full[1 : len(full)-12]
		}
		w.store.Expire(full)
		join(held)
	}
}

// waitingSpanMs is the length of a span in waitingSegments. A task reads a span again for each step of the
// watermark within it, and sorts the records of one step and span in memory.
const waitingSpanMs = 100

// waitingSegments stores the records of all keys in the segments of the empty key (see joinsegments.go). A release
// changes no segment: the clock of the join tells which records are still waiting. A span expires when the clock
// reaches its end.
//
//	record: length of the key plus 1, or 0 for null | length of the headers | key | headers | value
type waitingSegments struct {
	*segments
	sweep  sweep
	record []byte
	due    []dueRecord
}

func newWaitingSegments(task *engine.Task, store string) *waitingSegments {
	w := &waitingSegments{segments: newSegments(task, task.Store(store), waitingSpanMs, task.Clock(store+"-segment"))}
	task.AddCache(w)
	return w
}

type dueRecord struct {
	time      int64
	key, rest []byte // rest has the headers and the value
	headers   int    // their length
}

func (w *waitingSegments) hold(m engine.Message) {
	headers, keyLen := engine.EncodeHeaders(m.Headers), 0
	if m.Key != nil {
		keyLen = len(m.Key) + 1
	}
	w.record = binary.AppendUvarint(binary.AppendUvarint(w.record[:0], uint64(keyLen)), uint64(len(headers)))
	w.record = append(append(append(w.record, m.Key...), headers...), m.Value...)
	w.add(nil, m.Time, w.record)
}

func (w *waitingSegments) release(job *engine.Job, before, now int64, join func(engine.Message)) {
	first := floor(before+1, waitingSpanMs)
	if w.sweep.first(before, now) { // a crash can leave segments that were released but not deleted
		first = 0
	}
	w.due = w.due[:0]
	span := int64(-1)
	resumed, _ := job.Pass() // the pass of a span is its start
	for full := range w.store.Until(max(first, resumed), now+1) {
		if start := timeAt(full); start != span {
			w.forward(join)
			if job.StopBefore(start) {
				return
			}
			span = start
		}
		matchSegment(engine.Entry{Key: full, Value: w.store.Get(full)}, before+1, now, w.collect)
		if now-span >= waitingSpanMs-1 {
			w.store.Expire(full)
		}
	}
	w.forward(join)
}

// collect adds a record to those that are due.
func (w *waitingSegments) collect(at int64, record []byte) bool {
	keyLen, n := binary.Uvarint(record)
	headersLen, m := binary.Uvarint(record[max(0, n):])
	if n <= 0 || m <= 0 {
		panic(Fatal(errSegment))
	}
	r, size := dueRecord{time: at, rest: record[n+m:], headers: int(headersLen)}, max(1, keyLen)-1
	if size > uint64(len(r.rest)) || headersLen > uint64(len(r.rest))-size {
		panic(Fatal(errSegment))
	}
	if keyLen > 0 {
		r.key, r.rest = r.rest[:size:size], r.rest[size:]
	}
	w.due = append(w.due, r)
	return true
}

// forward joins the records that are due.
func (w *waitingSegments) forward(join func(engine.Message)) {
	slices.SortStableFunc(w.due, func(a, b dueRecord) int {
		if a.time != b.time {
			return cmp.Compare(a.time, b.time)
		}
		return cmp.Or(cmp.Compare(kindOfKey(a.key), kindOfKey(b.key)), bytes.Compare(a.key, b.key))
	})
	for i := range w.due {
		r := &w.due[i]
		join(engine.Message{Key: r.key, Value: r.rest[r.headers:], Time: r.time, Headers: engine.DecodeHeaders(r.rest[:r.headers])})
	}
	clear(w.due)
	w.due = w.due[:0]
}

// dueBytes is the size of a dueRecord.
const dueBytes = 64

// Bytes implements engine.Cache.
func (w *waitingSegments) Bytes() int { return cap(w.due) * dueBytes }

// Drop implements engine.Cache.
func (w *waitingSegments) Drop() { w.due = nil }
