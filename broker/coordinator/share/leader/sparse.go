package leader

import (
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file removes the records that a member has not acquired from its response. The resulting batches
// look like those of a compacted topic, which every client can read.

// acquiredIn returns the parts of the acquired ranges that lie within a batch.
func acquiredIn(list []window.Acquired, b window.Range) (parts []window.Range, offsets int64) {
	for _, a := range list {
		if a.First > b.Last {
			break
		}
		if part := (window.Range{First: max(a.First, b.First), Last: min(a.Last, b.Last)}); part.First <= part.Last {
			parts = append(parts, part)
			offsets += part.Last - part.First + 1
		}
	}
	return parts, offsets
}

// bytesOf returns the encoded records within a range.
func (d *decoded) bytesOf(r window.Range) (encoded []byte, records int) {
	rest := d.From(r.First)
	records = len(rest) - len(d.From(r.Last+1))
	if records == 0 {
		return nil, 0
	}
	last := &rest[records-1]
	return d.body[rest[0].Position : last.Position+last.Size], records
}

// sparseSize returns the number of bytes that appendSparse appends.
func (d *decoded) sparseSize(parts []window.Range) int {
	if d.Malformed {
		return len(d.body)
	}
	size := batch.HeaderSize
	for _, part := range parts {
		encoded, _ := d.bytesOf(part)
		size += len(encoded)
	}
	return size
}

// appendSparse appends the batch with only the records in parts, and without compression.
func (d *decoded) appendSparse(dst []byte, parts []window.Range) []byte {
	if d.Malformed {
		return append(dst, d.body...)
	}
	h := d.header
	h.Attributes &^= batch.Attributes(h.Codec())
	h.Count = 0
	var body []byte
	for _, part := range parts {
		encoded, records := d.bytesOf(part)
		body = append(body, encoded...)
		h.Count += int32(records)
	}
	var all batch.Selection
	err := all.Choose(h, body, func(*batch.Record) bool { return true })
	if err == nil {
		dst, err = batch.NewCodecs(batch.Limits{}).AppendSelected(dst, h, body, &all, -1)
	}
	invariant.Check(err == nil, "share fetch: the records of a decoded batch are invalid: %v", err)
	return dst
}

// respond returns the batches with the acquired records.
func (f *fetch) respond(pt *part, batches []*decoded) *logdir.Extent {
	parts, size := make([][]window.Range, len(batches)), 0
	for i, d := range batches {
		if parts[i], _ = acquiredIn(pt.Acquired, d.Range); parts[i] != nil {
			size += d.sparseSize(parts[i])
		}
	}
	pool := &f.s.unsent
	out := pool.Borrow(size)
	for i, d := range batches {
		if parts[i] != nil {
			out = d.appendSparse(out, parts[i])
		}
	}
	f.held += cap(out)
	ext := logdir.MemoryExtent(nil, -1, nil, func() {})
	ext.Replace(out, pool.Return)
	return ext
}

// trim rewrites the verified and decrypted batches of an unordered group in place. It removes the batches
// without an acquired offset. A batch stays as it is stored if most of it is acquired, or if that is shorter.
func (f *fetch) trim(pt *part, batches []byte) (kept []byte) {
	kept = batches[:0]
	for rest := batches; len(rest) > 0; {
		h, raw, next, err := batch.Next(rest)
		if err != nil {
			return append(kept, rest...)
		}
		parts, offsets := acquiredIn(pt.Acquired, window.Range{First: h.BaseOffset, Last: h.LastOffset()})
		switch d := f.worthTrimming(pt, h, raw, parts, offsets); {
		case offsets == 0:
		case d != nil:
			kept = d.appendSparse(kept, parts)
		case len(kept)+len(rest) == len(batches): // nothing has been removed yet
			kept = kept[:len(kept)+len(raw)]
		default:
			kept = append(kept, raw...)
		}
		rest = next
	}
	return kept
}

// worthTrimming returns the decoded batch if its sparse form should be sent, and otherwise nil.
func (f *fetch) worthTrimming(pt *part, h batch.Header, raw []byte, parts []window.Range, offsets int64) *decoded {
	if offsets == 0 || 2*offsets > int64(h.LastOffsetDelta)+1 || h.IsControl() {
		return nil
	}
	d := f.cached(pt.p, h)
	if d == nil {
		var err error
		if d, err = f.decode(pt.p, h, raw, f.reserve); err != nil {
			return nil
		}
	}
	// Some clients cannot read a batch without records.
	if size := d.sparseSize(parts); size == batch.HeaderSize || size >= len(raw) {
		return nil
	}
	return d
}
