package streams

import (
	"encoding/binary"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Sort buffers records for the grace period and forwards them in timestamp order. Downstream
// operators that depend on order (Reduce, ToTable, Process, a join with a versioned table) then
// produce the same result for any arrival order. Records that arrive after the grace period are
// dropped and counted as late.
func (s Stream[K, V]) Sort(name string, grace time.Duration) Stream[K, V] {
	s = s.partitioned("Sort", name, false)
	n := s.b.node("Sort", name, s.p.n)
	if grace < 0 {
		s.b.fail(n, "its grace period is negative, so every record would be late")
	}
	s.b.store(n, name, engine.Window, 0)
	key, value := requireCodec(s.b, n, "keys", s.key), requireCodec(s.b, n, "values", s.value)
	addFormats(s.b, name, key, value)
	s.b.useTime(n, grace.Milliseconds(), 0)
	from := s.p
	s.p = &port[K, V]{n: n}
	then(from, s.p, func(task *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		store, now, sequence, wait := task.Store(name), task.Clock(name), task.Clock(name+"-sequence"), grace.Milliseconds()
		var swept sweep
		closed := task.Clock(name + "/closed") // earlier timestamps were forwarded, possibly under a shorter grace period
		var job *engine.Job
		release := func(int64) {
			if before := *closed; *now-wait > before {
				*closed = *now - wait
				job.Start(before, *closed)
			}
		}
		job = task.NewJob(n.id, name, func(before, until int64) {
			if swept.first(before, until) {
				for full := range job.Consume(0, store, 0, before) { // forwarded before a crash, but not deleted
					store.Expire(full)
				}
			}
			for full := range job.Consume(1, store, before, until) {
				held := unpack(store.Get(full))
				held.Key = full[:len(full)-12]
				store.Expire(full)
				task.Release(held, func() {
					next := rec[K, V]{key: decode(task, key, held.Key), time: held.Time, null: held.Value == nil}
					if !next.null {
						next.value = decode(task, value, held.Value)
					}
					out(next)
				})
			}
		})
		clock := s.b.clock(task, n, name, release)
		return func(r rec[K, V]) {
			if r.nokey {
				task.Stats.Dropped++
				return
			}
			before := clock.see(r.time)
			if r.time < max(*closed, *now-wait) {
				task.Late()
			} else {
				*sequence++
				full := binary.BigEndian.AppendUint64(append([]byte(nil), encode(task, key, r.key)...), uint64(r.time))
				m := engine.Message{Time: r.time, Headers: s.b.heldHeaders(task)}
				if !r.null {
					m.Value = encode(task, value, r.value)
				}
				store.Put(binary.BigEndian.AppendUint32(full, uint32(*sequence)), pack(m))
			}
			release(before)
		}
	})
	return s
}

// Flags of a record that Sort buffers.
const (
	hasValue   = 1
	hasHeaders = 2
)

// pack returns the store value for a record that Sort buffers:
//
//	time, 8 bytes | flags, 1 byte | if hasHeaders: length, 4 bytes, and the headers | value
func pack(m engine.Message) []byte {
	b := stamped(m.Time, []byte{0})
	if len(m.Headers) > 0 {
		b[8] |= hasHeaders
		b = append(b, frame(engine.EncodeHeaders(m.Headers), nil)...)
	}
	if m.Value != nil {
		b[8] |= hasValue
	}
	return append(b, m.Value...)
}

// unpack decodes the result of pack. If a length is invalid, the remaining fields are empty.
func unpack(b []byte) engine.Message {
	m, rest := engine.Message{Time: timeAt(b)}, b[9:]
	if b[8]&hasHeaders != 0 {
		var headers []byte
		headers, rest, _ = unframe(rest)
		m.Headers = engine.DecodeHeaders(headers)
	}
	if b[8]&hasValue != 0 {
		m.Value = rest
	}
	return m
}
