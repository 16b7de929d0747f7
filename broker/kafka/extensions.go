package kafka

import (
	"encoding/binary"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// Moldau's extensions to Kafka's protocol, for use between brokers.
const (
	// KeyDurableReport is the API key of DurableReport, version 0. It has no response, and does not
	// wait for earlier requests on its connection.
	KeyDurableReport int16 = extension.KeyDurableReport
	// TagDurable is a tagged field of a partition in a follower's Fetch. It holds the durable end
	// offset (int64) and the epoch of the batch below it (int32).
	TagDurable = extension.TagDurable
	// TagProducers is a tagged field of a partition in the response to a follower's Fetch. With
	// OFFSET_OUT_OF_RANGE, it holds the producer state below the leader's log start offset
	// (seglog.EncodeProducers).
	TagProducers = extension.TagProducers
	// TagRecords is a tagged field of a partition in ListOffsets with timestamp -1. The request
	// holds offsets, and the response describes the first record at or after each of them.
	TagRecords = extension.TagFirstRecords
	// TagTier is a tagged field of DescribeLogDirs. If the request has it, each replica of a tiered
	// partition has it in the response: the bytes in the object store, the log start offset, the first
	// offset on disk, the first offset that is not uploaded, and the log end offset (five int64).
	// The response itself has it if the broker has a store: 1 if the store is available, the cache
	// hits and the cache misses (three int64).
	TagTier = extension.TagTier
	// TagDurableBytes is the size of the value of TagDurable.
	TagDurableBytes = 12
)

// DurableReport reports a follower's durable end offsets to the leader between fetches (rule L4 of
// the replication contract).
type DurableReport struct {
	Broker      int32
	BrokerEpoch int64
	Positions   []ReportedPosition
}

// ReportedPosition is one partition of a DurableReport.
type ReportedPosition struct {
	ID           TopicPartition
	LeaderEpoch  int32 // the epoch in which the replica follows
	LEO          int64
	LastEpoch    int32 // epoch of its last batch, or -1 for an empty log
	Durable      int64
	DurableEpoch int32 // epoch of the batch below Durable, or -1
	LogStart     int64
}

// reportedPositionBytes is the size of a ReportedPosition on the wire.
const reportedPositionBytes = 16 + 4 + 4 + 8 + 4 + 8 + 4 + 8

// AppendTo appends the report's body to dst.
func (d *DurableReport) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(d.Broker))
	dst = binary.BigEndian.AppendUint64(dst, uint64(d.BrokerEpoch))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(d.Positions)))
	for i := range d.Positions {
		p := &d.Positions[i]
		dst = append(dst, p.ID.Topic[:]...)
		dst = binary.BigEndian.AppendUint32(dst, uint32(p.ID.Partition))
		dst = binary.BigEndian.AppendUint32(dst, uint32(p.LeaderEpoch))
		dst = binary.BigEndian.AppendUint64(dst, uint64(p.LEO))
		dst = binary.BigEndian.AppendUint32(dst, uint32(p.LastEpoch))
		dst = binary.BigEndian.AppendUint64(dst, uint64(p.Durable))
		dst = binary.BigEndian.AppendUint32(dst, uint32(p.DurableEpoch))
		dst = binary.BigEndian.AppendUint64(dst, uint64(p.LogStart))
	}
	return dst
}

// ReadFrom parses a report's body and reuses the memory of Positions. It returns ErrShort if the
// body is too short or too long.
func (d *DurableReport) ReadFrom(body []byte) error {
	r := NewReader(body)
	d.Broker, d.BrokerEpoch = r.Int32(), r.Int64()
	n := int(r.Int32())
	d.Positions = d.Positions[:0]
	if !r.Bad() && (n < 0 || n*reportedPositionBytes != r.Len()) {
		r.Fail(ErrShort)
	}
	for range n {
		if r.Bad() {
			break
		}
		d.Positions = append(d.Positions, ReportedPosition{
			ID:          TopicPartition{Topic: r.UUID(), Partition: r.Int32()},
			LeaderEpoch: r.Int32(), LEO: r.Int64(), LastEpoch: r.Int32(),
			Durable: r.Int64(), DurableEpoch: r.Int32(), LogStart: r.Int64(),
		})
	}
	return r.Err()
}

// AppendDurable appends the value of TagDurable.
func AppendDurable(dst []byte, durable int64, epoch int32) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(durable))
	return binary.BigEndian.AppendUint32(dst, uint32(epoch))
}

// ReadDurable parses the value of TagDurable. It returns -1 and -1 if the value is invalid.
func ReadDurable(value []byte) (durable int64, epoch int32) {
	if len(value) != TagDurableBytes {
		return -1, -1
	}
	return int64(binary.BigEndian.Uint64(value)), int32(binary.BigEndian.Uint32(value[8:]))
}

// RecordFrom describes the first record at or after an offset, in the response to a request with
// TagRecords.
type RecordFrom struct {
	From    int64
	Offset  int64 // the record's offset, or the high watermark if there is no such record
	Written int64 // the maximum timestamp of its batch; 0 or less if unknown
}

// recordFromBytes is the size of a RecordFrom on the wire.
const recordFromBytes = 3 * 8

// AppendOffsets appends the value of TagRecords in a request.
func AppendOffsets(dst []byte, offsets []int64) []byte {
	for _, o := range offsets {
		dst = binary.BigEndian.AppendUint64(dst, uint64(o))
	}
	return dst
}

// ReadOffsets parses up to atMost offsets from the value of TagRecords in a request.
func ReadOffsets(value []byte, atMost int) []int64 {
	out := make([]int64, 0, min(len(value)/8, atMost))
	for r := NewReader(value); r.Len() >= 8 && len(out) < atMost; {
		out = append(out, r.Int64())
	}
	return out
}

// AppendRecordFrom appends one record to the value of TagRecords in a response.
func AppendRecordFrom(dst []byte, r RecordFrom) []byte {
	return AppendOffsets(dst, []int64{r.From, r.Offset, r.Written})
}

// ReadRecordsFrom parses the value of TagRecords in a response.
func ReadRecordsFrom(value []byte) []RecordFrom {
	out := make([]RecordFrom, 0, len(value)/recordFromBytes)
	for r := NewReader(value); r.Len() >= recordFromBytes; {
		out = append(out, RecordFrom{From: r.Int64(), Offset: r.Int64(), Written: r.Int64()})
	}
	return out
}
