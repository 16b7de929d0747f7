package streams

import (
	"encoding/binary"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Sort holds records back for grace, and gives them on in the order of their times.
// Behind it, all that depends on order (Reduce, ToTable, Process, a join with a table
// that has history) has the same result for any order of arrival. Records that come
// later than grace are counted and dropped.
func (s Stream[K, V]) Sort(name string, grace time.Duration) Stream[K, V] {
	s = s.placed("Sort", name, false)
	n := s.b.node("Sort", name, s.p.n)
	if grace < 0 {
		s.b.fail(n, "its grace is negative, so every record would be late")
	}
	s.b.store(n, name, engine.Window, 0)
	key, value := need(s.b, n, "keys", s.key), need(s.b, n, "values", s.value)
	s.b.holds(name, formats(key, value))
	from := s.p
	s.p = &port[K, V]{n: n}
	then(from, s.p, func(task *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		store, clock, sequence, wait := task.Store(name), task.Clock(name), task.Clock(name+"-sequence"), grace.Milliseconds()
		var swept sweep
		closed := task.Clock(name + "/closed") // earlier times were passed on, maybe under a shorter grace
		return func(r rec[K, V]) {
			if r.nokey {
				task.Stats.Dropped++
				return
			}
			before := *closed
			*clock = max(*clock, r.time)
			if *closed = max(before, *clock-wait); r.time < *closed {
				task.Stats.Late++
			} else {
				*sequence++
				full := binary.BigEndian.AppendUint64(append([]byte(nil), encode(task, key, r.key)...), uint64(r.time))
				m := engine.Message{Time: r.time, Headers: task.Now.Headers}
				if !r.null {
					m.Value = encode(task, value, r.value)
				}
				store.Put(binary.BigEndian.AppendUint32(full, uint32(*sequence)), pack(m))
			}
			if *closed > before && swept.first(before, *closed) {
				for full := range store.Until(0, before) { // passed on before a crash, and not deleted any more
					store.Expire(full)
				}
			}
			now := task.Now
			for full := range store.Until(before, *closed) {
				held := unpack(store.Get(full))
				held.Key = full[:len(full)-12]
				store.Expire(full)
				task.Now.Headers = held.Headers
				task.Release(held, func() {
					next := rec[K, V]{key: decode(task, key, held.Key), time: held.Time, null: held.Value == nil}
					if !next.null {
						next.value = decode(task, value, held.Value)
					}
					out(next)
				})
			}
			task.Now = now
		}
	})
	return s
}

// Flags of a record that Sort holds back.
const (
	hasValue   = 1
	hasHeaders = 2
)

// pack makes the value under which Sort keeps a record:
//
//	time, 8 bytes | flags, 1 byte | if hasHeaders: length, 4 bytes, and the headers | value
//
// Each header is its key and its value, each behind a length of 4 bytes; the value begins with
// hasValue, or is empty.
func pack(m engine.Message) []byte {
	b := stamped(m.Time, []byte{0})
	if len(m.Headers) > 0 {
		var headers []byte
		for _, h := range m.Headers {
			var value []byte
			if h.Value != nil {
				value = append([]byte{hasValue}, h.Value...)
			}
			headers = append(headers, frame([]byte(h.Key), frame(value, nil))...)
		}
		b[8] |= hasHeaders
		b = append(b, frame(headers, nil)...)
	}
	if m.Value != nil {
		b[8] |= hasValue
	}
	return append(b, m.Value...)
}

// unpack reads what pack wrote. Where a length is wrong, the rest is empty.
func unpack(b []byte) engine.Message {
	m, rest := engine.Message{Time: timeAt(b)}, b[9:]
	var headers, key, value []byte
	if b[8]&hasHeaders != 0 {
		headers, rest, _ = unframe(rest)
	}
	for len(headers) > 0 {
		key, headers, _ = unframe(headers)
		value, headers, _ = unframe(headers)
		h := Header{Key: string(key)}
		if len(value) > 0 {
			h.Value = value[1:]
		}
		m.Headers = append(m.Headers, h)
	}
	if b[8]&hasValue != 0 {
		m.Value = rest
	}
	return m
}
