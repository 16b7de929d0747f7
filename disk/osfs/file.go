package osfs

import (
	"os"
	"syscall"

	"github.com/moldau/moldau/disk/vfs"
)

// file is an open file. It implements vfs.Descriptor where descriptors exist.
type file struct {
	f   *os.File
	raw syscall.RawConn
}

func open(name string, flag int) (vfs.File, error) {
	f, err := openFile(name, flag)
	if err != nil {
		return nil, mapError(err)
	}
	raw, err := f.SyscallConn()
	if err != nil {
		return nil, err
	}
	return &file{f: f, raw: raw}, nil
}

// ReadAt implements io.ReaderAt.
func (f *file) ReadAt(p []byte, off int64) (int, error) { return f.f.ReadAt(p, off) }

// writeCallBytesMax is the maximum size of one write system call. The page cache allocates new
// pages in blocks as large as the write allows, and Linux has free blocks of 1 MiB or more only in
// idle memory. On a virtual machine the host may first have to supply that memory page by page, at
// several times the cost of the copy.
const writeCallBytesMax = 1<<20 - 1

// WriteAt implements io.WriterAt.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.writeParts(p, off)
	return n, mapError(err)
}

// writeParts writes p in calls of similar size.
func (f *file) writeParts(p []byte, off int64) (done int, err error) {
	for {
		at := off + int64(done)
		n, err := f.f.WriteAt(p[done:][:callBytes(len(p)-done, at)], at)
		done += n
		if err != nil || done == len(p) {
			return done, err
		}
	}
}

// callBytes returns the size of the first of the few calls that write n bytes at off. Only the last call ends
// within a page, so a kill between two calls has the same effect as a kill during one.
func callBytes(n int, off int64) int {
	if n <= writeCallBytesMax {
		return n
	}
	calls := (n + writeCallBytesMax - 1) / writeCallBytesMax
	size := (n + calls - 1) / calls
	return size - int((off+int64(size))%vfs.PageBytes)
}

// WriteVecAt implements vfs.File.
func (f *file) WriteVecAt(bufs [][]byte, off int64) (int64, error) {
	n, err := f.writeVecAt(bufs, off)
	return n, mapError(err)
}

// writeEach writes the buffers one by one.
func (f *file) writeEach(bufs [][]byte, off int64) (done int64, err error) {
	for _, b := range bufs {
		n, err := f.writeParts(b, off+done)
		done += int64(n)
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

// Truncate implements vfs.File.
func (f *file) Truncate(size int64) error { return mapError(f.f.Truncate(size)) }

// Sync implements vfs.File.
func (f *file) Sync() error { return mapError(f.sync()) }

// Size implements vfs.File.
func (f *file) Size() (int64, error) {
	info, err := f.f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Name implements vfs.File.
func (f *file) Name() string { return f.f.Name() }

// Close implements vfs.File. A second call fails with fs.ErrClosed.
func (f *file) Close() error { return mapError(f.f.Close()) }

// pathError describes a failed system call on the file.
func (f *file) pathError(op string, err error) error {
	return &os.PathError{Op: op, Path: f.f.Name(), Err: err}
}
