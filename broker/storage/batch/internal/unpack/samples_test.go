package unpack

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"testing"

	fastgzip "github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"
)

// sample returns n bytes that mix text, random bytes, skewed bytes, and repeats of every distance and
// length.
func sample(rng *rand.Rand, n int) []byte {
	var b []byte
	kinds := 1 + rng.IntN(5)
	for first := rng.IntN(5); len(b) < n; {
		size := 1 + rng.IntN(1<<rng.IntN(10))
		switch kind := (first + rng.IntN(kinds)) % 5; {
		case kind == 0:
			b = fmt.Appendf(b, `{"id":%d,"name":"user-%x","active":true}`, rng.IntN(1000), rng.Uint32())
		case kind == 1 || len(b) == 0:
			for range size {
				b = append(b, byte(rng.Uint32()))
			}
		case kind == 2: // long Huffman codes
			for range size {
				b = append(b, byte(3*rng.ExpFloat64()))
			}
		default:
			for distance := 1 + rng.IntN(min(len(b), 1<<rng.IntN(17))); size > 0; size-- {
				b = append(b, b[len(b)-distance])
			}
		}
	}
	return b[:n]
}

// damage returns a copy of b with a few changes.
func damage(rng *rand.Rand, b []byte) []byte {
	b = bytes.Clone(b)
	for range 1 + rng.IntN(2) {
		if len(b) == 0 {
			break
		}
		at := rng.IntN(min(len(b), 1<<rng.IntN(20)))
		if rng.IntN(3) == 0 {
			at = len(b) - 1 - at
		}
		switch rng.IntN(8) {
		case 0:
			b = b[:at]
		case 1:
			b = append(b[:at], b[at+1:]...)
		case 2:
			b[at] = 0
		case 3:
			b[at] = 255
		default:
			b[at] ^= 1 << rng.IntN(8)
		}
	}
	return b
}

func packLZ4(t testing.TB, rng *rand.Rand, data []byte) []byte {
	out := make([]byte, lz4.CompressBlockBound(len(data)))
	compress := new(lz4.Compressor).CompressBlock
	if rng.IntN(4) == 0 {
		compress = (&lz4.CompressorHC{Level: lz4.Level1}).CompressBlock
	}
	n, err := compress(data, out)
	if err != nil {
		t.Fatal(err)
	}
	return out[:n]
}

func packSnappy(_ testing.TB, rng *rand.Rand, data []byte) []byte {
	if rng.IntN(2) == 0 {
		return s2.EncodeSnappyBetter(nil, data)
	}
	return s2.EncodeSnappy(nil, data)
}

func packGzip(t testing.TB, rng *rand.Rand, data []byte) []byte {
	var out bytes.Buffer
	var w interface {
		Write([]byte) (int, error)
		Flush() error
		Close() error
	}
	var err error
	if level := rng.IntN(9) - 2; rng.IntN(2) == 0 {
		w, err = gzip.NewWriterLevel(&out, level)
	} else {
		w, err = fastgzip.NewWriterLevel(&out, level)
	}
	if err != nil {
		t.Fatal(err)
	}
	// Writes to a bytes.Buffer do not fail.
	if rng.IntN(4) == 0 {
		_, _ = w.Write(data[:len(data)/2])
		_ = w.Flush()
		data = data[len(data)/2:]
	}
	_, _ = w.Write(data)
	_ = w.Close()
	return out.Bytes()
}
