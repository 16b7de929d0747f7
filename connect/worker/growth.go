package worker

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// A window that has grown renews its share of the memory at renewTime, and returns it if it has not been full for
	// narrowTime.
	renewTime, narrowTime = time.Second, 10 * time.Second
	// clientBatchBytesMin is the lowest limit for a batch that the client accepts.
	clientBatchBytesMin = 512
)

// growth widens the window of a source while the source waits for distant brokers.
//
// A wide window no longer keeps a batch within the topic's max.message.bytes, so the client does. The client applies
// that limit before compression, and would reject large records that the topic accepts. They go through a second
// client.
type growth struct {
	run        *run
	opts       []kgo.Opt
	batchBytes sync.Map // the limit of each prepared topic; the client reads it

	// Only the task's goroutine uses these fields.
	large           *kgo.Client     // nil before the first record that is sent alone
	account         *budget.Account // nil while the window is narrow
	wanted          int
	filled, renewed clock.Mono
}

func newGrowth(r *run, opts []kgo.Opt) *growth { return &growth{run: r, opts: opts} }

// batchLimit is the argument of kgo.ProducerBatchMaxBytesFn.
func (g *growth) batchLimit(topic string) int32 {
	if limit, ok := g.batchBytes.Load(topic); ok {
		return int32(max(limit.(int), clientBatchBytesMin))
	}
	return recordBytesMax // the offsets topic
}

func (g *growth) clientForLarge() (_ *kgo.Client, err error) {
	if g.large == nil {
		g.large, err = g.run.Client(g.opts...)
	}
	return g.large, err
}

// waiting is called when the window is full, and its result when the window has room again. g may be nil.
func (g *growth) waiting(w *window) (done func()) {
	if g == nil {
		return func() {}
	}
	began := g.run.Clock.Mono()
	return func() {
		g.filled = g.run.Clock.Mono()
		if g.filled.Sub(began) >= distantTime && w.capacity() >= clientBatchBytesMin {
			g.wanted = min(2*max(g.wanted, w.capacity()), wideBytesMax)
			g.renew(w)
		}
	}
}

// renew widens the window as far as the memory budget allows. The budget's headroom covers the client's copies.
func (g *growth) renew(w *window) {
	if g.account == nil {
		g.account = g.run.Memory.Open(budget.Buffers)
	}
	g.renewed = g.run.Clock.Mono()
	w.widen(min(g.wanted, g.account.Fit(g.wanted)/budget.Headroom))
}

// review is called between polls. g may be nil.
func (g *growth) review(w *window) {
	if g == nil || g.account == nil {
		return
	}
	switch now := g.run.Clock.Mono(); {
	case now.Sub(g.filled) > narrowTime:
		w.widen(0)
		g.account.Close()
		g.account, g.wanted = nil, 0
	case now.Sub(g.renewed) > renewTime:
		g.renew(w)
	}
}

func (g *growth) close() {
	if g.large != nil {
		g.run.CloseClient(g.large)
	}
	if g.account != nil {
		g.account.Close()
	}
}
