package batch

// Validation limits.
const (
	// recordErrorsMax is the maximum number of record errors reported for one batch.
	recordErrorsMax = 100
)

// Policy holds a topic's requirements for produced batches.
type Policy struct {
	// ProduceVersion is the version of the Produce request. zstd requires version 7.
	ProduceVersion int16
	// MaxMessageBytes is max.message.bytes. It limits the whole batch as stored, including after
	// recompression.
	MaxMessageBytes int
	// MaxSegmentBytes is segment.bytes. A larger batch would fit in no segment. 0 means no limit.
	MaxSegmentBytes int
	// MaxRecordBytes is max.decompressed.message.bytes, the maximum size of a record in a
	// compressed batch. If it is 0, only Limits.MaxDecompressed applies.
	MaxRecordBytes int
	// Compacted reports that cleanup.policy includes compact, so every record needs a key.
	Compacted bool
	// TimestampType is message.timestamp.type. LogAppendTime overwrites the
	// batch's timestamps with the time of the validation.
	TimestampType TimestampType
	// BeforeMaxMs and AfterMaxMs are message.timestamp.before.max.ms and
	// message.timestamp.after.max.ms. They limit how far in the past or future a record's
	// CreateTime may be.
	BeforeMaxMs, AfterMaxMs int64
	// Recompress is set if the topic's compression.type is not producer. Batches whose codec
	// differs from Target are then recompressed.
	Recompress bool
	Target     Compression
	// TrustCompressed is the opposite of moldau.compression.validate. If it is set, the records of a
	// compressed batch are read only if another rule needs them.
	TrustCompressed bool
	// Inspector, if not nil, receives the decompressed records of a valid batch. They are valid only during
	// the call. It overrides TrustCompressed.
	Inspector interface{ Inspect(h Header, body []byte) }
}

// Info describes a batch after Validate has checked and modified it.
type Info struct {
	// Header is the header of the batch to append, which is Rewritten if that is set.
	Header Header
	// Rewritten is the re-encoded batch in newly allocated memory. The caller owns it and appends
	// it instead of the input. If it is nil, the caller appends the validated bytes.
	Rewritten []byte
	// MaxTimestampDelta is the offset delta of the first record with the batch's maximum timestamp.
	// It is 0 for LogAppendTime, and for a trusted batch.
	MaxTimestampDelta int32
	// BodySize is the size of the decompressed records in bytes. It is 0 for a trusted batch.
	BodySize int
}
