package api

import (
	"sync"
	"time"

	"github.com/moldau/moldau/broker/storage/buffer"
)

const (
	// rewrittenBytesMax is the budget per log directory for recompressed batches that are not in
	// the log yet, across all requests. Such a batch can be a thousand times larger than its wire
	// form.
	rewrittenBytesMax = 32 << 20
	// frameShare is the inverse of the fraction of request memory that the requests for one log
	// directory may hold, if there are several directories. A stalled directory leaves enough
	// memory even for large requests.
	frameShare = 4
	// stallAfter is how long a request waits for a budget without any memory being released before
	// the directory counts as stalled. Requests do not wait for a stalled directory until it
	// releases memory. A waiting request holds request memory, and a disk that is merely slow
	// releases memory sooner.
	stallAfter = 2 * time.Second
)

// dirBudgets limits the memory of the batches that are on their way to one log directory. Each
// directory has its own budgets, so a stalled directory does not block the others.
type dirBudgets struct {
	rewritten dirBudget
	frames    dirBudget // request frames that batches point into; unused with a single log directory
}

// newDirBudgets returns the budgets of one directory. batchBytes is its part of Config.BatchBytes.
func newDirBudgets(requestBytes, batchBytes int64) *dirBudgets {
	return &dirBudgets{
		rewritten: dirBudget{max: int(min(rewrittenBytesMax, batchBytes/codecPoolShare))},
		frames:    dirBudget{max: int(requestBytes / frameShare)},
	}
}

// dirBudget tracks memory until it is released. It admits a buffer whenever usage is below max, so
// usage can exceed max. It implements buffer.Home.
type dirBudget struct {
	max int

	mu      sync.Mutex
	bytes   int
	returns uint64        // number of releases
	stalled bool          // the budget was full and nothing was released for stallAfter
	freed   chan struct{} // closed when space becomes available; nil if there are no waiters
}

// full reports whether the budget is exhausted.
func (r *dirBudget) full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bytes >= r.max
}

// free returns a channel that is closed when space may be available. It may already be closed.
func (r *dirBudget) free() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.freed == nil {
		r.freed = make(chan struct{})
	}
	freed := r.freed
	r.wake()
	return freed
}

// wake notifies the waiters if space is available.
func (r *dirBudget) wake() {
	if r.freed != nil && r.bytes < r.max {
		close(r.freed)
		r.freed = nil
	}
}

// progress returns the release count to pass to waited, and whether the directory is stalled.
func (r *dirBudget) progress() (returns uint64, stalled bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.returns, r.stalled
}

// waited records that a request has waited for stallAfter since progress returned the given count.
func (r *dirBudget) waited(returns uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stalled = r.stalled || r.returns == returns
}

// add charges b to the budget. The caller must then wrap b in a frame. A nil b is ignored.
func (r *dirBudget) add(b []byte) {
	if b == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bytes += cap(b)
}

// tryAdd is like add, but returns false if the budget is exhausted.
func (r *dirBudget) tryAdd(b []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes >= r.max {
		return false
	}
	r.bytes += cap(b)
	return true
}

// slice wraps a buffer that was added in a slice with one owner.
func (r *dirBudget) slice(b []byte) buffer.Slice {
	f := buffer.NewFrame(b, r)
	defer f.Release()
	return f.Slice(b)
}

// TakeBack implements buffer.Home.
func (r *dirBudget) TakeBack(b []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bytes -= cap(b)
	r.returns++
	r.stalled = false
	r.wake()
}

// heldFrame is a log directory's reference to a request frame. It implements buffer.Home.
type heldFrame struct {
	budget *dirBudget
	of     buffer.Slice
}

// TakeBack implements buffer.Home.
func (h *heldFrame) TakeBack(b []byte) {
	h.of.Release()
	h.budget.TakeBack(b)
}
