package logdir

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// repairLog returns a log with several segments and a few keys. The same seed gives the same records.
func repairLog(t *testing.T, seed uint64) (*memfs.FS, *testLog) {
	return repairLogOn(t, seed, func(f vfs.FS) vfs.FS { return f })
}

// repairLogOn is repairLog for a log directory that uses the file system through wrap.
func repairLogOn(t *testing.T, seed uint64, wrap func(vfs.FS) vfs.FS) (*memfs.FS, *testLog) {
	fsys, rng := memfs.New(), rand.New(rand.NewPCG(seed, 1))
	w := newWorld(t, fsys, func(c *Config) { c.FS, c.OnCorrupt = wrap(fsys), func() {} })
	if err := cmp.Or(fsys.MkdirAll(testRoot), fsys.SyncDir("/")); err != nil {
		t.Fatal(err)
	}
	w.open()
	t.Cleanup(func() {
		if err := w.d.Close(false, 0); err != nil {
			t.Error(err)
		}
	})
	w.create(1, syncOptions())
	l := w.logs[0]
	for range 60 {
		l.put(fmt.Sprintf("k%d", rng.IntN(12)), strings.Repeat("v", 50+rng.IntN(300)))
	}
	l.awaitDurable()
	w.checkpoint(true)
	return fsys, l
}

