package durable

import (
	"bytes"
	"errors"

	"github.com/moldau/moldau/disk/vfs"
)

// Overwrite writes bytes that the file probably has already, so that its next sync makes them durable.
//
// Recovery overwrites as much as the journal holds. A file system that copies on write needs new space for
// all of it, so a tight disk gets only the pages that it does not hold. The page cache cannot tell which
// those are, because it keeps pages whose write-back has failed.
func (d *Files) Overwrite(f vfs.File, bufs [][]byte, at int64) error {
	if reserved, ok := f.(*reserveFile); ok {
		f = reserved.File
	}
	if !d.Tight.Load() {
		_, err := f.WriteVecAt(bufs, at)
		if !vfs.IsFull(err) {
			return err
		}
		d.Tight.Store(true)
	}
	f = &reserveFile{File: f, r: &d.Reserve}
	data := bytes.Join(bufs, nil)
	stored, err := d.readStored(f.Name(), len(data), at)
	if err != nil {
		return err
	}
	for from := 0; from < len(data); {
		from = skipPages(data, stored, at, from, true)
		to := skipPages(data, stored, at, from, false)
		if to > from {
			if _, err := f.WriteAt(data[from:to], at+int64(from)); err != nil {
				return err
			}
		}
		from = to
	}
	return nil
}

// readStored returns up to n bytes that the disk provably holds at a position of a file.
func (d *Files) readStored(name string, n int, at int64) ([]byte, error) {
	if d.Stored == nil {
		return nil, nil
	}
	stored := make([]byte, n)
	n, err := d.Stored.ReadStored(name, stored, at)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil, nil
	}
	return stored[:n], err
}

// skipPages advances from over the pages of data that are in stored, or over those that are not. Both slices
// start at the file position at.
func skipPages(data, stored []byte, at int64, from int, areStored bool) int {
	for from < len(data) {
		to := min(len(data), from+vfs.PageBytes-int((at+int64(from))%vfs.PageBytes))
		isStored := to <= len(stored) && bytes.Equal(data[from:to], stored[from:to])
		if isStored != areStored {
			break
		}
		from = to
	}
	return from
}
