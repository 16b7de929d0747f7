package osfs

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"

	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/disk/vfs"
)

// extentBytes is the size of the pieces in which a file occupies space.
const extentBytes = 32 << 10

// Occupy implements vfs.Occupier.
func (f *file) Occupy(off, n int64) (int64, error) {
	var s unix.Statfs_t
	err := f.call("statfs", func(fd int) error { return unix.Fstatfs(fd, &s) })
	if err != nil {
		return 0, err
	}
	if uint32(s.Type) == unix.BTRFS_SUPER_MAGIC {
		return f.allocateExtents(off, n)
	}
	return f.writeNoise(off, n)
}

// allocateExtents occupies space on btrfs, which frees an extent only when no part of it is in use. It
// would merge writes into one extent, but each allocation gets its own.
func (f *file) allocateExtents(off, n int64) (done int64, err error) {
	for piece := int64(extentBytes); done < n; {
		at := off + done
		size := min(piece-at%piece, n-done)
		err := f.call("fallocate", func(fd int) error { return unix.Fallocate(fd, 0, at, size) })
		switch {
		case err == nil:
			done += size
		case vfs.IsFull(err) && piece > vfs.PageBytes:
			piece = vfs.PageBytes
		default:
			return done, err
		}
	}
	return done, nil
}

// writeNoise occupies space with bytes that cannot be compressed. ZFS stores no zeros, and accepts an
// allocation without reserving anything.
func (f *file) writeNoise(off, n int64) (done int64, err error) {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], uint64(off))
	noise := rand.NewChaCha8(seed)
	buf := make([]byte, min(n, extentBytes))
	for done < n && err == nil {
		piece := buf[:min(extentBytes, n-done)]
		_, _ = noise.Read(piece) // never fails
		var written int
		written, err = f.WriteAt(piece, off+done)
		done += int64(written)
	}
	return done, err
}

// call makes a system call on the file's descriptor.
func (f *file) call(op string, do func(fd int) error) error {
	err := f.WithFd(func(fd uintptr) error {
		return ignoringEINTR(func() error { return do(int(fd)) })
	})
	if _, isErrno := err.(unix.Errno); isErrno {
		err = f.pathError(op, err)
	}
	return mapError(err)
}

// ReadStored implements vfs.StoredReader.
func (*FS) ReadStored(name string, p []byte, off int64) (n int, err error) {
	opened, err := open(name, os.O_RDONLY|unix.O_DIRECT)
	if errors.Is(err, unix.EINVAL) {
		return 0, fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	if err != nil {
		return 0, err
	}
	f := opened.(*file)
	defer func() { err = cmp.Or(err, f.Close()) }()
	if err := f.Sync(); err != nil { // the caller states the guarantee
		return 0, err
	}
	// btrfs serves direct reads of compressed extents from the cache.
	err = f.call("fadvise", func(fd int) error { return unix.Fadvise(fd, off, int64(len(p)), unix.FADV_DONTNEED) })
	if err != nil {
		return 0, err
	}
	skip := int(off % vfs.PageBytes)
	pages := vfs.Aligned((skip + len(p) + vfs.PageBytes - 1) / vfs.PageBytes * vfs.PageBytes)
	n, err = f.ReadAt(pages, off-int64(skip))
	switch {
	case err == nil, errors.Is(err, io.EOF):
	case errors.Is(err, unix.EINVAL): // the disk needs another alignment
		return 0, fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	default:
		return 0, err
	}
	return copy(p, pages[min(skip, n):n]), nil
}
