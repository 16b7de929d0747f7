package seal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/moldau/moldau/broker/kafka"
)

// A blob is sealed metadata. It uses the keys of the metadata topic, and has this format:
//
//	magic 8 "MOLDSEAL" | key id u32 | nonce 24 | ciphertext | tag 16 | crc32c u32 of the bytes before
const (
	blobMagic = "MOLDSEAL"
	// BlobMagicSize is the number of bytes that IsBlob needs.
	BlobMagicSize = len(blobMagic)
	// BlobOverhead is the number of bytes by which a blob exceeds its plaintext.
	BlobOverhead = BlobMagicSize + keyIDSize + NonceSize + tagSize + crc32.Size
)

// ErrCorrupt means that a blob is truncated or does not match its checksum.
var ErrCorrupt = errors.New("encrypted data is corrupt")

func blobChecksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// IsBlob reports whether b starts like a result of SealBlob.
func IsBlob(b []byte) bool { return bytes.HasPrefix(b, []byte(blobMagic)) }

// SealBlob returns the sealed form of metadata. It returns plain unless k is Active.
func (k *Keys) SealBlob(plain []byte) ([]byte, error) {
	if !k.Active() {
		return plain, nil
	}
	b, err := k.seal(append(make([]byte, 0, len(plain)+BlobOverhead), blobMagic...), plain, []byte(blobMagic), kafka.MetadataTopicUUID)
	if err != nil {
		return nil, err
	}
	return binary.BigEndian.AppendUint32(b, blobChecksum(b)), nil
}

// OpenBlob is the inverse of SealBlob. The error wraps ErrKey or is ErrCorrupt.
func (k *Keys) OpenBlob(b []byte) ([]byte, error) {
	if !IsBlob(b) {
		return b, nil
	}
	end := len(b) - crc32.Size
	if len(b) < BlobOverhead || blobChecksum(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return nil, ErrCorrupt
	}
	return k.open(nil, b[BlobMagicSize:end], []byte(blobMagic), kafka.MetadataTopicUUID)
}
