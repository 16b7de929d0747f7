package logdir

import (
	"errors"
	"io"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// memory is a read-only file that consists of byte slices.
type memory struct {
	parts   [][]byte
	size    int64
	aborted []seglog.AbortedTxn
	release func()
	dense   bool
}

// MemoryExtent returns an extent of whole batches that are not in a segment, such as batches from
// the object store. next is the offset after the last batch, and aborted lists the aborted
// transactions that overlap the batches. Release or Replace calls release.
func MemoryExtent(parts [][]byte, next int64, aborted []seglog.AbortedTxn, release func()) *Extent {
	m := &memory{parts: parts, aborted: aborted, release: release}
	for _, p := range parts {
		m.size += int64(len(p))
	}
	return &Extent{File: m, Len: m.size, Next: next, memory: m}
}

// InMemory reports whether the extent is a MemoryExtent.
func (e *Extent) InMemory() bool { return e.memory != nil }

// Aborted returns the aborted transactions of a MemoryExtent.
func (e *Extent) Aborted() []seglog.AbortedTxn {
	if e.memory == nil {
		return nil
	}
	return e.memory.aborted
}

func (m *memory) ReadAt(p []byte, off int64) (n int, err error) {
	for _, part := range m.parts {
		if off < int64(len(part)) {
			n += copy(p[n:], part[off:])
		}
		if off = max(0, off-int64(len(part))); n == len(p) {
			return n, nil
		}
	}
	return n, io.EOF
}

func (m *memory) WriteAt([]byte, int64) (int, error)        { return 0, errors.ErrUnsupported }
func (m *memory) WriteVecAt([][]byte, int64) (int64, error) { return 0, errors.ErrUnsupported }
func (m *memory) Truncate(int64) error                      { return errors.ErrUnsupported }
func (m *memory) Sync() error                               { return errors.ErrUnsupported }
func (m *memory) Size() (int64, error)                      { return m.size, nil }
func (m *memory) Name() string                              { return "batches in memory" }
func (m *memory) Close() error                              { return nil }
