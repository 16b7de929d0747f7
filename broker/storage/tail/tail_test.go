package tail

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

const testChunk = 2 * vfs.PageBytes

// bench drives the tails of one Writer without its goroutine.
type bench struct {
	t     *testing.T
	fs    *memfs.FS
	clock *manual.Clock
	w     *Writer
	rand  *rand.Rand
}

// segment is a tail with the bytes that its file must have.
type segment struct {
	*bench
	*Tail
	wanted  Size
	handle  vfs.File
	content []byte
}

func newBench(t *testing.T, seed uint64, chunks int64) *bench {
	b := &bench{t: t, fs: memfs.New(), clock: manual.New(), rand: rand.New(rand.NewPCG(seed, 0))}
	b.w = NewWriter(Config{
		Arena: NewArena(chunks*testChunk, testChunk), FS: b.fs, Clock: b.clock,
		Fail: func(err error) { t.Error(err) }, Failed: func() bool { return false },
	})
	return b
}

func (b *bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) segment(name string) *segment {
	f, err := b.fs.Create(name)
	b.must(err)
	return &segment{bench: b, Tail: b.w.New(new(Readers)), wanted: Large, handle: f}
}

// pass lets time pass.
func (b *bench) pass(d time.Duration) {
	for range d / tick {
		b.clock.Advance(tick)
		b.w.maintain()
	}
}

func (s *segment) append(n int) {
	data := make([]byte, n)
	for i := range data {
		data[i] = byte(s.rand.Uint32())
	}
	if !s.IsOpen() && !s.Open(s.wanted, s.handle, s.handle.Name(), s.clock.Mono()) {
		s.t.Fatal("the tail does not open")
	}
	parts, position := [][]byte{data[:n/3], data[n/3:]}, int64(len(s.content))
	if !s.Append(parts, position, s.clock.Mono()) {
		_, err := s.WriteThrough(s.handle, parts, position)
		s.must(err)
	}
	s.content = append(s.content, data...)
}

// commit makes the bytes durable, and writes the full chunks.
func (s *segment) commit() {
	s.Durable(int64(len(s.content)))
	s.must(s.write(fullChunks))
}

// read reads like a consumer, and reports whether it needed the memory.
func (s *segment) read(from, to int) bool {
	got, served := make([]byte, to-from), s.Serves(int64(from), int64(to-from))
	var err error
	if served {
		_, err = s.ReadAt(s.handle, got, int64(from))
	} else {
		_, err = s.handle.ReadAt(got, int64(from))
	}
	if err != nil || !bytes.Equal(got, s.content[from:to]) {
		s.t.Fatalf("bytes %d to %d of %d differ: %v", from, to, len(s.content), err)
	}
	return served
}

// stored returns the length of the file, which must be a prefix of the content.
func (s *segment) stored() int {
	s.t.Helper()
	data, err := vfs.ReadFile(s.fs, s.handle.Name(), 1<<30)
	if err != nil || !bytes.HasPrefix(s.content, data) {
		s.t.Fatalf("the file of %d bytes is not a prefix: %v", len(data), err)
	}
	return len(data)
}

// TestRandomOperations lets three segments compete for one slab.
func TestRandomOperations(t *testing.T) {
	for seed := range uint64(20) {
		b := newBench(t, seed, slabChunks)
		segments := []*segment{b.segment("/a"), b.segment("/b"), b.segment("/c")}
		for range 300 {
			s := segments[b.rand.IntN(len(segments))]
			complete := false
			switch k := b.rand.IntN(20); {
			case k < 8:
				s.append([]int{1 + b.rand.IntN(3*testChunk), 1 + b.rand.IntN(500), vfs.PageBytes, testChunk}[k%4])
			case k < 11:
				s.commit()
			case k < 15 && len(s.content) > 0:
				from := max(0, len(s.content)-1-b.rand.IntN(4*testChunk))
				s.read(from, from+1+b.rand.IntN(len(s.content)-from))
			case k == 15:
				b.must(errors.Join(s.DrainForSync(), s.handle.Sync()))
				complete = true
			case k == 16:
				s.content = s.content[:len(s.content)-b.rand.IntN(1+min(len(s.content), testChunk))]
				err := s.Drop()
				b.must(errors.Join(err, s.handle.Truncate(int64(len(s.content)))))
			case k == 17:
				b.pass([]time.Duration{tick, unwrittenFor, rememberFor}[b.rand.IntN(3)])
			}
			if n := s.stored(); complete && n < len(s.content) || b.w.cfg.Arena.Bytes() > slabChunks*testChunk {
				t.Fatalf("seed %d: %d of %d bytes are stored, and the arena has %d", seed, n, len(s.content), b.w.cfg.Arena.Bytes())
			}
		}
	}
}

func TestOnlyDurableChunksAreWrittenInTheBackground(t *testing.T) {
	s := newBench(t, 1, 16).segment("/a")
	s.append(testChunk + 100)
	s.Durable(testChunk + 100)
	s.append(2 * testChunk)
	s.must(s.write(fullChunks))
	if _, direct := s.bench.w.Stats(); s.stored() != testChunk || direct != testChunk {
		t.Errorf("%d bytes are stored, %d of them directly", s.stored(), direct)
	}
	s.must(s.Drain())
	if _, direct := s.bench.w.Stats(); s.stored() != len(s.content) || direct != testChunk {
		t.Errorf("after a drain, %d bytes are stored, %d of them directly", s.stored(), direct)
	}
}

