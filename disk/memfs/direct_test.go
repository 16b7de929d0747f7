package memfs_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// pagesOf returns an aligned page for each letter.
func pagesOf(letters string) []byte {
	p := vfs.Aligned(len(letters) * vfs.PageBytes)
	for i := range p {
		p[i] = letters[i/vfs.PageBytes]
	}
	return p
}

// lettersOf returns a letter for each page of /f: 0 for zeros and ? for a mixture.
func lettersOf(t testing.TB, fsys vfs.FS) (letters string) {
	for p := range slices.Chunk([]byte(read(t, fsys, "/f")), vfs.PageBytes) {
		switch {
		case bytes.Count(p, p[:1]) < len(p):
			letters += "?"
		case p[0] == 0:
			letters += "0"
		default:
			letters += string(p[:1])
		}
	}
	return letters
}

// directFixture is the durable file /f with both kinds of handles.
type directFixture struct {
	*memfs.FS
	file   vfs.File
	direct vfs.DirectFile
}

func newDirectFixture(t testing.TB, letters string, mode vfs.DirectMode) directFixture {
	fsys := memfs.New()
	f := create(t, fsys, "/f", string(pagesOf(letters)))
	must(t, errors.Join(f.Sync(), fsys.SyncDir("/")))
	direct, err := fsys.OpenDirect("/f", mode)
	must(t, err)
	return directFixture{fsys, f, direct}
}

func (x directFixture) write(letters string, page int64) error {
	_, err := x.direct.WriteAt(pagesOf(letters), page*vfs.PageBytes)
	return err
}

// mustLeave checks the set of states that power losses leave.
func (x directFixture) mustLeave(t *testing.T, want string) {
	t.Helper()
	seen := map[string]bool{}
	for seed := range uint64(crashes) {
		seen[lettersOf(t, x.CrashClone(rng(seed)))] = true
	}
	if got := strings.Join(slices.Sorted(maps.Keys(seen)), " "); got != want {
		t.Errorf("power losses leave %q, want %q", got, want)
	}
}

func TestVolatileWriteNeedsSync(t *testing.T) {
	x := newDirectFixture(t, "a", vfs.Volatile)
	must(t, x.write("b", 1))
	x.mustLeave(t, "a a0 a? ab")
	must(t, x.file.Sync())
	x.mustLeave(t, "ab")
}

func TestSynchronousWriteSyncsOnlyItsRange(t *testing.T) {
	x := newDirectFixture(t, "aaa", vfs.Synchronous)
	write(t, x.file, string(pagesOf("bcd")), 0)
	must(t, x.write("S", 1))
	x.mustLeave(t, "?S? ?Sa ?Sd aS? aSa aSd bS? bSa bSd")

	x = newDirectFixture(t, "aa", vfs.Synchronous)
	must(t, x.file.Truncate(0))
	must(t, x.write("SS", 1))
	x.mustLeave(t, "0SS ?SS aSS")
	must(t, x.file.Sync())
	x.mustLeave(t, "0SS")
}

func TestHooksSeeSynchronousWrite(t *testing.T) {
	x := newDirectFixture(t, "a", vfs.Synchronous)
	var calls []memfs.Call
	var synced [][]byte
	var failure error
	x.OnSync(func(_ string, writes [][]byte) { synced = append(synced, writes...) })
	x.OnCall(func(c memfs.Call) error {
		if calls = append(calls, c); len(calls) == 1 {
			x.mustLeave(t, "a")
		} else if len(calls) == 2 {
			x.mustLeave(t, "? a b")
		} else if c.Op == memfs.OpSync {
			return failure
		}
		return nil
	})
	must(t, x.write("b", 0))
	x.mustLeave(t, "b")
	want := memfs.Call{Op: memfs.OpWrite, Name: "/f", Len: vfs.PageBytes, Direct: true, Synchronous: true}
	wantSync := want
	wantSync.Op = memfs.OpSync
	if !slices.Equal(calls, []memfs.Call{want, wantSync}) {
		t.Errorf("calls: %+v", calls)
	}
	failure = errors.New("injected")
	if err := x.write("c", 0); !errors.Is(err, failure) {
		t.Errorf("failed write: %v", err)
	}
	x.mustLeave(t, "? b c")
	if len(synced) != 1 || !bytes.Equal(synced[0], pagesOf("b")) {
		t.Errorf("synced: %.8q", synced)
	}
}

func TestCloneWithinWrite(t *testing.T) {
	x := newDirectFixture(t, "aa", vfs.Volatile)
	var got []string
	x.OnCall(func(c memfs.Call) error {
		for pages := range c.Pages() + 1 {
			got = append(got, lettersOf(t, x.CloneWithin(c, pages)))
		}
		return nil
	})
	must(t, x.write("bc", 1))
	write(t, x.file, string(pagesOf("d")), 100)
	if want := []string{"aa", "ab", "abc", "abc", "?bc", "??c"}; !slices.Equal(got, want) {
		t.Errorf("kills leave %q, want %q", got, want)
	}
}

