package unpack

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"flag"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/pierrec/lz4/v4"
)

var samples = flag.Int("samples", 120, "number of random inputs for each codec")

// sizeMax is the size of the test buffers.
const sizeMax = 256 << 10

// codec pairs a decoder of this package with an independent reference.
type codec struct {
	name      string
	pack      func(testing.TB, *rand.Rand, []byte) []byte
	decode    func(dst, src []byte) (int, bool)
	reference func(src []byte) ([]byte, error)
	// exact is set if decode must accept everything that the reference accepts.
	exact bool
}

func codecs() []codec {
	scratch := make([]byte, sizeMax)
	return []codec{
		{"lz4", packLZ4, func(dst, src []byte) (int, bool) { return LZ4(dst, src, sizeMax) }, func(src []byte) ([]byte, error) {
			n, err := lz4.UncompressBlock(src, scratch)
			return scratch[:max(n, 0)], err
		}, false},
		{"snappy", packSnappy, func(dst, src []byte) (int, bool) {
			n, width := binary.Uvarint(src)
			return int(n), width > 0 && width <= 5 && n <= uint64(len(dst)) && Snappy(dst[len(dst)-int(n):], src[width:]) &&
				copy(dst, dst[len(dst)-int(n):]) == int(n)
		}, func(src []byte) ([]byte, error) {
			if n, err := snappy.DecodedLen(src); err != nil || n > sizeMax {
				return nil, snappy.ErrCorrupt
			}
			return snappy.DecodeStrict(scratch, src)
		}, true},
		{"gzip", packGzip, new(Inflater).Gzip, gunzip, false},
		{"gzip, portable", packGzip, (&Inflater{fast: inflatePortable}).Gzip, gunzip, false},
	}
}

func gunzip(src []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(src))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// arena holds buffers that make any access beyond a slice fault.
type arena struct{ dst, src []byte }

func newArena(t testing.TB) arena { return arena{guarded(t, sizeMax), guarded(t, sizeMax)} }

// compare decodes src into room bytes, once at each end of the arena. It fails if the decoder accepts
// what the reference rejects, or if their outputs differ. It reports whether the decoder accepted src.
func (a arena) compare(t testing.TB, c codec, src []byte, room int) (ok bool) {
	want, err := c.reference(src)
	for _, at := range [][2][]byte{{a.dst[:room], a.src[:len(src)]}, {a.dst[sizeMax-room:], a.src[sizeMax-len(src):]}} {
		copy(at[1], src)
		clear(at[0])
		var n int
		switch n, ok = c.decode(at[0], at[1]); {
		case ok && (err != nil || !bytes.Equal(at[0][:n], want)):
			t.Fatalf("%s: decoded %d bytes, but the reference returns %d bytes and %v for %x", c.name, n, len(want), err, src)
		case !ok && c.exact && err == nil && len(want) <= room:
			t.Fatalf("%s: rejected %x", c.name, src)
		}
	}
	return ok
}

// resum replaces the trailer of a damaged gzip stream. The trailer then matches what the decoder
// under test produces, so that a checksum cannot hide a difference from the reference.
func resum(src, scratch []byte) []byte {
	f := inflation{dst: scratch, src: append(bytes.Clone(src), make([]byte, gzipTrailerLen)...), pos: 8 * gzipHeaderLen}
	if !(&Inflater{fast: inflatePortable}).inflate(&f) {
		return src
	}
	return binary.LittleEndian.AppendUint64(f.src[:(f.pos+7)/8], uint64(f.d)<<32|uint64(crc32.ChecksumIEEE(scratch[:f.d])))
}

func TestAgainstReferences(t *testing.T) {
	a := newArena(t)
	for _, c := range codecs() {
		accepted := 0
		for seed := range uint64(*samples) {
			rng := rand.New(rand.NewPCG(seed, 0))
			data := sample(rng, 1+rng.IntN(1<<rng.IntN(18)))
			src := c.pack(t, rng, data)
			if !a.compare(t, c, src, len(data)) || !a.compare(t, c, src, len(data)+rng.IntN(1000)) {
				t.Fatalf("%s, seed %d: valid input is rejected", c.name, seed)
			}
			if a.compare(t, c, src, len(data)-1) || a.compare(t, c, src, rng.IntN(len(data))) {
				t.Fatalf("%s, seed %d: the output exceeds the buffer", c.name, seed)
			}
			for i := range 20 {
				bad := damage(rng, src)
				if strings.HasPrefix(c.name, "gzip") && i > 3 {
					bad = resum(bad, a.dst)
				}
				if a.compare(t, c, bad, len(data)+rng.IntN(1000)) {
					accepted++
				}
			}
		}
		if accepted == 0 || accepted == 20**samples {
			t.Errorf("%s: %d damaged inputs are accepted, so the test does not cover both outcomes", c.name, accepted)
		}
	}
}

func FuzzAgainstReferences(f *testing.F) {
	a, all := newArena(f), codecs()
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 0))
		f.Add(uint8(seed), all[int(seed)%len(all)].pack(f, rng, sample(rng, 2000)), uint16(2000))
	}
	f.Fuzz(func(t *testing.T, which uint8, src []byte, room uint16) {
		c := all[int(which)%len(all)]
		if src = src[:min(len(src), sizeMax/2)]; strings.HasPrefix(c.name, "gzip") {
			src = resum(src, a.dst)
		}
		a.compare(t, c, src, int(room))
	})
}

// A stream of many tiny blocks is left to the complete decoder.
func TestGzipLimitsBlocks(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	for range 200 {
		if _, err := w.Write(bytes.Repeat([]byte("ab"), 100)); err != nil || w.Flush() != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if _, ok := new(Inflater).Gzip(make([]byte, sizeMax), packed.Bytes()); ok {
		t.Error("the stream is accepted")
	}
}
