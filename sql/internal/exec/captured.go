package exec

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/internal/protocol/capture"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// The scan of a captured table reads change events, as package capture specifies them. lastRecords always follows it,
// because a key has other bytes after each change of its schema. See docs/adr/0145-captured-tables.md.

// partialTruncate is a truncate that only one of several partitions has received.
type partialTruncate struct {
	source   *catalog.Source
	position catalog.EventPosition
}

func (partialTruncate) Error() string {
	return "the table was truncated, but the connector has written that event to only one of the partitions"
}

// sharedTruncate is a truncate with capture.Truncate.Shared.
type sharedTruncate struct{ source *catalog.Source }

func (sharedTruncate) Error() string {
	return "a table was truncated, but the topic may also have the rows of other tables"
}

// eventScan is the state of a captured table's scan in one task.
type eventScan struct {
	deletionWatch
	r           *reader
	fields      fieldWatches
	keyFormat   *int64                // of the previous key, or less than 1
	truncatedMs *int64                // when the task last applied a truncate, or -1
	position    catalog.EventPosition // of the previous event
}

func isCaptured(n plan.Node) bool {
	scan, ok := n.(*plan.Scan)
	return ok && scan.Source.Value.Envelope
}

func (b *builder) capturedScan(n *plan.Scan) flow {
	r, s := b.sharedReader(n), n.Source
	return start(b, b.topic(n), func(task streams.Task, next func(record)) func(streams.Item[[]byte, []byte]) {
		e := &eventScan{
			deletionWatch: b.newDeletionWatch(s, task), r: r, fields: b.watchFields(r, task),
			keyFormat: task.Number(b.numberName("keys", s)), truncatedMs: task.Number(b.numberName("truncated", s)),
		}
		e.hasEarlierKeys = e.otherPartitionHasEarlierKeys
		task.WatchGaps(s.Topic, e.check)
		var origin streams.Origin // see scan
		return func(it streams.Item[[]byte, []byte]) {
			origin = task.Origin()
			rec, applies := e.read(&origin, it.Time)
			origin = streams.Origin{}
			task.Observe(rec.time)
			b.event = e.position
			switch {
			case !applies:
				task.Drop()
			case rec.nokey && b.q.Scattered:
				b.holder.truncate(task.Origin().Partition)
			default:
				next(rec)
			}
		}
	})
}

// read decodes the current record, and reports whether it changes the table. A change without a key is a truncate.
func (e *eventScan) read(o *streams.Origin, time int64) (_ record, applies bool) {
	ignored := record{row: e.r.row, time: time, null: true, nokey: true}
	e.position[0] = o.Time // a tombstone keeps the rest from the previous event, which it follows
	if o.Time < e.source.IgnoreUntil[0] {
		return e.retimed(ignored), false
	}
	first := *e.startedMs < 0
	e.start()
	truncate, found := truncateOf(e.task, o)
	if !found {
		e.noteKeyFormat(o)
		e.check()
	}
	_, afterGap := e.task.Gap()
	if (first || afterGap) && len(e.fields) > 0 {
		e.fields[0].checkUnseen(e.topicReader, e.source) // only the values of events have a watch
	}
	if found {
		return e.truncated(ignored, e.appliesTruncate(truncate))
	}
	if slices.ContainsFunc(o.Headers, func(h streams.Header) bool { return h.Key == capture.SupersededHeader }) {
		return e.retimed(ignored), false
	}
	e.fields.check(e.task, o, e.source)
	err := e.r.read(o, time)
	if err != nil {
		e.task.Fail("decode", recordError(err))
	}
	rec, event := e.r.last, e.r.value.(*format.EventDecoder).Event
	if o.Value != nil {
		copy(e.position[1:], event.Order[:])
	}
	switch {
	case e.source.IgnoreUntil.Covers(e.position):
		return e.retimed(ignored), false
	case event.Truncate && e.state().Partitions > 1:
		e.task.Fail("decode", stopError{partialTruncate{e.source, e.position}})
	case event.Truncate:
		return e.truncated(ignored, true)
	case rec.nokey:
		e.task.Fail("decode", errNoKey)
	}
	return e.retimed(rec), true
}

