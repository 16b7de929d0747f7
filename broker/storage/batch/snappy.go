package batch

import (
	"bytes"
	"encoding/binary"

	"github.com/klauspost/compress/s2"

	"github.com/moldau/moldau/broker/storage/batch/internal/unpack"
)

// The snappy-java (xerial) framing, which Kafka's Java clients write:
//
//	82 'SNAPPY' 00 · version int32 · oldest compatible version int32 ·
//	{ length int32 · raw snappy block }
//
// Other clients write one raw block.

const (
	xerialHeaderLen  = 16
	xerialVersion    = 1
	xerialBlockBytes = 32 << 10 // uncompressed bytes in one block
	// snappyRatioMax is the maximum compression ratio. The best element expands 3 bytes to 64.
	snappyRatioMax = 22
)

var xerialMagic = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

func (c *Codecs) decompressSnappy(src []byte) error {
	c.buf = c.buf[:0]
	if !bytes.HasPrefix(src, xerialMagic) {
		return c.snappyBlock(src)
	}
	if len(src) < xerialHeaderLen {
		return corrupt("xerial header of %d bytes", len(src))
	}
	// Kafka ignores both versions. Some encoders write them in little-endian order.
	for src = src[xerialHeaderLen:]; len(src) > 0; {
		if len(src) < 4 {
			return corrupt("xerial block length of %d bytes", len(src))
		}
		n := binary.BigEndian.Uint32(src)
		if uint64(n) > uint64(len(src)-4) {
			return corrupt("xerial block of %d bytes with only %d remaining", n, len(src)-4)
		}
		if err := c.snappyBlock(src[4 : 4+n]); err != nil {
			return err
		}
		src = src[4+n:]
	}
	return nil
}

// snappyBlock decompresses a raw block and appends it to c.buf.
func (c *Codecs) snappyBlock(src []byte) error {
	n, err := s2.DecodedLen(src)
	if err != nil {
		return corrupt("%v", err)
	}
	if n > snappyRatioMax*len(src) {
		return corrupt("snappy block of %d bytes claims to hold %d", len(src), n)
	}
	if err := c.grow(n); err != nil {
		return err
	}
	at := len(c.buf)
	dst := c.buf[at : at+n : at+n]
	_, width := binary.Uvarint(src)
	ok := unpack.Snappy(dst, src[width:])
	if !ok && !c.strict {
		_, err = s2.Decode(dst, src)
		ok = err == nil
	}
	if !ok {
		return corrupt("invalid snappy block of %d bytes", len(src))
	}
	c.buf = c.buf[:at+n]
	return nil
}

// appendXerial appends src in the framing that every client reads.
func appendXerial(dst, src []byte) []byte {
	dst = append(dst, xerialMagic...)
	dst = binary.BigEndian.AppendUint32(dst, xerialVersion)
	dst = binary.BigEndian.AppendUint32(dst, xerialVersion)
	for len(src) > 0 {
		block := src[:min(len(src), xerialBlockBytes)]
		src = src[len(block):]
		at := len(dst)
		dst = append(dst, make([]byte, 4+s2.MaxEncodedLen(len(block)))...)
		n := len(s2.EncodeSnappy(dst[at+4:], block))
		binary.BigEndian.PutUint32(dst[at:], uint32(n))
		dst = dst[:at+4+n]
	}
	return dst
}
