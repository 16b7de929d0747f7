package mirroring

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
)

// Positions in the header of a record batch.
const (
	lengthAt, epochAt, magicAt, crcAt, attributesAt, deltaAt = 8, 12, 16, 17, 21, 23
	timestampsAt, maxTimestampAt, producerAt, countAt        = 27, 35, 43, 57
	headerSize                                               = 61
)

// deleteHorizonFlag is a bit of a batch's attributes.
const deleteHorizonFlag = 1 << 6

// Batch describes a record batch.
type Batch struct {
	Base, Last   int64 // offsets
	Size         int
	Epoch        int32
	CRC          uint32
	Count        int32
	MaxTimestamp int64
	// Producer holds the producer ID, the producer epoch and the base sequence.
	Producer [countAt - producerAt]byte
	// DeleteHorizon is set if a cleaner has stored the time after which it removes the tombstones or the marker.
	DeleteHorizon bool
}

// Thinned reports whether some offsets of the batch have no record.
func (b Batch) Thinned() bool { return int64(b.Count) <= b.Last-b.Base }

// ErrPartial reports that the data ends before its first batch does.
var ErrPartial = errors.New("incomplete batch")

// ParseBatch describes the batch at the start of data.
func ParseBatch(data []byte) (b Batch, err error) {
	be := binary.BigEndian
	if len(data) > magicAt && data[magicAt] != 2 {
		return b, fmt.Errorf("the records at offset %d have the message format v%d, which is not supported", int64(be.Uint64(data)), data[magicAt])
	}
	if len(data) < headerSize {
		return b, ErrPartial
	}
	b = Batch{
		Base: int64(be.Uint64(data)), Size: int(int32(be.Uint32(data[lengthAt:]))) + epochAt, Epoch: int32(be.Uint32(data[epochAt:])), CRC: be.Uint32(data[crcAt:]),
		Count: int32(be.Uint32(data[countAt:])), MaxTimestamp: int64(be.Uint64(data[maxTimestampAt:])), Producer: [countAt - producerAt]byte(data[producerAt:]),
		DeleteHorizon: be.Uint16(data[attributesAt:])&deleteHorizonFlag != 0,
	}
	switch b.Last = b.Base + int64(int32(be.Uint32(data[deltaAt:]))); {
	case b.Size < headerSize || b.Last < b.Base || b.Base < 0:
		return b, fmt.Errorf("the batch at offset %d is corrupt", b.Base)
	case b.Size > len(data):
		return b, ErrPartial
	}
	return b, nil
}

// AppendEmpty appends a batch without records that covers the offsets first to last (ADR 0030).
func AppendEmpty(dst []byte, first, last int64) []byte {
	var b [headerSize]byte
	be := binary.BigEndian
	be.PutUint64(b[:], uint64(first))
	be.PutUint32(b[lengthAt:], headerSize-epochAt)
	b[magicAt] = 2
	be.PutUint32(b[deltaAt:], uint32(last-first))
	for i := timestampsAt; i < countAt; i++ {
		b[i] = 0xff // no timestamps and no producer
	}
	be.PutUint32(b[crcAt:], crc32.Checksum(b[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	return append(dst, b[:]...)
}

// Decode returns the records from an offset on, and the offset after the last parsed batch. It omits
// transaction markers, and with committed also aborted records.
func Decode(fetched *kmsg.FetchResponseTopicPartition, topic string, from int64, committed bool) ([]*kgo.Record, int64, error) {
	opts := kgo.ProcessFetchPartitionOpts{Offset: from, Topic: topic, Partition: fetched.Partition}
	if committed {
		opts.IsolationLevel = kgo.ReadCommitted()
	}
	got := fetchlimit.Parse(opts, fetched)
	return got.Records, got.Next, got.Err
}

// Match is the result of a comparison of a mirror topic's batch with its source's.
type Match int

const (
	// Consistent means that the batches are equal, or that compaction explains their differences.
	Consistent Match = iota
	// Different means that the logs have different histories.
	Different
	// OnlyInTarget and OnlyInSource mean that the other log has no records to compare, although nothing
	// shows that compaction has removed them. An accepted loss, an earlier cleanup policy or an expired
	// tombstone can cause that.
	OnlyInTarget
	OnlyInSource
)

// Doubt describes OnlyInTarget and OnlyInSource for a user. It returns "" for the other results.
func (m Match) Doubt(partition Ref, offset int64) string {
	const format = "only %s has the record at offset %d of partition %s: " +
		"unless compaction has removed it, %s has lost records; run moldau mirror verify"
	switch m {
	case OnlyInTarget:
		return fmt.Sprintf(format, "the mirror topic", offset, partition, "the source")
	case OnlyInSource:
		return fmt.Sprintf(format, "the source", offset, partition, "the mirror topic")
	}
	return ""
}

// Compare compares the last batch b of a mirror topic with the source's batch at the same offset. If the
// topic is compacted, either cleaner may have removed records or whole batches. So may the cleaners of an
// earlier cleanup policy, which a partly removed batch or a delete horizon proves.
func (b Batch) Compare(source Batch, compacted bool) Match {
	compacted = compacted || b.DeleteHorizon || source.DeleteHorizon || (b.Count > 0 && b.Thinned())
	sourceIsWhole := !source.Thinned() && source.Base <= b.Last
	switch {
	case b.Count == 0 && sourceIsWhole && !compacted:
		return OnlyInSource
	case b.Count == 0:
		return Consistent
	case sourceIsWhole && !compacted:
		return consistentIf(b.Base == source.Base && b.CRC == source.CRC)
	case source.Count > 0 && b.Base == source.Base:
		return consistentIf(b.Producer == source.Producer && (b.Count != source.Count || b.MaxTimestamp == source.MaxTimestamp))
	case b.intrudes(source) || source.intrudes(b):
		return Different
	case !compacted:
		return OnlyInTarget
	}
	return Consistent
}

// CompareEnds is like Compare for a source that has no later batch. No later record can have replaced the
// records of these batches, so a cleaner can only have removed tombstones, markers and aborted records.
// Compaction therefore does not excuse a batch that only one log has.
func (b Batch) CompareEnds(source Batch, compacted bool) Match {
	match := b.Compare(source, compacted)
	switch {
	case match == Different:
		return Different
	case source.misses(b):
		return OnlyInTarget
	case b.misses(source):
		return OnlyInSource
	}
	return match
}

// misses reports whether b covers the offsets of another log's batch without having any of its records. A
// cleaner leaves an empty batch or extends an earlier one (ADR 0030).
func (b Batch) misses(other Batch) bool {
	return other.Count > 0 && (b.Base < other.Base || (b.Base == other.Base && b.Count == 0))
}

// intrudes reports whether b has records among the offsets of a later batch with records. Cleaners keep
// base offsets, so they cannot cause that.
func (b Batch) intrudes(later Batch) bool {
	return later.Count > 0 && b.Base < later.Base && b.Base+int64(b.Count) > later.Base
}

func consistentIf(equal bool) Match {
	if equal {
		return Consistent
	}
	return Different
}
