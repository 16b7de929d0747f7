package batch

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
)

const zstdProduceVersionMin = 7

// Validate checks raw, the records of one partition in a Produce request, as a Kafka leader does
// before appending them. raw must be exactly one complete client batch with a valid checksum. Each
// record must be readable and have the key and timestamp that the topic requires. The checks run in
// Kafka's order, so a batch with several faults gets the same error as in Kafka.
//
// Validate corrects a wrong maximum timestamp, and sets the timestamps of LogAppendTime topics, in
// place. It recompresses a batch whose codec differs from the topic's (Info.Rewritten). It modifies
// raw only if it returns a nil error.
//
// Validate is stricter than Kafka 4.4 for input that no client sends. It rejects bytes after the
// batch, offset deltas other than 0, 1, 2 …, a record that is longer than its stream, a delete
// horizon, a negative producer epoch, and a transactional batch without a producer. In two cases
// Kafka returns UNKNOWN_SERVER_ERROR and Validate is more specific: INVALID_RECORD for a stream
// that cannot be decompressed, and UNSUPPORTED_COMPRESSION_TYPE for an unknown codec.
//
// Errors are always of type *Error. For a valid batch that needs no rewrite, Validate allocates
// nothing except to grow the buffer in codecs. codecs may be nil if p.Decompresses returns false.
func Validate(codecs *Codecs, raw []byte, p Policy, nowMs int64) (Info, error) {
	v := validation{codecs: codecs, policy: p, now: nowMs}
	var err *Error
	if v.raw, v.header, err = singleBatch(raw, p.ProduceVersion); err != nil {
		return Info{}, err
	}
	if err = v.checkHeader(); err != nil {
		return Info{}, err
	}
	if codecs != nil {
		defer codecs.Trim()
	}
	if v.trusts() {
		err = v.acceptHeader()
	} else if v.body, err = v.decompress(); err == nil {
		err = v.scan()
	}
	if err != nil {
		return Info{}, err
	}
	info, err := v.finish()
	if err != nil {
		return Info{}, err
	}
	if p.Inspector != nil {
		p.Inspector.Inspect(v.header, v.body)
	}
	return info, nil
}

// validation is the state of one call.
type validation struct {
	codecs *Codecs
	policy Policy
	now    int64
	raw    []byte
	header Header
	body   []byte

	maxTimestamp      int64
	maxTimestampDelta int32
	errors            []RecordError
	code              kafka.ErrorCode // INVALID_TIMESTAMP if any of errors is a timestamp error
}

// singleBatch checks that raw is exactly one batch and returns it.
func singleBatch(raw []byte, produceVersion int16) ([]byte, Header, *Error) {
	const legacyOverhead = 14
	if len(raw) <= magicAt {
		return nil, Header{}, reject(kafka.ErrInvalidRecord, "%d bytes are too few for a record batch", len(raw))
	}
	length := int32(binary.BigEndian.Uint32(raw[lengthAt:]))
	magic := int8(raw[magicAt])
	switch {
	case length < legacyOverhead || magic < 0 || magic > magicV2:
		return nil, Header{}, reject(kafka.ErrCorruptMessage, "record batch of length %d and magic %d", length, magic)
	case int(length) > len(raw)-LogOverhead:
		return nil, Header{}, reject(kafka.ErrInvalidRecord, "record batch of %d bytes, but only %d were received", int64(length)+LogOverhead, len(raw))
	case magic != magicV2:
		return nil, Header{}, reject(kafka.ErrInvalidRecord, "record batch has magic %d: only magic 2 is supported", magic)
	case length < lengthMin:
		return nil, Header{}, reject(kafka.ErrCorruptMessage, "record batch of length %d is smaller than its header", length)
	}
	h := readHeader(raw)
	switch {
	case h.Codec() == CodecZstd && produceVersion < zstdProduceVersionMin:
		return nil, h, reject(kafka.ErrUnsupportedCompressionType, "zstd requires Produce version %d, but the request has version %d", zstdProduceVersionMin, produceVersion)
	case h.Size() < len(raw):
		return nil, h, reject(kafka.ErrInvalidRecord, "%d bytes follow the record batch: exactly one is allowed", len(raw)-h.Size())
	case !h.Codec().Valid():
		return nil, h, reject(kafka.ErrUnsupportedCompressionType, "unknown compression codec %d", int8(h.Codec()))
	}
	return raw, h, nil
}

