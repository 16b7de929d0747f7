package vfstest

import (
	"bytes"
	"io/fs"
	"slices"
	"testing"

	"github.com/moldau/moldau/disk/vfs"
)

const page = vfs.PageBytes

// direct returns the file system's direct interface, or skips the test.
func (s suite) direct(t *testing.T) vfs.DirectFS {
	t.Helper()
	d, ok := s.FS.(vfs.DirectFS)
	if !ok {
		t.Skipf("%T is not a vfs.DirectFS", s.FS)
	}
	if err := d.CheckDirect(s.dir); err != nil {
		t.Skipf("direct I/O is unavailable: %v", err)
	}
	return d
}

// writeDirect writes an aligned copy of data.
func writeDirect(t *testing.T, f vfs.DirectFile, data []byte, off int64) {
	t.Helper()
	p := vfs.Aligned(len(data))
	copy(p, data)
	if n, err := f.WriteAt(p, off); err != nil || n != len(p) {
		t.Fatalf("direct write: %d, %v", n, err)
	}
}

func testCheckDirect(t *testing.T, s suite) {
	d := s.direct(t)
	infos, err := s.List(s.dir)
	must(t, err)
	if len(infos) > 0 {
		t.Errorf("the check left %v", infos)
	}
	mustBe(t, "check", d.CheckDirect(s.path("none")), fs.ErrNotExist)
	_, err = d.OpenDirect(s.path("none"), vfs.Volatile)
	mustBe(t, "open", err, fs.ErrNotExist)
}

func testDirectWrites(t *testing.T, s suite) {
	d := s.direct(t)
	for _, mode := range []vfs.DirectMode{vfs.Volatile, vfs.Synchronous} {
		want := pattern(4*page+10, 1)
		f := s.put(t, "f", want[:100])
		direct, err := d.OpenDirect(s.path("f"), mode)
		must(t, err)
		_, err = f.WriteAt(want[100:page], 100)
		must(t, err)
		writeDirect(t, direct, want[page:4*page], page)
		_, err = f.WriteAt(want[4*page:], 4*page)
		must(t, err)
		mustHold(t, f, want)

		copy(want[2*page:], pattern(page, 2)) // a page that the read has cached
		writeDirect(t, direct, want[2*page:3*page], 2*page)
		must(t, f.Sync()) // a test of the call
		mustHold(t, f, want)

		mustClose(t, direct, f)
		_, err = direct.WriteAt(vfs.Aligned(page), 0)
		mustBe(t, "write after close", err, fs.ErrClosed)
	}
}

func testDirectFollowsFile(t *testing.T, s suite) {
	d := s.direct(t)
	f := s.put(t, "f", nil)
	direct, err := d.OpenDirect(s.path("f"), vfs.Synchronous)
	must(t, err)
	want := pattern(2*page, 3)
	must(t, s.Rename(s.path("f"), s.path("g")))
	other := s.put(t, "f", nil)
	writeDirect(t, direct, want[:page], 0)
	must(t, s.Remove(s.path("g")))
	writeDirect(t, direct, want[page:], page)
	mustHold(t, f, want)
	mustHold(t, other, nil)
	mustClose(t, direct, f, other)
}

func testAllocate(t *testing.T, s suite) {
	d := s.direct(t)
	for _, n := range []int{page, 2<<20 + page} {
		memory, free, err := d.Allocate(n)
		must(t, err)
		if !vfs.IsAligned(memory, 0) || !bytes.Equal(memory, make([]byte, n)) {
			t.Fatalf("%d bytes at %p are not %d aligned zeros", len(memory), memory, n)
		}
		want := pattern(page, 4)
		copy(memory[n-page:], want)
		f := s.put(t, "f", nil)
		direct, err := d.OpenDirect(s.path("f"), vfs.Volatile)
		must(t, err)
		_, err = direct.WriteAt(memory[n-page:], 0)
		must(t, err)
		free()
		mustHold(t, f, want)
		mustClose(t, direct, f)
	}
}

func testReserve(t *testing.T, s suite) {
	d := s.direct(t)
	want := pattern(page, 5)
	f := s.put(t, "f", want)
	must(t, f.(vfs.Reserver).Reserve(0, 8*page))
	mustHold(t, f, want)
	direct, err := d.OpenDirect(s.path("f"), vfs.Volatile)
	must(t, err)
	writeDirect(t, direct, want, page)
	must(t, f.Truncate(3*page))
	mustHold(t, f, slices.Concat(want, want, make([]byte, page)))
	readOnly, err := s.OpenRead(s.path("f"))
	must(t, err)
	if readOnly.(vfs.Reserver).Reserve(0, page) == nil {
		t.Error("a read-only file reserved space")
	}
	mustClose(t, direct, f, readOnly)
}
