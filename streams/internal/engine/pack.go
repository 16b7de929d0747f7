package engine

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// Each record of a Packed source is a pack: it holds several rows, each with its own key, value, time and
// headers. A task packs its output when the caller takes it, so nothing waits for a pack to fill.
//
//	key:   the key of the first row, which therefore selects the partition of all rows
//	time:  the largest time of a row
//	value: for each row: time minus that of the previous row | key, except in the first row | value | headers
//	field: its length plus 1, or 0 for null | its bytes
//
// The reader processes each row like a record. It can commit within a pack: the offset is then that of the
// pack, and its metadata has the number of processed rows.

// packBytesMax is the size at which a pack is full. A larger row has its own pack.
const packBytesMax = 64 << 10

// packNote names the number of processed rows in the metadata of an offset.
const packNote = "pack:rows"

var errPack = errors.New("the record is not a pack of rows")

// packer builds the packs for one topic.
type packer struct {
	topic  string
	signed bool
	open   []openPack // by partition; the last one is for rows without a key
	room   int        // see Task.Room
}

type openPack struct {
	position int // in the output, from 1
	time     int64
	removal  bool // the last row may be the first of a pair
}

// newPackers returns a packer for each Packed topic that a sub-topology writes.
func newPackers(plan *Plan, writer *Sub) (packers []packer) {
	for _, sub := range plan.Subs {
		for _, s := range sub.Sources {
			if s.Packed && slices.Contains(writer.Sinks, s.Topic) {
				packers = append(packers, packer{s.Topic, s.Signed, make([]openPack, plan.Counts[s.Topic]+1), 0})
			}
		}
	}
	return packers
}

// Separate reports whether the results of different records must stay in separate messages, because a
// rejection must be attributed to one record.
func (t *Task) Separate() bool { return t.Traced || t.Closed != nil }

// Room returns the size of key and value up to which a record for a topic may combine rows. A rejection would
// repeat the work since the last commit, which duplicates results without transactions.
func (t *Task) Room(topic string) int {
	if t.RecordBytes == nil {
		return math.MaxInt
	}
	return t.RecordBytes(topic)
}

// pack replaces the rows for Packed topics by packs. It keeps the order within each partition.
func (t *Task) pack(out []Message) []Message {
	if len(t.packers) == 0 || len(out) == 0 {
		return out
	}
	for i := range t.packers {
		t.packers[i].room = t.Room(t.packers[i].topic)
	}
	packed := out[:0]
	for i := range out {
		m := &out[i]
		if at := slices.IndexFunc(t.packers, func(p packer) bool { return p.topic == m.Topic }); at >= 0 {
			packed = t.packers[at].add(packed, m, t.Separate())
		} else {
			packed = append(packed, *m)
		}
	}
	clear(out[len(packed):])
	for _, p := range t.packers {
		clear(p.open)
	}
	return packed
}

// add appends a row to a pack in out, or to a new pack. m may be the element after the end of out.
func (p *packer) add(out []Message, m *Message, alone bool) []Message {
	slot := int32(len(p.open) - 1)
	if m.Key != nil {
		slot = PartitionOf(m.Key, slot)
	}
	open, headers := &p.open[slot], EncodeHeaders(m.Headers)
	size := 4*binary.MaxVarintLen64 + len(m.Key) + len(m.Value) + len(headers)
	paired := open.removal && hasSign(m, Addition) // the reader finds a pair only within a pack
	open.removal = p.signed && hasSign(m, Removal)
	limit := min(packBytesMax, p.room)
	switch {
	case paired:
		limit = p.room
	case open.removal:
		limit -= size // leaves room for an addition of the same size
	}
	if open.position == 0 || alone || len(out[open.position-1].Key)+len(out[open.position-1].Value)+size > limit {
		if open.position != 0 && !alone { // after a full pack, this one will probably fill too
			size = max(size, min(packBytesMax, p.room))
		}
		value := binary.AppendVarint(make([]byte, 0, size), m.Time)
		value = appendField(appendField(value, m.Value), headers)
		open.position, open.time = len(out)+1, m.Time
		return append(out, Message{Topic: m.Topic, Partition: -1, Key: m.Key, Value: value, Time: m.Time, cause: m.cause})
	}
	pack := &out[open.position-1]
	value := pack.Value
	if len(value)+size > cap(value) { // append would grow it in smaller steps
		value = slices.Grow(value, len(value)+size)
	}
	value = binary.AppendVarint(value, m.Time-open.time)
	pack.Value = appendField(appendField(appendField(value, m.Key), m.Value), headers)
	pack.Time, open.time = max(pack.Time, m.Time), m.Time
	return out
}

func appendField(dst, field []byte) []byte {
	if field == nil {
		return append(dst, 0)
	}
	return append(binary.AppendUvarint(dst, uint64(len(field))+1), field...)
}

// unpacker reads the first record in the queue of a Packed source.
type unpacker struct {
	open bool
	row  Message // the current row
	rest []byte  // the rows after it
	err  error   // the current row is invalid, and is the last one
}

// start reads the first row of a pack that follows the given number of rows.
func (u *unpacker) start(pack *Message, skip int32) {
	*u = unpacker{open: true, row: *pack, rest: pack.Value}
	u.row.Time, u.row.row = 0, -1
	for u.next(); u.row.row < skip && u.more(); {
		u.next()
	}
}

func (u *unpacker) more() bool { return len(u.rest) > 0 }

func (u *unpacker) next() {
	u.row.row++
	delta, n := binary.Varint(u.rest)
	if n <= 0 {
		u.rest, u.err = nil, errPack
		return
	}
	u.rest, u.row.Time = u.rest[n:], u.row.Time+delta
	if u.row.row > 0 {
		u.row.Key = u.field()
	}
	u.row.Value = u.field()
	u.row.Headers = DecodeHeaders(u.field())
}

func (u *unpacker) field() (field []byte) {
	size, n := binary.Uvarint(u.rest)
	if n <= 0 || size > uint64(len(u.rest)-n)+1 {
		u.rest, u.err = nil, errPack
		return nil
	}
	u.rest = u.rest[n:]
	if size > 0 {
		field, u.rest = u.rest[:size-1:size-1], u.rest[size-1:]
	}
	return field
}

// RowOf returns the position of an input message in its pack, or 0.
func RowOf(m *Message) int32 { return m.row }
