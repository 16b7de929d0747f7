//go:build linux || darwin

package osfs

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/disk/vfs"
)

// WithFd implements vfs.Descriptor. It does not change the descriptor's blocking mode.
func (f *file) WithFd(use func(fd uintptr) error) error {
	var used error
	if err := f.raw.Control(func(fd uintptr) { used = use(fd) }); err != nil {
		return f.pathError("descriptor", fs.ErrClosed)
	}
	return used
}

// ignoringEINTR retries a system call until no signal interrupts it.
func ignoringEINTR(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// openFile is like os.OpenFile but does not try to register the file with the poller. That attempt
// takes four more system calls and never succeeds for regular files.
func openFile(name string, flag int) (*os.File, error) {
	var fd int
	err := ignoringEINTR(func() (err error) {
		fd, err = syscall.Open(name, flag|syscall.O_CLOEXEC, filePerm)
		return err
	})
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(fd), name), nil
}

func isNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// Usage implements vfs.FS. Free is the space available to unprivileged users.
func (*FS) Usage(dir string) (vfs.Usage, error) {
	var s unix.Statfs_t
	if err := ignoringEINTR(func() error { return unix.Statfs(dir, &s) }); err != nil {
		return vfs.Usage{}, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	block := int64(s.Bsize)
	return usageOf(int64(s.Blocks)*block, int64(s.Bfree)*block, int64(s.Bavail)*block), nil
}

// usageOf omits the space that is reserved for the superuser, as the percentage of df does. That space would
// otherwise count as used, and a disk with a large reserve would seem nearly full while it is empty.
func usageOf(size, unused, available int64) vfs.Usage {
	reserved := max(unused-available, 0)
	return vfs.Usage{Total: size - reserved, Free: available}
}