func TestOneTailLeavesMemoryForOthers(t *testing.T) {
	b := newBench(t, 1, 4*unwrittenChunks)
	s := b.segment("/a")
	for range 3 * unwrittenChunks {
		s.append(testChunk)
	}
	if used := b.w.cfg.Arena.Bytes(); used > (unwrittenChunks+slabChunks)*testChunk {
		t.Errorf("the tail has %d bytes", used)
	}
}

func TestSlowTailIsWrittenAndThenClosed(t *testing.T) {
	b := newBench(t, 1, 16)
	s := b.segment("/a")
	s.append(testChunk + 100)
	s.commit()
	b.pass(unwrittenFor)
	if s.stored() != len(s.content) || !s.IsOpen() {
		t.Errorf("%d of %d bytes are stored; open: %t", s.stored(), len(s.content), s.IsOpen())
	}
	s.append(100)
	b.pass(period + 2*keepFor)
	if s.IsOpen() || b.w.busy() {
		t.Errorf("open: %t; the arena has %d bytes", s.IsOpen(), b.w.cfg.Arena.Bytes())
	}
}

func TestLateReaderGetsThePageCache(t *testing.T) {
	b := newBench(t, 1, 16)
	s := b.segment("/a")
	direct := func() bool {
		_, before := b.w.Stats()
		s.append(testChunk)
		s.commit()
		_, after := b.w.Stats()
		return after > before
	}
	s.append(testChunk)
	s.read(0, 10)
	if !direct() || !s.read(0, testChunk) || !direct() {
		t.Error("a reader at the end does not get written chunks from memory")
	}
	b.pass(keepFor)
	if s.read(0, 10) || direct() {
		t.Error("a reader that is behind does not get the page cache")
	}
	b.pass(rememberFor + tick)
	if !direct() {
		t.Error("the page cache is still used without readers")
	}
}

func TestChunksStayLongerForLaggingReaders(t *testing.T) {
	for lag, wantKept := range map[time.Duration]bool{0: false, tick: true} {
		b := newBench(t, 1, 16)
		s := b.segment("/a")
		s.append(testChunk)
		s.read(0, 10)
		s.commit()
		b.pass(lag)
		s.read(0, testChunk)
		s.append(testChunk)
		s.commit()
		b.pass(keepFor - tick)
		if kept := s.read(testChunk, 2*testChunk); kept != wantKept {
			t.Errorf("after a read with a lag of %v, the next chunk is still in memory: %v", lag, kept)
		}
	}
}

func TestRateChoosesTheSize(t *testing.T) {
	b := newBench(t, 1, 64)
	var r Rate
	add := func(bytes int) Size { return r.Add(b.w.cfg.Arena, b.clock.Mono(), bytes) }
	for i := 1; i <= 2*frequentAppends; i++ {
		if got := add(10); (got == Small) != (i == frequentAppends) || got == Large {
			t.Fatalf("append %d calls for size %d", i, got)
		}
	}
	if got := add(testChunk); got != Large {
		t.Errorf("a whole chunk calls for size %d", got)
	}
	for range 2 * frequentAppends {
		b.clock.Advance(period / 4)
		if got := add(10); got != None {
			t.Fatalf("rare appends call for size %d", got)
		}
	}
}

func TestSmallTailUsesThePageCacheAndCanGrow(t *testing.T) {
	b := newBench(t, 1, 64)
	s := b.segment("/a")
	s.wanted = Small
	for range frequentAppends {
		s.append(100)
	}
	if s.stored() != 0 || !s.read(0, len(s.content)) {
		t.Errorf("%d bytes are stored before the commit", s.stored())
	}
	s.append(vfs.PageBytes)
	s.commit()
	if descriptors, direct := b.w.Stats(); s.stored() != vfs.PageBytes || descriptors != 0 || direct != 0 {
		t.Errorf("%d bytes are stored, %d of them directly, with %d descriptors", s.stored(), direct, descriptors)
	}
	b.pass(unwrittenFor)
	if s.stored() != len(s.content) || s.Size() != Small {
		t.Errorf("after a second, %d of %d bytes are stored, and the size is %d", s.stored(), len(s.content), s.Size())
	}
	b.must(s.Close())
	s.wanted = Large
	s.append(3 * testChunk)
	s.commit()
	s.read(0, len(s.content))
	b.pass(2*period + 3*keepFor)
	if s.stored() != len(s.content) || b.w.busy() {
		t.Errorf("%d of %d bytes are stored, and the arena has %d", s.stored(), len(s.content), b.w.cfg.Arena.Bytes())
	}
}

func TestBothSizesShareTheBudget(t *testing.T) {
	for _, budget := range []int64{2 << 20, 16 << 20, 100 << 20, 128 << 20} {
		total := int64(0)
		for _, p := range NewArena(budget, 0).pools() {
			total += int64(p.slabsMax) * slabChunks * p.chunkBytes
		}
		if total != budget {
			t.Errorf("a budget of %d bytes allows %d", budget, total)
		}
	}
}
