package osfs_test

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/disk/vfs"
)

func TestTruncateToSameLengthReleasesReservation(t *testing.T) {
	const reservedBytes = 4 << 20
	fsys, dir := osfs.New(), t.TempDir()
	if err := fsys.CheckDirect(dir); err != nil {
		t.Skipf("direct I/O is unavailable: %v", err)
	}
	for _, size := range []int64{0, 100, vfs.PageBytes} {
		f, err := fsys.Create(dir + "/f")
		if err != nil {
			t.Fatal(err)
		}
		var reserved, released unix.Stat_t
		_, err = f.WriteAt(make([]byte, size), 0)
		err = errors.Join(err, f.(vfs.Reserver).Reserve(size, reservedBytes), unix.Stat(f.Name(), &reserved),
			f.Truncate(size), unix.Stat(f.Name(), &released), f.Close())
		if err != nil {
			t.Fatal(err)
		}
		if reserved.Size != size || reserved.Blocks*512 < reservedBytes || released.Blocks*512 > reservedBytes/16 {
			t.Errorf("length %d: length %d and %d sectors with the reservation, %d sectors after it", size, reserved.Size, reserved.Blocks, released.Blocks)
		}
	}
}
