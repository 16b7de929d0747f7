package dumplog

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/client/admin"
)

// prefixLen is the size of the base offset and the length with which a batch starts.
const prefixLen = 12

// File is a file of record batches: a segment, or a checkpoint of the metadata log.
type File struct {
	file   *os.File
	size   int64
	codecs *batch.Codecs
}

// Open opens a file for reading.
func Open(path string) (*File, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cannot open %s: %w", path, admin.Cause(err))
	}
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("cannot read %s: %w", path, admin.Cause(err))
	}
	return &File{file, size, batch.NewCodecs(batch.Limits{})}, nil
}

// Close closes the file.
func (f *File) Close() { _ = f.file.Close() }

// Batch reads the batch at a position. b is nil if the file ends before the batch does.
func (f *File) Batch(at int64) (h batch.Header, b []byte, err error) {
	var prefix [prefixLen]byte
	if at < 0 || f.size-at < batch.HeaderSize {
		return h, nil, nil
	}
	if _, err = f.file.ReadAt(prefix[:], at); err == nil {
		size := prefixLen + int64(max(int32(binary.BigEndian.Uint32(prefix[8:])), 0))
		if size > f.size-at {
			return h, nil, nil
		}
		b = make([]byte, max(size, batch.HeaderSize))
		if _, err = f.file.ReadAt(b, at); err == nil {
			h, err = batch.ParseHeader(b)
		}
	}
	if err != nil {
		return h, nil, fmt.Errorf("cannot read the batch at position %d of %s: %w; 'moldau dump' reads corrupt and encrypted files", at, f.file.Name(), admin.Cause(err))
	}
	return h, b, nil
}

// Records calls visit for each record of a batch.
func (f *File) Records(h batch.Header, b []byte, visit func(*batch.Record) error) error {
	if h.IsSealed() {
		return fmt.Errorf("the records of %s are encrypted: use 'moldau dump --keys'", f.file.Name())
	}
	body, err := f.codecs.Body(h, b)
	for it := batch.Records(h, body); err == nil; {
		var r batch.Record
		var ok bool
		if r, ok, err = it.Next(); !ok {
			break
		}
		err = visit(&r)
	}
	if err != nil {
		return fmt.Errorf("cannot read the batch at offset %d of %s: %w", h.BaseOffset, f.file.Name(), err)
	}
	return nil
}