func viewOf(t testing.TB, p *Partition) *CleanView {
	t.Helper()
	v, err := p.View()
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// storedBatches returns the contents of segment i and the location of each batch.
func storedBatches(t testing.TB, v *CleanView, i int) (raw []byte, list []Hole) {
	t.Helper()
	raw, err := vfs.ReadFile(v.p.d.cfg.FS, v.segs[i].Name(seglog.LogSuffix), 1<<20)
	for at := 0; err == nil && at < len(raw); {
		var h batch.Header
		h, _, _, err = batch.Next(raw[at:])
		list = append(list, Hole{From: h.BaseOffset, To: h.NextOffset(), Position: int64(at), Size: int64(h.Size())})
		at += h.Size()
	}
	if err != nil {
		t.Fatal(err)
	}
	return raw, list
}

// overwrite replaces bytes of segment i, also in the data that survives a power loss.
func overwrite(t testing.TB, v *CleanView, i int, at int64, b []byte) {
	t.Helper()
	f, err := v.p.d.cfg.FS.Open(v.segs[i].Name(seglog.LogSuffix))
	if err == nil {
		_, err = f.WriteAt(b, at)
		err = cmp.Or(err, f.Sync(), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func scrubbed(t testing.TB, v *CleanView, i int) []Hole {
	t.Helper()
	if err := v.Scrub(i, nil); err != nil {
		t.Fatal(err)
	}
	return v.Holes(i)
}

// A flipped bit in any field of any batch makes exactly that batch a hole. All other batches stay
// readable, and a patch restores the segment.
func TestHoleIsExact(t *testing.T) {
	_, l := repairLog(t, 1)
	v := viewOf(t, l.p)
	for _, i := range []int{1, len(v.Segments) - 1} {
		raw, batches := storedBatches(t, v, i)
		for _, want := range batches {
			for at := want.Position; at <= want.Position+batch.HeaderSize; at++ {
				overwrite(t, v, i, at, []byte{raw[at] ^ 1<<(at%8)})
				if got := scrubbed(t, v, i); !slices.Equal(got, []Hole{want}) {
					t.Fatalf("byte %d of %+v: holes are %+v", at-want.Position, want, got)
				}
				requireOnlyHoleFails(t, l.p, raw, batches, want)
				if err := v.Patch(i, want, raw[want.Position:][:want.Size]); err != nil {
					t.Fatal(err)
				}
				if now, _ := storedBatches(t, v, i); !bytes.Equal(now, raw) || len(v.Holes(i)) > 0 {
					t.Fatalf("byte %d of %+v is not repaired", at-want.Position, want)
				}
			}
		}
	}
	if _, err := l.p.CheckSuspects(); err != nil || l.p.Corrupt() {
		t.Errorf("the log still counts as corrupt: %v", err)
	}
}

func requireOnlyHoleFails(t *testing.T, p *Partition, raw []byte, batches []Hole, hole Hole) {
	t.Helper()
	for _, b := range batches {
		e, err := p.Read(unknownPlan(b.From, batches[len(batches)-1].To, 1<<20, true))
		if known := new(HoleError); b.From >= hole.From && b.From < hole.To {
			if !errors.As(err, &known) || !errors.Is(err, ErrCorrupt) || known.Hole != hole {
				t.Fatalf("a read in %+v returns %v", hole, err)
			}
			continue
		}
		end := int64(len(raw))
		if b.From < hole.From {
			end = hole.Position
		}
		if err != nil || e.Off != b.Position || e.Off+e.Len != end {
			t.Fatalf("a read of offset %d next to %+v returns %+v, %v", b.From, hole, e, err)
		}
		e.Release()
	}
}

// Zeros across several batches and a shortened file are holes too.
func TestLargeHoles(t *testing.T) {
	fsys, l := repairLog(t, 2)
	v := viewOf(t, l.p)
	raw, batches := storedBatches(t, v, 1)
	overwrite(t, v, 1, batches[1].Position+70, make([]byte, batches[3].Position-batches[1].Position))
	zeroed := Hole{From: batches[1].From, To: batches[3].To, Position: batches[1].Position, Size: batches[3].Position + batches[3].Size - batches[1].Position}
	if got := scrubbed(t, v, 1); !slices.Equal(got, []Hole{zeroed}) {
		t.Fatalf("holes are %+v, want %+v", got, zeroed)
	}
	requireOnlyHoleFails(t, l.p, raw, batches, zeroed)

	raw, batches = storedBatches(t, v, 2)
	last := batches[len(batches)-1]
	f, err := fsys.Open(v.segs[2].Name(seglog.LogSuffix))
	if err != nil || cmp.Or(f.Truncate(last.Position+5), f.Close()) != nil {
		t.Fatal("cannot shorten the segment: ", err)
	}
	if got := scrubbed(t, v, 2); !slices.Equal(got, []Hole{last}) {
		t.Fatalf("holes are %+v, want %+v", got, last)
	}
	if err := v.Patch(2, last, raw[last.Position:]); err != nil || len(scrubbed(t, v, 2)) > 0 {
		t.Errorf("the shortened segment is not repaired: %v", err)
	}
}

// A batch that compaction has changed fills a hole only if the checksum shows that the hole held it.
func TestPatchRejectsOtherCompaction(t *testing.T) {
	_, l := repairLog(t, 3)
	v := viewOf(t, l.p)
	raw, batches := storedBatches(t, v, 0)
	hole := Hole{From: batches[0].From, To: batches[0].To + 1, Size: batches[0].Size}
	extended := slices.Clone(raw[:hole.Size])
	batch.Extend(extended, hole.To-1)
	if original(extended, raw[:hole.Size], hole) {
		t.Error("a compacted batch passes for a batch with another checksum")
	}
	for _, at := range []int{17, 70} { // the checksum and a record
		stored := slices.Clone(extended)
		if stored[at] ^= 1; !original(extended, stored, hole) {
			t.Errorf("a compacted batch does not pass for its own copy with a corrupt byte %d", at)
		}
	}
}

// crashesDuring returns the states that a power loss before each call of do can leave.
func crashesDuring(t *testing.T, fsys *memfs.FS, seed uint64, do func() error) (clones []*memfs.FS) {
	t.Helper()
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(seed, 2))
	fsys.OnCall(func(call memfs.Call) error {
		if call.Op != memfs.OpLock {
			mu.Lock()
			defer mu.Unlock()
			clones = append(clones, fsys.CrashClone(rng))
		}
		return nil
	})
	if err := do(); err != nil {
		t.Fatal(err)
	}
	fsys.OnCall(nil)
	mu.Lock()
	defer mu.Unlock()
	return append(clones, fsys.CrashClone(rng))
}

// recoveredRecords recovers a log that must be complete, and returns its holes or else its records.
func recoveredRecords(t *testing.T, fsys *memfs.FS, l *testLog) (list []string, holes []Hole) {
	t.Helper()
	d, err := Open((&crasher{}).checkConfig(fsys))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := d.Close(false, 0); err != nil {
			t.Error(err)
		}
	}()
	p, st, err := d.Adopt(l.id, l.opt)
	if err != nil || st.End != l.log.Next() || standing(st) != seglog.Intact {
		t.Fatalf("the log ends at %d of %d: %+v, %v", st.End, l.log.Next(), st.Evidence, err)
	}
	for _, s := range p.segments() {
		holes = append(holes, s.knownHoles()...)
	}
	if len(holes) > 0 {
		return nil, holes
	}
	return records(t, p, st.End), nil
}

// After a power loss during a patch of the active segment, the log is complete, and the hole is either
// filled or still known.
func TestCrashesWhilePatching(t *testing.T) {
	for seed := range uint64(8) {
		fsys, l := repairLog(t, seed)
		l.put("tail", "not yet covered by the marks")
		l.awaitDurable()
		want, v := records(t, l.p, l.log.Next()), viewOf(t, l.p)
		i := len(v.Segments) - 1
		raw, batches := storedBatches(t, v, i)
		hole := batches[len(batches)-1]
		overwrite(t, v, i, hole.Position+65, []byte("rot"))
		scrubbed(t, v, i)
		clones := crashesDuring(t, fsys, seed, func() error {
			if err := v.Patch(i, hole, raw[hole.Position:]); err != nil {
				return err
			}
			_, err := l.p.CheckSuspects()
			return cmp.Or(err, fsys.SyncDir(l.p.path()))
		})
		for k, clone := range clones {
			got, holes := recoveredRecords(t, clone, l)
			if !slices.Equal(got, want) && (!slices.Equal(holes, []Hole{hole}) || k == len(clones)-1) {
				t.Fatalf("seed %d, crash %d: the log has the holes %+v and the records %v", seed, k, holes, got)
			}
		}
	}
}

// After a power loss during the copy of a compacted log, the log is either the old one with its hole
// or the complete copy. The two replicas have different segments and have compacted differently.
func TestCrashesWhileCopyingALog(t *testing.T) {
	for seed := range uint64(4) {
		fsys, l := repairLog(t, seed)
		_, donor := repairLog(t, seed)
		end := l.log.Next()
		for range 2 { // the second cleaning merges segments
			if _, err := []*testLog{donor, l}[seed%2].clean(end); err != nil {
				t.Fatal(err)
			}
		}
		v, from := viewOf(t, l.p), viewOf(t, donor.p)
		overwrite(t, v, 0, 20, []byte("rot"))
		hole, want := scrubbed(t, v, 0), records(t, donor.p, end)
		job := &CleanJob{Config: cleanConfig(), Codecs: batch.NewCodecs(batch.Limits{}), Pace: func(int) error { return nil }}
		clones := crashesDuring(t, fsys, seed, func() error {
			return v.RewriteAll(job, func(offset, _ int64) (Piece, error) {
				b, err := from.Batches(offset, 700)
				return Piece{Batches: b}, err
			})
		})
		if got := records(t, l.p, end); !slices.Equal(got, want) || viewOf(t, l.p).Cleaned != 0 {
			t.Fatalf("seed %d: the copy has %v, want %v", seed, got, want)
		}
		l.w.await(func() bool { // the view has waited for the completions
			if n := len(l.exchanges); n == 0 || !l.exchanges[n-1].Copied {
				t.Errorf("seed %d: no completion reports the copy: %+v", seed, l.exchanges)
			}
			return true
		})
		for k, clone := range clones {
			got, holes := recoveredRecords(t, clone, l)
			if !slices.Equal(got, want) && (!slices.Equal(holes, hole) || k == len(clones)-1) {
				t.Fatalf("seed %d, crash %d: the log has the holes %+v and the records %v", seed, k, holes, got)
			}
		}
	}
}

// A truncation skips a corrupt header, and forgets the holes that it removes.
func TestTruncationAroundHoles(t *testing.T) {
	_, l := repairLog(t, 4)
	v := viewOf(t, l.p)
	_, batches := storedBatches(t, v, 1)
	for _, b := range []Hole{batches[0], batches[3]} {
		overwrite(t, v, 1, b.Position+16, []byte{9}) // the magic
	}
	l.w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpTruncate, Offset: batches[3].From}}})
	for viewOf(t, l.p).End > batches[3].From && l.w.d.Err() == nil {
		if _, err := l.w.fs.Stat(l.p.path() + "/" + seglog.StandingFile); err == nil {
			t.Fatal("the truncation found the log damaged")
		}
	}
	v, err := l.p.CheckSuspects()
	if err != nil || v.End != batches[3].From || !slices.Equal(v.Holes(1), batches[:1]) {
		t.Fatalf("the log ends at %d and has the holes %+v: %v", v.End, v.Holes(1), err)
	}
}
