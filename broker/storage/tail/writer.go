package tail

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/inbox"
)

// Config configures a Writer.
type Config struct {
	Arena *Arena       // nil if there are no tails
	FS    vfs.DirectFS // nil if there are no tails
	Clock clock.Clock
	// Fail takes the log directory offline, and Failed reports whether it is. Neither may block.
	Fail   func(error)
	Failed func() bool
}

// Writer writes the tails of one log directory in the background.
type Writer struct {
	cfg         Config
	in          *inbox.Inbox[*Tail] // tails with full chunks, and nil for a tail that has opened
	stop, done  chan struct{}
	stopOnce    sync.Once
	directBytes atomic.Uint64

	mu    sync.Mutex
	tails []*Tail // that are open
	large int     // the number of those that are large
}

const (
	// tick is the interval at which the Writer looks for old bytes and for slow partitions.
	tick = 250 * time.Millisecond
	// unwrittenFor is how long the journal may be the only stored copy of a byte.
	unwrittenFor = time.Second
	// lanes is the number of concurrent writes. A network volume needs several to reach its bandwidth.
	lanes = 4
)

// NewWriter returns a Writer. The caller must call Run in a goroutine.
func NewWriter(cfg Config) *Writer {
	return &Writer{cfg: cfg, in: inbox.New[*Tail](1), stop: make(chan struct{}), done: make(chan struct{})}
}

// New returns a closed tail for a segment of the partition that has the given readers.
func (w *Writer) New(readers *Readers) *Tail { return &Tail{w: w, readers: readers} }

// Stats returns the number of large open tails, and the number of bytes that have bypassed the page cache.
func (w *Writer) Stats() (open int, directBytes uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.large, w.directBytes.Load()
}

// Run writes until Close or Abandon. It uses no timer while the node has no memory for tails.
func (w *Writer) Run() {
	defer close(w.done)
	var timer clock.Timer
	defer func() {
		if timer != nil {
			timer.Stop()
		}
	}()
	var due <-chan struct{}
	var full []*Tail
	for {
		select {
		case <-w.stop:
			return
		case <-w.in.Wake():
		case <-due:
			timer, due = nil, nil
			w.maintain()
		}
		full, _ = w.in.Take(full)
		w.each(full, func(t *Tail) {
			t.queued.Store(false)
			_ = t.write(fullChunks) // the tail reports its own errors
		})
		if timer == nil && w.busy() {
			timer = w.cfg.Clock.NewTimer(tick)
			due = timer.C()
		}
	}
}

func (w *Writer) busy() bool {
	w.mu.Lock()
	open := len(w.tails)
	w.mu.Unlock()
	return open > 0 || (w.cfg.Arena != nil && w.cfg.Arena.Bytes() > 0)
}

// each calls do concurrently for the tails that are not nil.
func (w *Writer) each(tails []*Tail, do func(*Tail)) {
	tails = slices.DeleteFunc(tails, func(t *Tail) bool { return t == nil })
	err := durable.Parallel(len(tails), lanes, func(i int) error {
		do(tails[i])
		return nil
	})
	if err != nil {
		w.cfg.Fail(err)
	}
}

// maintain closes the tails of slow partitions, drains those with old bytes, and returns unused memory.
// A tail reports its own errors.
func (w *Writer) maintain() {
	now := w.cfg.Clock.Mono()
	var due []*Tail
	slow := map[*Tail]bool{}
	for _, t := range w.open() {
		isSlow, old := t.age(now)
		if isSlow || old {
			due = append(due, t)
			slow[t] = isSlow
		}
	}
	w.each(due, func(t *Tail) {
		if slow[t] {
			_ = t.Close()
		} else {
			_ = t.Drain()
		}
	})
	for _, p := range w.cfg.Arena.pools() {
		p.releaseFree(now.Add(-keepFor))
		p.expire(now, func(c *chunk) bool { return now >= c.keptUntil })
	}
}

// age reports whether the tail was not justified by the appends of its last period, and whether some bytes
// would stay unwritten for too long if they waited for the next tick.
func (t *Tail) age(now clock.Mono) (slow, old bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.checkedAt) >= period {
		slow = !t.w.cfg.Arena.justifies(t.size, t.appended)
		t.appended = usage{}
		t.checkedAt = now
	}
	return slow, t.unwritten > 0 && t.written < t.end && now.Sub(t.firstUnwritten().since) >= unwrittenFor-tick
}

func (w *Writer) open() []*Tail {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.tails)
}

func (w *Writer) add(t *Tail) {
	t.pool().countOpen(1)
	w.mu.Lock()
	if t.size == Large {
		w.large++
	}
	w.tails = append(w.tails, t)
	w.mu.Unlock()
	w.in.Offer(nil) // starts the timer
}

func (w *Writer) remove(t *Tail) {
	t.pool().countOpen(-1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if t.size == Large {
		w.large--
	}
	w.tails = slices.DeleteFunc(w.tails, func(other *Tail) bool { return other == t })
}

// Abandon ends Run without waiting, because the node has died.
func (w *Writer) Abandon() { w.stopOnce.Do(func() { close(w.stop) }) }

// Close ends Run, closes all tails and returns their memory. No append may follow. A failure is reported
// through Config.Fail.
func (w *Writer) Close() {
	w.Abandon()
	<-w.done
	w.each(w.open(), func(t *Tail) { _ = t.Close() })
	if a := w.cfg.Arena; a != nil {
		now := w.cfg.Clock.Mono()
		for _, p := range a.pools() {
			p.expire(now, func(c *chunk) bool { return c.owner.w == w })
			p.releaseFree(now)
		}
	}
}
