package osfs_test

import (
	"bytes"
	"compress/flate"
	"errors"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestOccupiedSpaceIsReadBack checks that a file system could not compress a reserve, and that ReadStored
// returns ranges that are not aligned.
func TestOccupiedSpaceIsReadBack(t *testing.T) {
	const size = 100_000
	fsys, name := osfs.New(), t.TempDir()+"/reserve"
	f, err := fsys.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	n, err := vfs.Occupy(f, 0, size)
	if err = errors.Join(err, f.Close()); err != nil || n != size {
		t.Fatalf("occupied %d bytes: %v", n, err)
	}
	want, err := vfs.ReadFile(fsys, name, size)
	if err != nil || len(want) != size {
		t.Fatalf("the file has %d bytes: %v", len(want), err)
	}
	var packed bytes.Buffer
	packer, _ := flate.NewWriter(&packed, flate.BestSpeed) // the level is valid
	_, err = packer.Write(want)
	if err = errors.Join(err, packer.Close()); err != nil {
		t.Fatal(err)
	}
	isAllocated := bytes.Equal(want, make([]byte, size)) && onBtrfs(t, name)
	if packed.Len() < size && !isAllocated {
		t.Errorf("the contents compress to %d bytes", packed.Len())
	}
	for _, off := range []int{0, 1, 4095, 4096, 95_000, size, size + 5000} {
		got := make([]byte, 10_000)
		n, err := fsys.ReadStored(name, got, int64(off))
		if errors.Is(err, errors.ErrUnsupported) {
			// Some file systems, such as tmpfs on older kernels, reject O_DIRECT. Recovery then rewrites all bytes.
			t.Skip("the temporary directory has no direct reads")
		}
		if err != nil || !bytes.Equal(got[:n], want[min(off, size):min(off+len(got), size)]) {
			t.Errorf("at %d: %d wrong bytes: %v", off, n, err)
		}
	}
}

func onBtrfs(t *testing.T, name string) bool {
	var s unix.Statfs_t
	if err := unix.Statfs(name, &s); err != nil {
		t.Fatal(err)
	}
	return uint32(s.Type) == unix.BTRFS_SUPER_MAGIC
}
