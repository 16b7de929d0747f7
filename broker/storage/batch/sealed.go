package batch

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// A sealed batch is a batch whose records are encrypted (ADR 0042). It exists only in logs and
// between brokers. Its header is not encrypted and has the codec CodecSealed, and its checksum
// covers the ciphertext. The header is followed by:
//
//	codec of the records u8 | records end delta u32 | key id u32 | nonce 24 | ciphertext | tag 16
//
// The records end delta is RecordsEnd minus the base offset. Followers need it, and have no keys.
const (
	// CodecSealed marks a sealed batch. It is not Valid, because clients may not use it.
	CodecSealed Codec = extension.CodecSealed
	// SealedPrefixSize is the size of the codec and the records end delta.
	SealedPrefixSize = 1 + 4
	// SealedOverhead is the number of bytes by which sealing enlarges a batch.
	SealedOverhead = SealedPrefixSize + 4 + 24 + 16
)

// ErrSealed means that the records of a batch cannot be read before the batch is decrypted.
var ErrSealed = errors.New("record batch is encrypted")

// IsSealed reports whether the records are encrypted.
func (h *Header) IsSealed() bool { return h.Codec() == CodecSealed }

// AppendSealedPrefix appends the fields that follow the header of a sealed batch. h is the header
// of the batch before sealing.
func AppendSealedPrefix(dst []byte, h Header, recordsEnd int64) []byte {
	return binary.BigEndian.AppendUint32(append(dst, byte(h.Codec())), uint32(recordsEnd-h.BaseOffset))
}

// SealedPrefix returns the codec of the records and the RecordsEnd of the sealed batch b.
func SealedPrefix(h Header, b []byte) (codec Codec, recordsEnd int64, err error) {
	if len(b) < HeaderSize+SealedOverhead {
		return 0, 0, corrupt("encrypted batch of %d bytes", len(b))
	}
	if codec = Codec(b[HeaderSize]); !codec.Valid() {
		return 0, 0, fmt.Errorf("%w: %d", ErrCodec, int8(codec))
	}
	return codec, h.BaseOffset + int64(binary.BigEndian.Uint32(b[HeaderSize+1:])), nil
}

// Reframe sets the codec of the complete batch b after its body has been replaced, and recomputes
// the length and the checksum.
func Reframe(b []byte, codec Codec) {
	h := readHeader(b)
	h.Attributes = h.Attributes&^attrCodecMask | Attributes(codec)
	h.putWhole(b)
}
