package records

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Codec is a compression codec, identified by its number in the batch attributes.
type Codec int8

// The codecs.
const (
	None Codec = iota
	Gzip
	Snappy
	LZ4
	Zstd

	codecs = iota
)

func (c Codec) String() string {
	if c < 0 || c >= codecs {
		return fmt.Sprintf("codec %d", int8(c))
	}
	return [codecs]string{"none", "gzip", "snappy", "lz4", "zstd"}[c]
}

// xerial starts the snappy framing that Java clients and brokers use: eight magic bytes, two
// versions, and then length-prefixed blocks.
const (
	xerial       = "\x82SNAPPY\x00"
	xerialHeader = len(xerial) + 8
)

// plainBytesMax is the maximum decompressed size of a batch.
const plainBytesMax = 16 << 20

// compressor caches encoders, which are expensive to create.
type compressor struct {
	// Framed selects the snappy framing of Java clients. Other clients write a single block.
	Framed bool

	out  bytes.Buffer
	gzip *gzip.Writer
	lz4  *lz4.Writer
	zstd *zstd.Encoder
}

func (c *compressor) compress(codec Codec, plain []byte) ([]byte, error) {
	c.out.Reset()
	switch codec {
	case None:
		return plain, nil
	case Gzip:
		if c.gzip == nil {
			c.gzip = gzip.NewWriter(nil)
		}
		c.gzip.Reset(&c.out)
		return c.through(c.gzip, plain)
	case Snappy:
		packed := snappy.Encode(nil, plain)
		if !c.Framed {
			return packed, nil
		}
		c.out.WriteString(xerial + "\x00\x00\x00\x01\x00\x00\x00\x01")
		return append(binary.BigEndian.AppendUint32(c.out.Bytes(), uint32(len(packed))), packed...), nil
	case LZ4:
		if c.lz4 == nil {
			c.lz4 = lz4.NewWriter(nil)
			if err := c.lz4.Apply(lz4.BlockSizeOption(lz4.Block64Kb)); err != nil {
				return nil, err
			}
		}
		c.lz4.Reset(&c.out)
		return c.through(c.lz4, plain)
	case Zstd:
		if c.zstd == nil {
			var err error
			if c.zstd, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(zstd.MinWindowSize<<6), zstd.WithLowerEncoderMem(true)); err != nil {
				return nil, err
			}
		}
		return c.zstd.EncodeAll(plain, nil), nil
	}
	return nil, errors.New("unknown " + codec.String())
}

func (c *compressor) through(w io.WriteCloser, plain []byte) ([]byte, error) {
	_, err := w.Write(plain)
	err = errors.Join(err, w.Close())
	return c.out.Bytes(), err
}

// decompressor caches decoders, which are expensive to create.
type decompressor struct {
	gzip *gzip.Reader
	lz4  *lz4.Reader
	zstd *zstd.Decoder
}

func (d *decompressor) decompress(codec Codec, packed []byte) ([]byte, error) {
	switch codec {
	case None:
		return packed, nil
	case Gzip:
		if d.gzip == nil {
			d.gzip = new(gzip.Reader)
		}
		if err := d.gzip.Reset(bytes.NewReader(packed)); err != nil {
			return nil, err
		}
		return all(d.gzip)
	case Snappy:
		return unsnap(packed)
	case LZ4:
		if d.lz4 == nil {
			d.lz4 = lz4.NewReader(nil)
		}
		d.lz4.Reset(bytes.NewReader(packed))
		return all(d.lz4)
	case Zstd:
		if d.zstd == nil {
			var err error
			if d.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(plainBytesMax)); err != nil {
				return nil, err
			}
		}
		return d.zstd.DecodeAll(packed, nil)
	}
	return nil, errors.New("unknown " + codec.String())
}

func all(r io.Reader) ([]byte, error) {
	plain, err := io.ReadAll(io.LimitReader(r, plainBytesMax+1))
	if err == nil && len(plain) > plainBytesMax {
		err = fmt.Errorf("more than %d bytes", plainBytesMax)
	}
	return plain, err
}

// unsnap decompresses one raw snappy block, or blocks in the Java framing.
func unsnap(packed []byte) (plain []byte, err error) {
	if !bytes.HasPrefix(packed, []byte(xerial)) {
		return block(nil, packed)
	}
	if len(packed) < xerialHeader {
		return nil, io.ErrUnexpectedEOF
	}
	for packed = packed[xerialHeader:]; len(packed) > 0 && err == nil; {
		if len(packed) < 4 || uint64(binary.BigEndian.Uint32(packed)) > uint64(len(packed)-4) {
			return nil, fmt.Errorf("truncated snappy block: %w", io.ErrUnexpectedEOF)
		}
		n := 4 + int(binary.BigEndian.Uint32(packed))
		plain, err = block(plain, packed[4:n])
		packed = packed[n:]
	}
	return plain, err
}

// block decompresses a raw snappy block and appends it to plain.
func block(plain, packed []byte) ([]byte, error) {
	n, err := snappy.DecodedLen(packed)
	if err == nil && n > plainBytesMax-len(plain) {
		err = fmt.Errorf("more than %d bytes", plainBytesMax)
	}
	if err != nil {
		return nil, err
	}
	more, err := snappy.Decode(nil, packed)
	return append(plain, more...), err
}
