//go:build linux || darwin

package osfs

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/disk/osfs/internal/iothread"
	"github.com/moldau/moldau/disk/vfs"
)

// FS is the host's file system. Create it with New. Relative names start at the working directory.
type FS struct {
	threads iothread.Pool // for synchronous direct writes
}

// Lock implements vfs.FS. The lock is released when the result is closed or the process exits.
func (*FS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, filePerm)
	if err != nil {
		return nil, mapError(err)
	}
	raw, err := f.SyscallConn()
	if err == nil {
		var locked error
		err = raw.Control(func(fd uintptr) { locked = ignoringEINTR(func() error { return lockFd(int(fd)) }) })
		err = errors.Join(err, locked)
	}
	if err == nil {
		return f, nil
	}
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		err = vfs.ErrLocked
	}
	return nil, errors.Join(fmt.Errorf("lock %s: %w", name, err), f.Close())
}
