package vfs

import "errors"

// IsFull reports whether err means that the disk, and not the table of descriptors, is full.
func IsFull(err error) bool { return errors.Is(err, ErrNoSpace) && !errors.Is(err, ErrNoFiles) }

// Occupier is implemented by files for which written zeros may not hold disk space. A file system can
// compress them, or keep all of their space until the last of them is truncated.
type Occupier interface {
	// Occupy is the function Occupy for this file.
	Occupy(off, n int64) (int64, error)
}

// Occupy extends a file of off bytes by n bytes with arbitrary contents, which hold disk space until a
// truncation releases it. It returns the number of added bytes, which is less than n after an error.
func Occupy(f File, off, n int64) (int64, error) {
	if o, ok := f.(Occupier); ok {
		return o.Occupy(off, n)
	}
	zeros := make([]byte, min(n, 64<<10))
	var buffers [][]byte
	for ; n > 0; n -= int64(len(zeros)) {
		buffers = append(buffers, zeros[:min(n, int64(len(zeros)))])
	}
	return f.WriteVecAt(buffers, off)
}

// StoredReader is implemented by file systems that can show what the disk holds. After a failed
// write-back, the page cache can hold other bytes.
type StoredReader interface {
	// ReadStored syncs a file, and then reads p at off from the disk. It returns fewer bytes only at the
	// end of the file. Later reads of that range may return the disk's bytes too. The error matches
	// errors.ErrUnsupported if the file system cannot bypass its cache.
	ReadStored(name string, p []byte, off int64) (int, error)
}
