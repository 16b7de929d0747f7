package dump

import (
	"encoding/binary"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
)

const (
	journalVersionAt = 4
	journalBytesMax  = 1 << 30
	marksMagic       = 0x4d4f4c4d // "MOLM"
	marksHeadLen     = 4 + 2 + 2
	marksBytesMax    = 1 << 30
)

// journal dumps a block of the log directory's journal. It shows the commits that recovery would read.
// It omits leftovers of older generations, and a last commit whose write was interrupted.
func (d *file) journal() error {
	b, err := d.readAll(journalBytesMax)
	if err != nil {
		return err
	}
	if isZero(b) {
		d.out.line("entry", object{{"position", 0}, {"preallocated zero bytes", d.size}})
		return nil
	}
	block, err := journal.ReadBlock(b, 0)
	if err != nil {
		d.corrupt(0, nil, "%v", err)
		return nil
	}
	end := int64(0)
	for _, c := range block.Commits {
		h, at := c.Head, int64(c.Head.Position)
		if at != end {
			d.corrupt(end, nil, "expected a commit; %d bytes skipped", at-end)
		}
		d.out.line("commit", object{
			{"position", at}, {"version", binary.BigEndian.Uint16(b[at+journalVersionAt:])}, {"generation", h.Generation},
			{"sequence", h.Sequence}, {"partitions", h.Count}, {"bodySize", h.BodyLen},
		})
		d.commit(at, c.Ids, c.Body)
		end = at + h.Size()
	}
	if d.damage == 0 && (block.Broken || d.size%journal.PageBytes != 0) {
		d.corrupt(end, nil, "expected a commit or an unused page")
		return nil
	}
	d.out.line("end", object{{"position", end}, {"generation", block.Generation}})
	return nil
}

// commit dumps the items of one commit. body is nil if the commit is corrupt.
func (d *file) commit(at int64, list []kafka.TopicPartition, body []byte) {
	if body == nil {
		d.corrupt(at, nil, "the commit does not match its checksums")
		return
	}
	r := newReader(body)
	for r.Len() > 0 && !r.Bad() {
		d.item(&r, list)
	}
	if r.Bad() {
		d.corrupt(at, nil, "last item ends early")
	}
}

// item dumps one item: an append, a truncation, a log start offset or a synced-through mark.
func (d *file) item(r *schemaReader, list []kafka.TopicPartition) {
	names := [...]string{0: "", journal.ItemEntry: "append", journal.ItemCut: "cut", journal.ItemLogStart: "logStart", journal.ItemMark: "mark"}
	kind := int(r.uint(1))
	if kind == 0 || kind >= len(names) {
		r.Fail(kafka.ErrShort)
		return
	}
	var id kafka.TopicPartition
	if kind == int(journal.ItemMark) {
		copy(id.Topic[:], r.Take(len(id.Topic)))
		id.Partition = int32(r.uint(4))
	} else if i := r.uint(4); i < uint64(len(list)) {
		id = list[i]
	} else {
		r.Fail(kafka.ErrShort)
	}
	if r.Bad() {
		return
	}
	l := object{{"partition", id.String()}}
	if kind != int(journal.ItemEntry) {
		d.out.line(names[kind], append(l, field{"offset", int64(r.uint(8))}))
		return
	}
	segment, position, first, last := int64(r.uint(8)), int64(r.uint(8)), int64(r.uint(8)), int64(r.uint(8))
	data := r.Take(int(r.uint(4)))
	l = append(l, field{"segment", segment}, field{"position", position}, field{"firstOffset", first}, field{"lastOffset", last}, field{"size", len(data)})
	d.out.line(names[kind], l)
	for len(data) > 0 {
		h, whole, rest, err := batch.Next(data)
		if err != nil {
			return // the item shows where the bytes belong; dump the segment to see their content
		}
		d.out.line("batch", batchLine(position, &h, batch.CheckCRC(whole) == nil))
		position += int64(len(whole))
		data = rest
	}
}

// marks dumps moldau.marks, which holds each partition's synced-through mark and the position from
// which recovery must scan.
func (d *file) marks() error {
	b, err := d.readAll(marksBytesMax)
	if err != nil {
		return err
	}
	if d.schema, err = parseSchema(schemaText); err != nil {
		return err
	}
	if len(b) < marksHeadLen+4 || binary.BigEndian.Uint32(b) != marksMagic {
		d.corrupt(0, nil, "%d bytes are not a valid marks file", len(b))
		return nil
	}
	if crc := binary.BigEndian.Uint32(b[len(b)-4:]); crc != crcOf(b[:len(b)-4]) {
		d.corrupt(int64(len(b)-4), nil, "checksum %08x, computed %08x", crc, crcOf(b[:len(b)-4]))
	}
	r := newReader(b[4 : len(b)-4])
	version := r.uint(2)
	r.Take(2)
	floor, floorSequence := r.uint(8), r.uint(8)
	d.out.line("entry", object{{"version", version}, {"floor", floor}, {"floorSequence", floorSequence}})
	for n := r.uint(4); n > 0 && !r.Bad(); n-- {
		l := d.markLine(&r)
		if !r.Bad() {
			d.out.line("mark", l)
		}
	}
	if r.Bad() || r.Len() > 0 {
		d.corrupt(int64(len(b)-4-r.Len()), nil, "entries do not fill the file")
	}
	return nil
}

// markLine reads one partition's entry, including its optional resume point.
func (d *file) markLine(r *schemaReader) object {
	parts := d.schema.topics["moldau.marks"]
	l := r.fields(parts[0].value)
	if r.uint(1) == 0 {
		return l
	}
	return append(l, field{"resume", r.fields(parts[1].value)})
}