func (e *eventScan) retimed(rec record) record {
	if e.r.timeAt < 0 || (rec.nokey && e.r.timeAt < e.r.n.KeyLen) {
		return rec
	}
	e.b.applyTime(e.r, e.task, &rec)
	return rec
}

// appliesTruncate reports whether a truncate deletes the rows of its partition.
func (e *eventScan) appliesTruncate(t capture.Truncate) bool {
	choice := e.b.q.Altered(e.source).SharedTruncates
	if t.Shared && choice != catalog.ApplyShared && choice != catalog.IgnoreShared {
		e.task.Fail("decode", stopError{sharedTruncate{e.source}})
	}
	return !t.Shared || choice == catalog.ApplyShared
}

// truncated returns the result of read for a truncate. The partition then starts again without rows.
func (e *eventScan) truncated(rec record, applies bool) (record, bool) {
	if applies {
		*e.startedMs, *e.truncatedMs, *e.keyFormat = e.task.Wall(), e.task.Wall(), 0
	}
	return e.retimed(rec), applies
}

func (e *eventScan) noteKeyFormat(o *streams.Origin) {
	progress := capture.Progress{StartedMs: *e.startedMs}
	keyFormat := int64(EventKeyFormat(o.Key))
	if keyFormat > 0 && *e.keyFormat > 0 && keyFormat != *e.keyFormat {
		progress.KeysChanged()
	}
	*e.startedMs, *e.keyFormat = progress.StartedMs, cmp.Or(keyFormat, *e.keyFormat)
}

// EventKeyFormat returns the capture.KeyFormat of a change event's key.
func EventKeyFormat(key []byte) uint32 { return capture.KeyFormat(key, len(key) > 0 && key[0] == 0) }

// otherPartitionHasEarlierKeys reports whether the table still has a row whose key has another format than the keys
// after the current gap. The tombstone of that row can have been in this partition.
func (e *eventScan) otherPartitionHasEarlierKeys() bool {
	if *e.truncatedMs >= 0 || e.state().Partitions == 1 {
		return false
	}
	events := e.events()
	later := cmp.Or(EventKeyFormat(e.task.Origin().Key), events.NewestKey)
	return events.OldestKey != 0 && events.OldestKey != later && events.OldestMs > e.source.IgnoreUntil[0]
}

// withTruncates turns each truncate of a captured table into the deletions of the rows that its partition has. Each
// deletion has the position of the row's own last event, so it does not affect a later event in another partition.
func (b *builder) withTruncates(f flow, n *plan.Repartition) flow {
	store, codec := streams.RawStore{Name: n.Name + "-keys"}, b.arena.keyCodec(n.Prefix())
	return f.then(func(task streams.Task, next func(record)) func(record) {
		live, deleted := task.Open(store), make(row.Row, len(n.Columns))
		sweep := task.NewSweep(store, func(key, position []byte, ms int64) {
			copy(deleted, codec.mustDecode(key))
			for i := range b.event {
				b.event[i] = int64(binary.BigEndian.Uint64(position[8*i:]))
			}
			next(record{row: deleted, time: ms, null: true})
		})
		var key, position []byte
		return func(r record) {
			if r.nokey {
				sweep(r.time)
				return
			}
			key = codec.append(key[:0], r.row)
			if r.null {
				live.Delete(key)
			} else {
				position = appendPosition(position[:0], b.event[:])
				live.Put(key, position)
			}
			next(r)
		}
	}, store)
}

func appendPosition(dst []byte, numbers []int64) []byte {
	for _, n := range numbers {
		dst = binary.BigEndian.AppendUint64(dst, uint64(max(n, 0)))
	}
	return dst
}

// withEvent gives an origin the position of a change event. Connectors write many events in one millisecond, so the
// record timestamp alone would not order them.
func withEvent(origin []byte, position catalog.EventPosition) []byte {
	binary.BigEndian.PutUint64(origin, uint64(max(position[0], 0)))
	return appendPosition(origin, position[1:])
}

// truncate deletes the results whose last record is in a partition.
func (h *holder) truncate(partition int32) {
	for _, result := range h.results { //det:ok entries are independent
		if int32(binary.BigEndian.Uint32(result.origin[timestampEnd:])) == partition {
			h.bytes -= len(result.sort) + len(result.row)
			result.sort, result.row = nil, nil
		}
	}
}
