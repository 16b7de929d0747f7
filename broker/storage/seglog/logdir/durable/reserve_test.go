package durable

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestReserveSurvivesAnotherWriter replaces a file repeatedly while another program takes all free space,
// both during each replacement and after it.
func TestReserveSurvivesAnotherWriter(t *testing.T) {
	const reserveBytes = 256 << 10
	fsys := memfs.New()
	must(t, fsys.MkdirAll("logs"))
	d := New(fsys, "logs")
	replace := func(size int) error {
		return d.WriteBeside("logs", "marks", make([]byte, size), PromiseFolderContents)
	}
	takeFreeSpace := func() {
		usage, err := fsys.Usage("logs")
		must(t, err)
		fsys.SetCapacity(usage.Total - usage.Free)
	}
	expectWhole := func(when string) {
		t.Helper()
		takeFreeSpace()
		info, err := fsys.Stat("logs/" + ReserveFile)
		if err != nil || info.Size != reserveBytes || !d.Reserve.Whole() {
			t.Fatalf("%s, the reserve has %d of %d bytes: %v", when, info.Size, reserveBytes, err)
		}
	}
	d.Reserve.Hold(reserveBytes)
	must(t, d.Reserve.Fill())
	must(t, replace(20_000))
	expectWhole("at the start")
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, TmpSuffix) {
			takeFreeSpace()
		}
		return nil
	})
	for range 100 {
		must(t, replace(20_000))
		expectWhole("after a replacement")
	}
	err := replace(2 * reserveBytes)
	if !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatalf("a file that exceeds the reserve: %v", err)
	}
	expectWhole("after a failed write")
}

// TestReserveGivesUpItsInode covers a disk that has free blocks, but no free inode.
func TestReserveGivesUpItsInode(t *testing.T) {
	fsys := memfs.New()
	must(t, fsys.MkdirAll("logs"))
	d := New(fsys, "logs")
	d.Reserve.Hold(64 << 10)
	must(t, d.Reserve.Fill())
	must(t, d.Reserve.Insist(func() error {
		_, err := fsys.Stat("logs/" + ReserveFile)
		if err == nil {
			return vfs.ErrNoSpace
		}
		return nil
	}))
}

func TestReserveReportsItsOwnErrors(t *testing.T) {
	for _, op := range []memfs.Op{memfs.OpTruncate, memfs.OpWrite} {
		fsys := memfs.New()
		must(t, fsys.MkdirAll("logs"))
		d := New(fsys, "logs")
		d.Reserve.Hold(64 << 10)
		must(t, d.Reserve.Fill())
		injected := errors.New("I/O error")
		fsys.OnCall(func(c memfs.Call) error {
			if c.Op == op {
				return injected
			}
			return nil
		})
		attempts := []error{vfs.ErrNoSpace, nil}
		must(t, d.Reserve.Insist(func() (err error) {
			err, attempts = attempts[0], attempts[1:]
			return err
		}))
		fsys.OnCall(nil)
		if err := d.Reserve.Fill(); !errors.Is(err, injected) {
			t.Errorf("after a failed %s, Fill returns %v", op, err)
		}
	}
}
