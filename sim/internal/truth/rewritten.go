package truth

import (
	"hash/crc32"
	"sort"

	"github.com/moldau/moldau/sim/internal/records"
)

// This file checks what the cleaner must preserve when it rewrites a batch.

// format holds the header fields that a batch keeps for as long as it has records.
type format struct {
	codec                              records.Codec
	appendTime, transactional, control bool
	producer                           int64
	baseSequence                       int32
}

func formatOf(h *records.Batch) format {
	return format{h.Codec, h.AppendTime(), h.Transactional, h.Control, h.ProducerID, h.BaseSequence}
}

// digest returns a hash of a record's timestamp, key, value and headers. It distinguishes null from empty.
func digest(r *records.Record) uint32 {
	sum := uint32(r.TimestampMs)
	add := func(field []byte) {
		if sum *= 31; field != nil {
			sum = crc32.Update(sum+1, crc32.IEEETable, field)
		}
	}
	add(r.Key)
	add(r.Value)
	for _, h := range r.Headers {
		add([]byte(h.Key))
		add(h.Value)
	}
	return sum
}

// checkRewritten compares the decoded batch h with the batch b that its leader appended.
func (r *replica) checkRewritten(b *batch, h *records.Batch) {
	p, got := r.p, formatOf(h)
	if p.opaque || h.Empty() && h.ProducerID < 0 { // such a batch only fills a range of offsets
		return
	}
	p.ledger.checks["rewritten"]++
	if h.Empty() {
		got.codec = b.format.codec
	}
	if got != b.format || h.Control && !h.Empty() && (h.Commits() != (b.marker == committed) || h.MaxTimestamp() != b.timestamp) {
		p.violation("rewritten-batch", "n%d has changed the marker or the format of offset %d, from %+v to %+v", r.Node, h.BaseOffset, b.format, got)
	}
	if h.Empty() && h.MaxTimestamp() < 0 && b.timestamp >= 0 {
		p.violation("rewritten-batch", "n%d has removed the timestamp of offset %d, by which its producer expires", r.Node, h.BaseOffset)
	}
	for i := 0; i < len(h.Records) && !h.Control; i++ {
		offset := h.BaseOffset + int64(h.Records[i].Delta)
		k := sort.Search(len(b.records), func(k int) bool { return b.records[k].offset >= offset })
		if k == len(b.records) || b.records[k].offset != offset || b.records[k].digest != digest(&h.Records[i]) {
			p.violation("rewritten-batch", "n%d has changed the record at offset %d", r.Node, offset)
		}
	}
}
