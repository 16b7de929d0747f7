// Package buffer provides reference-counted memory that carries record bytes from a connection to
// the log without copying.
//
// A Frame is the memory of one request. A Slice is a part of a Frame and has one owner; ownership
// moves with the message that carries the Slice. The owner releases it exactly once. When the last
// Slice of a Frame is released, the memory returns to its Home, which may cache it in a Kept for
// reuse.
package buffer

import (
	"sync/atomic"

	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/reuse"
)

// Frame is the memory of one request. Create it with NewFrame.
type Frame struct {
	bytes []byte
	refs  atomic.Int32
	home  Home
	spare *reuse.Pool[Frame] // gets the frame back; may be nil
}

// Home receives the memory of frames that are no longer referenced. The request memory budget
// implements it. TakeBack may be called from any goroutine and must not block.
type Home interface {
	TakeBack(bytes []byte)
}

// NewFrame wraps bytes in a Frame. The caller holds the first reference. If home is nil, the memory
// is left to the garbage collector.
func NewFrame(bytes []byte, home Home) *Frame {
	f := &Frame{bytes: bytes, home: home}
	f.refs.Store(1)
	return f
}

// Frames reuses frames. The zero value is ready.
type Frames struct{ spare reuse.Pool[Frame] }

// New is like NewFrame, but the frame itself must not be used after its last Release.
func (fs *Frames) New(bytes []byte, home Home) *Frame {
	f := fs.spare.Get()
	f.bytes = bytes
	f.home = home
	f.spare = &fs.spare
	f.refs.Store(1)
	return f
}

// Bytes returns the frame's memory, which must not be used after the last Release.
func (f *Frame) Bytes() []byte { return f.bytes }

// Slice adds a reference and returns b as a Slice. b must be a subslice of Bytes.
func (f *Frame) Slice(b []byte) Slice {
	n := f.refs.Add(1)
	invariant.Check(n > 1, "slice of a released frame")
	return Slice{Bytes: b, frame: f}
}

// Release drops one reference.
func (f *Frame) Release() {
	n := f.refs.Add(-1)
	invariant.Check(n >= 0, "frame released too often")
	if n == 0 && f.home != nil {
		b, home := f.bytes, f.home
		f.bytes = nil
		f.spare.Put(f)
		home.TakeBack(b)
	}
}

// Slice is a part of a Frame with one owner. The zero Slice is empty.
type Slice struct {
	Bytes []byte
	frame *Frame
}

// Own wraps unshared memory, such as a batch that the broker encoded.
func Own(b []byte) Slice { return Slice{Bytes: b} }

// Share adds a reference to the same bytes for a second owner. The bytes must not be modified
// afterwards.
func (s Slice) Share() Slice {
	if s.frame != nil {
		n := s.frame.refs.Add(1)
		invariant.Check(n > 1, "share of a released frame")
	}
	return s
}

// Release drops the Slice's reference. The Slice must not be used afterwards.
func (s Slice) Release() {
	if s.frame != nil {
		s.frame.Release()
	}
}