// checkHeader checks the header fields and the checksum.
func (v *validation) checkHeader() *Error {
	h, p := &v.header, &v.policy
	switch {
	case h.BaseOffset != 0:
		return reject(kafka.ErrInvalidRecord, "base offset of the record batch is %d, must be 0", h.BaseOffset)
	case len(v.raw) > p.MaxMessageBytes:
		return tooLarge(len(v.raw), p.MaxMessageBytes)
	}
	if err := CheckCRC(v.raw); err != nil {
		return rejectCause(kafka.ErrCorruptMessage, err)
	}
	switch {
	case h.LastOffsetDelta < 0:
		return reject(kafka.ErrInvalidRecord, "last offset delta of the record batch is %d", h.LastOffsetDelta)
	case h.Count <= 0:
		return reject(kafka.ErrInvalidRecord, "record batch with %d records", h.Count)
	case h.Count-1 != h.LastOffsetDelta:
		return reject(kafka.ErrInvalidRecord, "record batch with %d records and last offset delta %d", h.Count, h.LastOffsetDelta)
	case h.IsControl():
		return reject(kafka.ErrInvalidRecord, "clients are not allowed to write control records")
	case h.HasProducer() && h.BaseSequence < 0:
		return reject(kafka.ErrInvalidRecord, "invalid sequence number %d for producer %d", h.BaseSequence, h.ProducerID)
	case h.HasProducer() && h.ProducerEpoch < 0:
		return reject(kafka.ErrInvalidRecord, "invalid epoch %d for producer %d", h.ProducerEpoch, h.ProducerID)
	case h.IsTransactional() && !h.HasProducer():
		return reject(kafka.ErrInvalidRecord, "transactional record batch without a producer id")
	case h.Attributes&attrDeleteHorizon != 0:
		return reject(kafka.ErrInvalidRecord, "clients are not allowed to set a delete horizon")
	}
	return nil
}

func tooLarge(size, limit int) *Error {
	return reject(kafka.ErrMessageTooLarge, "record batch of %d bytes exceeds max.message.bytes of %d", size, limit)
}

func (v *validation) decompress() ([]byte, *Error) {
	if v.header.Codec() == CodecNone {
		return v.raw[HeaderSize:], nil
	}
	v.codecs.strict = true
	body, err := v.codecs.Body(v.header, v.raw)
	v.codecs.strict = false
	switch {
	case err == nil:
		return body, nil
	case errors.Is(err, ErrTooLarge):
		return nil, rejectCause(kafka.ErrMessageTooLarge, err)
	}
	return nil, rejectCause(kafka.ErrInvalidRecord, err)
}

// scan checks every record.
func (v *validation) scan() *Error {
	v.maxTimestamp = NoTimestamp
	appendTime := v.header.TimestampType() == LogAppendTime
	at := 0
	var f frame
	for i := range v.header.Count {
		if err := f.read(v.body, at); err != nil {
			return rejectCause(kafka.ErrInvalidRecord, err)
		}
		if v.policy.MaxRecordBytes > 0 && f.end-f.start > v.policy.MaxRecordBytes && v.header.Codec() != CodecNone {
			return reject(kafka.ErrInvalidRecord, "record %d of %d bytes exceeds max.decompressed.message.bytes of %d", i, f.end-f.start, v.policy.MaxRecordBytes)
		}
		at = f.end
		timestamp := v.header.BaseTimestamp + f.timestampDelta
		if appendTime {
			timestamp = v.header.MaxTimestamp
		}
		if f.offsetDelta != i {
			return reject(kafka.ErrInvalidRecord, "record %d has offset delta %d", i, f.offsetDelta)
		}
		if timestamp > v.maxTimestamp {
			v.maxTimestamp, v.maxTimestampDelta = timestamp, i
		}
		if f.keyNull && v.policy.Compacted {
			v.addRecordError(i, kafka.ErrInvalidRecord, "a compacted topic cannot accept a record without a key")
		} else if !v.timely(timestamp, appendTime) {
			v.addTimestampError(i, timestamp)
		}
	}
	if at != len(v.body) {
		return reject(kafka.ErrInvalidRecord, "%d bytes follow the last of %d records", len(v.body)-at, v.header.Count)
	}
	return v.recordsError()
}

// timely reports whether a record's timestamp is within the topic's limits. The differences
// overflow as they do in Kafka.
func (v *validation) timely(timestamp int64, appendTime bool) bool {
	if v.policy.TimestampType == CreateTime && timestamp != NoTimestamp {
		age := v.now - timestamp
		return age <= v.policy.BeforeMaxMs && -age <= v.policy.AfterMaxMs
	}
	return !appendTime
}

func (v *validation) addTimestampError(i int32, timestamp int64) {
	message := "producers may not set the timestamp type to LogAppendTime"
	if v.policy.TimestampType == CreateTime && timestamp != NoTimestamp {
		message = fmt.Sprintf("timestamp %d is out of range: it should be within [%d, %d]",
			timestamp, v.now-v.policy.BeforeMaxMs, v.now+v.policy.AfterMaxMs)
	}
	v.addRecordError(i, kafka.ErrInvalidTimestamp, message)
}

func (v *validation) addRecordError(i int32, code kafka.ErrorCode, message string) {
	if v.errors == nil || code == kafka.ErrInvalidTimestamp {
		v.code = code
	}
	if len(v.errors) < recordErrorsMax {
		v.errors = append(v.errors, RecordError{Index: i, Message: message})
	}
}

func (v *validation) recordsError() *Error {
	if v.errors == nil {
		return nil
	}
	message := "one or more records have been rejected"
	if v.code == kafka.ErrInvalidTimestamp {
		message = "one or more records have been rejected due to invalid timestamp"
	}
	first := v.errors[0]
	return &Error{Code: v.code, Records: v.errors, Message: fmt.Sprintf("%s: record %d: %s", message, first.Index, first.Message)}
}
