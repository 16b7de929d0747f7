package compact

import (
	"math"

	"github.com/moldau/moldau/broker/storage/batch"
)

// output buffers the batches of a cleaned segment. It holds back the last batch, which may have to
// be extended over the offsets of dropped batches that follow.
type output struct {
	buf   []byte
	at    int   // start of the last batch in buf
	first int64 // offsets of the last batch
	last  int64
	ends  int64 // its last offset when it was written
	epoch int32
	fixed bool // it cannot be extended
	taken int  // bytes of buf that take has returned
}

func (o *output) begin(base int64) {
	*o = output{buf: o.buf[:0], first: base, last: base - 1, ends: base - 1, fixed: true}
}

// open starts the batch h. The caller appends its bytes.
func (o *output) open(h *batch.Header, fixed bool) {
	o.close()
	o.at, o.first, o.last, o.ends, o.epoch, o.fixed = len(o.buf), h.BaseOffset, h.LastOffset(), h.LastOffset(), h.LeaderEpoch, fixed
}

// close extends the last batch over the offsets that it has absorbed.
func (o *output) close() {
	if o.last > o.ends {
		batch.Extend(o.buf[o.at:], o.last)
		o.ends = o.last
	}
}

// skip assigns the offsets of a dropped batch to the previous batch if possible, and otherwise to a
// new empty batch.
func (o *output) skip(h *batch.Header) (joined bool) {
	if !o.fixed && o.epoch == h.LeaderEpoch && h.LastOffset()-o.first <= math.MaxInt32 {
		o.last = h.LastOffset()
		return true
	}
	o.open(h, false)
	o.buf = append(o.buf, make([]byte, batch.HeaderSize)...)
	batch.PutEmpty(o.buf[o.at:], h.BaseOffset, h.LastOffset(), h.LeaderEpoch)
	return false
}

// complete returns the number of bytes that take would return.
func (o *output) complete() int { return o.at - o.taken }

// take returns the buffered batches. It includes the last batch only if all is set.
func (o *output) take(all bool) []byte {
	if o.taken > 0 { // the caller is finished with these bytes
		o.buf = o.buf[:copy(o.buf, o.buf[o.taken:])]
		o.at -= o.taken
	}
	o.taken = o.at
	if all {
		o.close()
		o.taken = len(o.buf)
		o.at = o.taken
	}
	return o.buf[:o.taken]
}
