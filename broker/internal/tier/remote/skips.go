package remote

import "github.com/moldau/moldau/broker/metarecord"

// skipsMax is the maximum number of skipped ranges that a Reader remembers.
const skipsMax = 4096

// NoteSkipped records that the batches from an offset up to next have nothing for a consumer at that offset.
// Otherwise each fetch would need all of their blocks again, and a full cache may never have them at the same time.
func (r *Reader) NoteSkipped(root *metarecord.Root, offset, next int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.skips) >= skipsMax {
		clear(r.skips)
	}
	r.skips[position{idOf(root), offset}] = next
}

// Resume returns where the search for a consumer's next record continues, for a read from offset to upTo.
func (r *Reader) Resume(root *metarecord.Root, offset, upTo int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, noted := r.skips[position{idOf(root), offset}]
	if !noted || next >= min(upTo, root.End) {
		return offset
	}
	return next
}
