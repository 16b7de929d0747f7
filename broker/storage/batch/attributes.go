package batch

// Attributes are the flags of a batch.
type Attributes int16

const (
	attrCodecMask     Attributes = 0x07
	attrLogAppendTime Attributes = 0x08
	attrTransactional Attributes = 0x10
	attrControl       Attributes = 0x20
	attrDeleteHorizon Attributes = 0x40
	attrKnown         Attributes = 0x7f
)

// Codec returns the compression codec, which may be unknown (see Codec.Valid).
func (a Attributes) Codec() Codec { return Codec(a & attrCodecMask) }

// TimestampType returns the timestamp type of the records.
func (a Attributes) TimestampType() TimestampType {
	if a&attrLogAppendTime != 0 {
		return LogAppendTime
	}
	return CreateTime
}

func (a Attributes) withTimestampType(t TimestampType) Attributes {
	if t == LogAppendTime {
		return a | attrLogAppendTime
	}
	return a &^ attrLogAppendTime
}

// TimestampType is message.timestamp.type.
type TimestampType int8

const (
	// CreateTime means that each record carries the timestamp that its producer set.
	CreateTime TimestampType = iota
	// LogAppendTime means that all records have the batch's maximum timestamp, which the leader
	// sets when it appends the batch.
	LogAppendTime
)

// String returns the name that message.timestamp.type uses.
func (t TimestampType) String() string {
	if t == LogAppendTime {
		return "LogAppendTime"
	}
	return "CreateTime"
}
