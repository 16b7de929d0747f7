package batch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// streamed compresses body incrementally as some clients do, so that the stream does not declare
// its size. Snappy has only whole blocks.
func streamed(t testing.TB, codec Codec, body []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	var w io.WriteCloser
	var err error
	switch codec {
	case CodecGzip:
		w = gzip.NewWriter(&b)
	case CodecSnappy:
		return appendXerial(nil, body)
	case CodecLZ4:
		w = lz4.NewWriter(&b)
	case CodecZstd:
		w, err = zstd.NewWriter(&b, zstd.WithEncoderConcurrency(1))
	}
	for err == nil && len(body) > 0 {
		var n int
		n, err = w.Write(body[:min(len(body), 16<<10)])
		body = body[n:]
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// lines returns at least size bytes of JSON log lines.
func lines(size int) []byte {
	random := rand.New(rand.NewPCG(1, 1))
	var b []byte
	for n := 0; len(b) < size; n++ {
		b = fmt.Appendf(b, `{"timestamp":"2026-12-21T14:%02d:%02d.%03dZ","level":"INFO","order":%d}`, n/60%60, n%60, random.IntN(1000), random.IntN(1e6))
	}
	return b
}

// TestStreamsWithoutDeclaredSize checks that a new Codecs with a small buffer reads streams of any
// size.
func TestStreamsWithoutDeclaredSize(t *testing.T) {
	for _, codec := range allCodecs[1:] {
		for _, size := range []int{70 << 10, 200 << 10, 900 << 10, 5 << 20} {
			body := lines(size)
			stream := streamed(t, codec, body)
			if got, err := NewCodecs(Limits{}).Decompress(codec, stream); err != nil || !bytes.Equal(got, body) {
				t.Errorf("%s of %d bytes: %d bytes, %v", codec, len(body), len(got), err)
			}
			if _, err := NewCodecs(Limits{MaxDecompressed: len(body) - 1}).Decompress(codec, stream); !errors.Is(err, ErrTooLarge) {
				t.Errorf("%s of %d bytes beyond the limit: %v", codec, len(body), err)
			}
		}
	}
}

// TestDamagedStreams checks that corruption at any position is never mistaken for a full buffer.
func TestDamagedStreams(t *testing.T) {
	good := streamed(t, CodecZstd, lines(900<<10))
	for at := 5; at < len(good); at += len(good) / 50 {
		bad := bytes.Clone(good)
		bad[at] ^= 0x55
		if _, err := NewCodecs(Limits{}).Decompress(CodecZstd, bad); !errors.Is(err, ErrCorrupt) {
			t.Errorf("damage at byte %d of %d: %v", at, len(good), err)
		}
	}
}
