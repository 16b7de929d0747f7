// Package batch implements version 2 of the Kafka record batch format: the header, records,
// compression, checksum and control records, and the validation of produced batches. It performs no
// I/O.
//
//	0        8      12      16    17   21    23     27        35       43     51     53     57     61
//	┌────────┬──────┬───────┬─────┬────┬─────┬──────┬─────────┬────────┬──────┬──────┬──────┬──────┬─────────
//	│ base   │length│leader │magic│crc │attri│last  │ base    │ max    │prod. │prod. │base  │count │ records
//	│ offset │      │epoch  │ (2) │    │butes│delta │timestamp│timest. │id    │epoch │seq.  │      │ …
//	└────────┴──────┴───────┴─────┴────┴─────┴──────┴─────────┴────────┴──────┴──────┴──────┴──────┴─────────
//	                                   └───────────────── covered by the crc (Castagnoli) ─────────────────
//
// The length field counts the bytes that follow it. The checksum does not cover the base offset and
// the leader epoch, so a leader can set them without touching the rest.
//
// The attribute bits are: 0-2 codec, 3 timestamp type (0 CreateTime, 1 LogAppendTime), 4
// transactional, 5 control, 6 delete horizon (stored in the base timestamp).
//
// A record is a length followed by its fields, encoded with zigzag varints:
//
//	length · attributes(1 byte) · timestampDelta · offsetDelta ·
//	keyLength(-1: null) key · valueLength(-1: null) value ·
//	headerCount { keyLength key · valueLength(-1: null) value }
//
// If the codec is not none, all records of a batch are compressed together.
//
// This package has no notion of files, partitions or producer state, such as the next expected
// sequence number. It does not read message formats older than magic 2.
//
// Unless documented otherwise, functions do not retain their byte arguments, and their results
// alias those arguments. A Codecs must be used by one goroutine at a time.
//
// Every length and count in the input is checked against the remaining bytes before it is used.
// Decompression memory grows only with the bytes that the input can hold, up to the configured limit.
package batch
