package osfs

import (
	"io"

	"golang.org/x/sys/unix"
)

// writeVecBuffersMax is the maximum number of buffers per pwritev (IOV_MAX).
const writeVecBuffersMax = 1024

// writeVecAt calls pwritev until all buffers are written.
func (f *file) writeVecAt(bufs [][]byte, off int64) (int64, error) {
	if len(bufs) == 1 {
		return f.writeEach(bufs, off)
	}
	return f.pwritev(bufs, off, writeCallBytesMax)
}

// pwritev writes all buffers with calls of at most limit bytes.
func (f *file) pwritev(bufs [][]byte, off int64, limit int) (int64, error) {
	var done int64
	err := f.WithFd(func(fd uintptr) (err error) {
		done, err = pwritevAll(int(fd), bufs, off, limit)
		return err
	})
	if _, isErrno := err.(unix.Errno); isErrno {
		err = f.pathError("pwritev", err)
	}
	return done, err
}

// pwritevAll writes all of bufs at off. It copies the buffer list only if a call stopped inside a
// buffer.
func pwritevAll(fd int, bufs [][]byte, off int64, limit int) (done int64, err error) {
	for len(bufs) > 0 {
		if len(bufs[0]) == 0 {
			bufs = bufs[1:]
			continue
		}
		part := front(bufs, off+done, limit)
		var n int
		err := ignoringEINTR(func() (err error) {
			n, err = unix.Pwritev(fd, part, off+done)
			return err
		})
		if err != nil {
			return done, err
		}
		if n == 0 {
			return done, io.ErrShortWrite
		}
		done += int64(n)
		bufs = after(bufs, n)
	}
	return done, nil
}

// front returns the buffers for one call: as many as fit into limit, or a part of the
// first buffer. It does not modify bufs.
func front(bufs [][]byte, off int64, limit int) [][]byte {
	if len(bufs[0]) > limit {
		return [][]byte{bufs[0][:callBytes(len(bufs[0]), off)]}
	}
	n, bytes := 0, 0
	for n < min(len(bufs), writeVecBuffersMax) && bytes+len(bufs[n]) <= limit {
		bytes += len(bufs[n])
		n++
	}
	return bufs[:n]
}

// after returns bufs without their first n bytes. It does not change bufs.
func after(bufs [][]byte, n int) [][]byte {
	for len(bufs) > 0 && n >= len(bufs[0]) {
		n -= len(bufs[0])
		bufs = bufs[1:]
	}
	if n > 0 {
		bufs = append([][]byte{bufs[0][n:]}, bufs[1:]...)
	}
	return bufs
}
