package durable

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// steadyReadsMax is the maximum number of reads made to get two that agree.
const steadyReadsMax = 5

// ReadTwice fills p with a file's bytes from the position at, and rereads them until two
// consecutive reads agree. Use it for bytes that will be written back, because otherwise one bad
// read would become the contents of the disk. again is scratch space of the same length as p.
func ReadTwice(f vfs.File, p, again []byte, at int64) error {
	if err := readFull(f, p, at); err != nil {
		return err
	}
	for range steadyReadsMax - 1 {
		if err := readFull(f, again, at); err != nil {
			return err
		}
		if bytes.Equal(p, again) {
			return nil
		}
		copy(p, again)
	}
	return fmt.Errorf("%s: no two of %d reads of %d bytes at position %d agree", f.Name(), steadyReadsMax, len(p), at)
}

// readFull reads all of p, or fails.
func readFull(f vfs.File, p []byte, at int64) error {
	n, err := f.ReadAt(p, at)
	switch {
	case n == len(p):
		return nil
	case err == nil || errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read %s at %d: %d of %d bytes: %w", f.Name(), at, n, len(p), err)
}

// rewriteBytes is the buffer size of Rewrite.
const rewriteBytes = 1 << 20

// Rewrite writes up to size bytes of a file back unchanged, starting at the offset from.
func (d *Files) Rewrite(name string, from, size int64) (err error) {
	f, err := d.FS.Open(name)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	have, err := f.Size()
	if err != nil {
		return err
	}
	end := from + min(size, have-from)
	buf := make([]byte, max(min(rewriteBytes, end-from), 0))
	again := make([]byte, len(buf))
	for at := from; at < end; {
		n := min(bound.Of[int64]("log.rewrite-bytes", rewriteBytes, 512, 8192), end-at)
		if err := ReadTwice(f, buf[:n], again[:n], at); err != nil {
			return err
		}
		if err := d.Overwrite(f, [][]byte{buf[:n]}, at); err != nil {
			return err
		}
		at += n
	}
	return nil
}
