package coord

import "github.com/moldau/moldau/broker/storage/batch"

// BatchBytesMin is the batch size that is always allowed, however small max.message.bytes is. It
// ensures that the removal of a group or an offset can always be recorded.
const BatchBytesMin = 128 << 10

// RecordSize returns the encoded size of rec at the given index of an uncompressed batch.
func RecordSize(index int, rec Record) int {
	return batch.RecordSize(int32(index), batch.NewRecord{Key: rec.Key, Value: rec.Value})
}

// BatchSize returns the size of an uncompressed batch of records.
func BatchSize(records []Record) int {
	n := batch.HeaderSize
	for i := range records {
		n += RecordSize(i, records[i])
	}
	return n
}

// compressedPlainMax is the maximum uncompressed size in bytes of a compressed batch. A load holds
// the decompressed records in memory.
const compressedPlainMax = 16 << 20

// PlainBytesMax returns the maximum uncompressed size of the records that an Encoder puts into one
// batch.
func PlainBytesMax(maxMessageBytes int) int { return max(maxMessageBytes, compressedPlainMax) }

// Fits reports whether an Encoder with the given codec can encode records as one batch of at most
// maxMessageBytes. A state machine calls it before changing its state.
func Fits(records []Record, maxMessageBytes int, codec batch.Codec) bool {
	if BatchSize(records) <= maxMessageBytes {
		return true
	}
	e := Encoder{Codec: codec}
	_, err := e.Encode(Times{}, Batch{Records: records}, maxMessageBytes)
	return err == nil
}
