package truth

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"github.com/moldau/moldau/sim/internal/records"
)

// outcome is the state of a transaction, or the kind of a marker.
type outcome uint8

const (
	undecided outcome = iota
	aborted
	committed
)

func (o outcome) String() string { return [...]string{"undecided", "abort", "commit"}[o] }

// batch is a batch as its leader appended it. It is immutable.
type batch struct {
	base, end int64 // its offsets are base to end-1
	serial    int64 // ascends with the time of the append, over all partitions
	crc       uint32
	branch    *branch
	format    format

	appendedAt int64 // see Config.Now
	bytes      int64
	sealed     bool

	producer         int64
	producerEpoch    int16
	lastSequence     int32
	timestamp        int64
	oldest           int64 // the lowest timestamp of its known records
	control          bool
	marker           outcome
	coordinatorEpoch int32

	// first is the first batch of the transaction that this batch belongs to or ends, or nil. open
	// holds the first batches of the transactions that are open after this batch.
	first *batch
	open  []*batch

	// records is set for compacted topics. It has values only for the topics of coordinators.
	records []record
}

// record is a record of a compacted topic.
type record struct {
	offset    int64
	key       string
	keyless   bool
	tombstone bool
	digest    uint32
	value     []byte
}

// branch is a sequence of batches that one leader appended in one epoch.
type branch struct {
	epoch   int32
	parent  *batch // the batch before the first, or nil
	whole   bool   // the path starts at offset 0
	batches []*batch
}

// at returns the batch that contains an offset on the path to b, or nil. b may be nil.
func (b *batch) at(offset int64) *batch {
	for b != nil && offset < b.branch.batches[0].base {
		b = b.branch.parent
	}
	if b == nil || offset >= b.end {
		return nil
	}
	list := b.branch.batches
	return list[sort.Search(len(list), func(i int) bool { return list[i].end > offset })]
}

// holds is like has for a tip that may be nil.
func (b *batch) holds(other *batch) bool { return b != nil && b.has(other) }

// whole reports whether the path to b is known from offset 0 on. b may be nil.
func (b *batch) whole() bool { return b != nil && b.branch.whole }

// resets reports whether b is the marker after which a mirror's log has no producers.
func (b *batch) resets() bool { return b.control && b.producer == math.MaxInt64 }

// previous returns the batch before b, or nil.
func (b *batch) previous() *batch { return b.at(b.base - 1) }

// has reports whether other is on the path to b.
func (b *batch) has(other *batch) bool { return b.at(other.base) == other }

// since returns the batches on the path to b that end above an offset, in order. b may be nil.
func (b *batch) since(offset int64) (path []*batch) {
	for ; b != nil && b.end > offset; b = b.previous() {
		path = append(path, b)
	}
	slices.Reverse(path)
	return path
}

// openOf returns the first batch of the producer's transaction that is open after b, or nil.
func (b *batch) openOf(producer int64) *batch {
	if b == nil {
		return nil
	}
	if i := slices.IndexFunc(b.open, func(f *batch) bool { return f.producer == producer }); i >= 0 {
		return b.open[i]
	}
	return nil
}

// link makes b the successor of parent, which is nil if the earlier batches are unknown.
func (b *batch) link(parent *batch, epoch int32, transactional bool) {
	if parent != nil && parent.branch.epoch == epoch && parent.branch.batches[len(parent.branch.batches)-1] == parent {
		b.branch = parent.branch
	} else {
		b.branch = &branch{epoch: epoch, parent: parent, whole: b.base == 0 || parent != nil && parent.branch.whole}
	}
	b.branch.batches = append(b.branch.batches, b)
	if parent != nil {
		b.open = parent.open
	}
	switch first := parent.openOf(b.producer); {
	case b.resets():
		b.open = nil
	case b.marker != undecided && first != nil:
		b.first, b.open = first, slices.DeleteFunc(slices.Clone(b.open), func(f *batch) bool { return f == first })
	case b.control || !transactional:
	case first != nil:
		b.first = first
	default:
		b.first, b.open = b, append(slices.Clip(b.open), b)
	}
}

// maxTimestampAt is the position of the largest timestamp in a batch's header.
const maxTimestampAt = 35

// newBatch describes the batch raw, whose header is h.
func newBatch(h *records.Batch, raw []byte) *batch {
	return &batch{
		base: h.BaseOffset, end: h.LastOffset() + 1, crc: h.CRC, control: h.Control, timestamp: int64(binary.BigEndian.Uint64(raw[maxTimestampAt:])),
		producer: h.ProducerID, producerEpoch: h.ProducerEpoch, lastSequence: lastSequence(h), bytes: int64(len(raw)), sealed: h.Codec == sealedCodec,
	}
}

func lastSequence(h *records.Batch) int32 {
	if h.BaseSequence < 0 {
		return -1
	}
	return records.Sequence(h.BaseSequence, int32(h.LastOffset()-h.BaseOffset))
}

// take copies the marker or the keys from a decoded batch, and optionally the values.
func (b *batch) take(h *records.Batch, values bool) {
	b.oldest = b.timestamp
	for _, r := range h.Records {
		if !h.Control {
			b.oldest = min(b.oldest, r.TimestampMs)
			one := record{offset: b.base + int64(r.Delta), key: string(r.Key), keyless: r.Key == nil, tombstone: r.Value == nil, digest: digest(&r)}
			if values {
				one.value = bytes.Clone(r.Value)
			}
			b.records = append(b.records, one)
		} else if len(r.Key) >= 4 && len(r.Value) >= 6 && binary.BigEndian.Uint16(r.Key[2:]) <= 1 {
			b.marker, b.coordinatorEpoch = aborted+outcome(binary.BigEndian.Uint16(r.Key[2:])), int32(binary.BigEndian.Uint32(r.Value[2:]))
		}
	}
}

// prefix is the part of a path below an offset. tip is nil if the batches are unknown.
type prefix struct {
	tip *batch
	end int64
}

// last returns the batch that contains the prefix's last offset, or nil.
func (p prefix) last() *batch { return p.tip.at(p.end - 1) }

// covers reports whether p contains other, as far as their batches are known.
func (p prefix) covers(other prefix) bool {
	if other.end > p.end {
		return false
	}
	mine, theirs := p.tip.at(other.end-1), other.last()
	return mine == theirs || mine == nil || theirs == nil
}
