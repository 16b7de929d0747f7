package worker

import (
	"cmp"
	"context"
	"sync"
)

const (
	// windowBytes is the number of unacknowledged bytes with which a source task starts. It also keeps batches small
	// enough for the default max.message.bytes, unless a single record is larger.
	windowBytes = 900_000
	// wideBytesMax limits a window that has grown. The client sends at most five batches of a partition at a time.
	wideBytesMax = 16 << 20
	// windowRecordsMax is less than the number of records at which the client blocks, regardless of the task's context.
	windowRecordsMax = 45_000
)

// window limits the bytes that have been sent but not acknowledged. The zero value is ready to use.
type window struct {
	mu      sync.Mutex
	bytes   int
	records int
	limit   int           // replaces windowBytes if it is not zero
	wide    int           // the bytes that may be in flight, if that is more than the capacity
	freed   chan struct{} // closed when a record is acknowledged
	alone   bool          // the record in flight is sent alone
}

// widen sets the bytes that may be in flight. The client must then limit its batches to the capacity.
func (w *window) widen(bytes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wide = bytes
}

// shrink lowers the capacity of the window to at most limit bytes.
func (w *window) shrink(limit int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.limit = min(max(limit, 1), cmp.Or(w.limit, windowBytes))
}

// capacity returns the size from which a record is sent alone.
func (w *window) capacity() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(w.limit, windowBytes)
}

// enter blocks until a record may be sent. A record that is as large as the capacity is sent alone.
func (w *window) enter(ctx context.Context, size int) error {
	for {
		full := w.try(size)
		if full == nil {
			return nil
		}
		select {
		case <-full:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// try reserves space in the window. If there is none, it returns a channel that is closed when
// space is freed.
func (w *window) try(size int) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	capacity := cmp.Or(w.limit, windowBytes)
	fits := !w.alone && size < capacity && w.bytes+size <= max(capacity, w.wide) && w.records < windowRecordsMax
	if w.records == 0 || fits {
		w.bytes += size
		w.records++
		w.alone = size >= capacity
		return nil
	}
	if w.freed == nil {
		w.freed = make(chan struct{})
	}
	return w.freed
}

func (w *window) leave(size int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.bytes -= size
	w.records--
	if w.freed != nil {
		close(w.freed)
		w.freed = nil
	}
}
