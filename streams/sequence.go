package streams

import (
	"encoding/binary"

	"github.com/moldau/moldau/streams/internal/engine"
)

// tieWaitShare is the part of Watermarks.Idle for which Sequence waits for further records at the
// watermark itself.
const tieWaitShare = 4

// Sequence forwards the records of each task in the order of their positions, whatever their order of
// arrival. It needs watermarks. Like Transform, it is meant for programs that generate
// topologies, and never causes a repartition topic.
//
// A position is a time in milliseconds, and bytes that order the records with the same time. Records
// with equal positions keep their order. A record waits until the watermark has passed its position. If
// the watermark stays at that time, it waits until the task has received nothing for a quarter of
// Watermarks.Idle. A record behind the watermark counts as late, and is forwarded immediately. So is a
// record without a value, which is never late.
func (s Stream[K, V]) Sequence(name string, position func(V) (ms int64, tie []byte)) Stream[K, V] {
	b, from := s.b, s.p
	n := b.node("Sequence", name, from.n)
	b.checkFunc(n, position == nil)
	if b.idleMs == 0 {
		b.fail(n, "it needs watermarks: remove WithoutWatermarks")
	}
	b.store(n, name, engine.Window, 0)
	key, value := requireCodec(b, n, "keys", s.key), requireCodec(b, n, "values", s.value)
	addFormats(b, name, key, value)
	b.useTime(n, 0, 0)
	n.sequences = true
	detachKey, detachValue := detach(key), detach(value)
	s.p = &port[K, V]{n: n}
	then(from, s.p, func(task *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		x := newSequencer(task, n, 0)
		x.forward = func(held engine.Message) {
			r := rec[K, V]{value: decode(task, value, detachValue(held.Value)), time: held.Time, nokey: held.Key == nil}
			if !r.nokey {
				r.key = decode(task, key, detachKey(held.Key))
			}
			out(r)
		}
		now := b.clock(task, n, name, x.advanced).now
		x.now = now
		task.AtEnd(n.id, func() { x.release(*now, latest) })
		quiet := task.Clock(name + "/quiet")
		active := task.WhenIdle(name+"/quiet", max(1, b.idleMs/tieWaitShare), func(int64) { x.job.Start(*now, *now+1) })
		return func(r rec[K, V]) {
			if r.null {
				out(r)
				return
			}
			at, tie := position(r.value)
			if at < *now {
				task.Late()
				out(r)
				return
			}
			*quiet = 0 // WhenIdle ignores a clock that is not set
			active()
			m := engine.Message{Value: encode(task, value, r.value), Time: r.time, Headers: b.heldHeaders(task)}
			if !r.nokey {
				m.Key = encode(task, key, r.key)
			}
			x.hold(at, tie, m)
		}
	})
	return s
}

// sequencer is the state of Sequence in a task.
//
//	key:   tie | time of the position | sequence number
//	value: see pack; its value is withoutKey and the value, or withKey, the framed key and the value
type sequencer struct {
	task       *engine.Task
	store      *engine.Store
	now, count *int64
	lead       int64 // 1 if it also forwards the records at the watermark itself
	swept      sweep
	job        *engine.Job // runs release
	forward    func(held engine.Message)
}

func newSequencer(task *engine.Task, n *node, lead int64) *sequencer {
	x := &sequencer{task: task, store: task.Store(n.name), count: task.Clock(n.name + "-sequence"), lead: lead}
	x.job = task.NewJob(n.id, n.name, x.release)
	return x
}

func (x *sequencer) hold(at int64, tie []byte, m engine.Message) {
	if m.Key == nil {
		m.Value = append([]byte{withoutKey}, m.Value...)
	} else {
		m.Value = append([]byte{withKey}, frame(m.Key, m.Value)...)
	}
	*x.count++
	full := binary.BigEndian.AppendUint64(append(make([]byte, 0, len(tie)+12), tie...), uint64(at))
	x.store.Insert(binary.BigEndian.AppendUint32(full, uint32(*x.count)), pack(m))
}

func (x *sequencer) advanced(before int64) {
	if x.swept.first(before, *x.now) {
		for full := range x.store.Until(0, before+x.lead) { // forwarded before a crash, but not deleted
			x.store.Expire(full)
		}
	}
	x.job.Start(before+x.lead, *x.now+x.lead)
}

// release forwards the records whose positions have from <= time < to.
func (x *sequencer) release(from, to int64) {
	for full := range x.job.Consume(0, x.store, from, to) {
		held := unpack(x.store.Get(full))
		x.store.Expire(full)
		kind := held.Value[0]
		held.Value = held.Value[1:]
		if kind == withKey {
			held.Key, held.Value, _ = unframe(held.Value) // hold wrote the frame
		}
		x.task.Release(held, func() { x.forward(held) })
	}
}