func TestReservationsTakeSpace(t *testing.T) {
	x := newDirectFixture(t, "a", vfs.Volatile)
	x.SetCapacity(4 * vfs.PageBytes)
	free := func(fsys *memfs.FS) int64 {
		usage, err := fsys.Usage("/")
		must(t, err)
		return usage.Free / vfs.PageBytes
	}
	mustHaveFree := func(when string, fsys *memfs.FS, want int64) {
		t.Helper()
		if got := free(fsys); got != want {
			t.Errorf("%s: %d free pages, want %d", when, got, want)
		}
	}
	reserver := x.file.(vfs.Reserver)
	if err := reserver.Reserve(0, 5*vfs.PageBytes); !errors.Is(err, vfs.ErrNoSpace) {
		t.Errorf("reservation beyond the capacity: %v", err)
	}
	mustHaveFree("reserved", x.FS, 0)
	mustHaveFree("killed", x.Clone(), 0)
	seen := map[int64]bool{}
	for seed := range uint64(crashes) {
		seen[free(x.CrashClone(rng(seed)))] = true
	}
	if !maps.Equal(seen, map[int64]bool{0: true, 3: true}) {
		t.Errorf("free pages after power losses: %v", seen)
	}
	must(t, x.write("b", 1))
	mustHaveFree("written", x.FS, 0)
	must(t, x.file.Truncate(2*vfs.PageBytes))
	mustHaveFree("truncated", x.FS, 2)
	must(t, reserver.Reserve(2*vfs.PageBytes, 1))
	must(t, errors.Join(x.Remove("/f"), x.file.Close()))
	mustHaveFree("removed but open", x.FS, 1)
	must(t, x.direct.Close())
	mustHaveFree("removed", x.FS, 4)
}

func TestDirectCanBeUnavailable(t *testing.T) {
	x := newDirectFixture(t, "a", vfs.Volatile)
	x.SetDirect(false)
	_, opened := x.OpenDirect("/f", vfs.Volatile)
	for i, err := range []error{opened, x.file.(vfs.Reserver).Reserve(0, 1), x.Clone().CheckDirect("/"), x.CrashClone(rng(1)).CheckDirect("/")} {
		if !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("call %d: %v", i, err)
		}
	}
}

func TestMisuseViolatesInvariant(t *testing.T) {
	var x directFixture
	var p []byte
	var free func()
	// during calls do while a direct write of page 1 is in progress.
	during := func(do func()) func() {
		return func() {
			x.OnCall(func(memfs.Call) error {
				x.OnCall(nil)
				do()
				return nil
			})
			_, _ = x.direct.WriteAt(p, vfs.PageBytes)
		}
	}
	for i, c := range []struct {
		do   func()
		want string
	}{
		{during(func() { _, _ = x.file.ReadAt(make([]byte, vfs.PageBytes), 0) }), "<nil>"},
		{during(func() { _ = errors.Join(x.file.Sync(), x.file.(vfs.Reserver).Reserve(0, 1<<20)) }), "<nil>"},
		{func() { _, _ = x.direct.WriteAt(p, 512) }, "misaligned"},
		{func() { _, _ = x.direct.WriteAt(p[:512], 0) }, "misaligned"},
		{func() { _, _ = x.direct.WriteAt(pagesOf("ab")[1:vfs.PageBytes+1], 0) }, "misaligned"},
		{during(func() { p[9]++ }), "changed or freed"},
		{during(func() { free() }), "changed or freed"},
		{during(func() { _, _ = x.file.ReadAt(make([]byte, 2), vfs.PageBytes-1) }), "during a direct write"},
		{during(func() { _, _ = x.file.WriteAt([]byte("x"), 0) }), "during a direct write"},
		{during(func() { _ = x.write("x", 5) }), "during a direct write"},
		{during(func() { _ = x.file.Truncate(0) }), "during a direct write"},
		{during(func() { _, _ = x.Create("/f") }), "during a direct write"},
		{func() { free(); _, _ = x.direct.WriteAt(p, 0) }, "from freed memory"},
		{func() { free(); _, _ = x.file.WriteAt(p[7:9], 0) }, "from freed memory"},
		{func() { free(); free() }, "freed twice"},
	} {
		x = newDirectFixture(t, "aa", vfs.Volatile)
		var err error
		p, free, err = x.Allocate(vfs.PageBytes)
		must(t, err)
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, c.want) {
					t.Errorf("case %d: got %s, want %s", i, got, c.want)
				}
			}()
			c.do()
		}()
	}
}
