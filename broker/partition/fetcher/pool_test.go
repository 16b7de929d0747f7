package fetcher

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock/manual"
)

// testPool returns the pool of a peer that requests at most 10 MiB of records.
func testPool() (p *pool, back func(...[]byte)) {
	f := &Fetcher{cfg: Config{AnswerBytes: 10 << 20}}
	p = &pool{wholeBytesMax: f.cfg.wholeBytesMax(), allotment: f.allotment, freed: func() {}}
	return p, func(bodies ...[]byte) {
		for _, b := range bodies {
			p.use(b)
			p.TakeBack(b)
		}
	}
}

// TestPool checks that a returned buffer is reused for responses that need at least half of it.
func TestPool(t *testing.T) {
	p, back := testPool()
	back(p.get(1<<20), p.get(3<<20))
	for _, step := range []struct{ ask, want int }{
		{ask: 900 << 10, want: 1 << 20},      // the smallest sufficient buffer
		{ask: 1<<20 + 1, want: 5 << 18},      // allocated: a buffer of three times the size is not reused
		{ask: 3 << 19, want: 3 << 20},        // a buffer of twice the size is reused
		{ask: 5<<20 - 1, want: 5 << 20},      // allocated
		{ask: 10<<20 + 9999, want: 12 << 20}, // the requested maximum plus overhead
		{ask: 40 << 20, want: 12 << 20},      // only the initial buffer
		{ask: 30, want: 2 << 10},
	} {
		b := p.get(step.ask)
		if len(b) != 0 || cap(b) != step.want {
			t.Errorf("for %d bytes: %d of %d, want 0 of %d", step.ask, len(b), cap(b), step.want)
		}
		back(b)
	}
	grown := make([]byte, 40<<20)
	if back(grown); p.cache.Size() > p.cachedBytesMax() || p.cache.Least(13<<20, len(grown)) != 0 {
		t.Errorf("%d bytes are kept", p.cache.Size())
	}
}

// TestPoolCountsResponses checks that a response is accounted by its length, not by the capacity of
// its buffer.
func TestPoolCountsResponses(t *testing.T) {
	p, back := testPool()
	back(p.get(2 << 20))
	b := p.get(1 << 20)[:1<<20]
	if p.use(b); cap(b) != 2<<20 || p.inUse != 1<<20 {
		t.Errorf("%d bytes are pinned by %d in memory of %d", p.inUse, len(b), cap(b))
	}
	if p.TakeBack(b); p.inUse != 0 {
		t.Errorf("%d bytes are pinned after the last came back", p.inUse)
	}
}

// TestPeerTrims checks that a peer frees its buffers when responses stop arriving, including a
// buffer that is returned while the peer is idle.
func TestPeerTrims(t *testing.T) {
	clk := manual.New()
	p := testPeer(t)
	p.f.cfg.Clock, p.f.stop = clk, make(chan struct{})
	body := p.pool.get(1 << 20)[:1<<20]
	p.pool.use(body)
	p.f.wg.Add(1)
	go p.run()
	defer func() {
		close(p.f.stop)
		p.f.wg.Wait()
	}()
	rounds := func(n int) {
		for range n {
			clk.AwaitPending(1) // the peer has finished its turn and is waiting
			clk.AdvanceToNext()
		}
		clk.AwaitPending(1)
	}
	rounds(3)
	p.pool.TakeBack(body)
	p.pool.mu.Lock()
	kept := p.pool.cache.Size()
	p.pool.mu.Unlock()
	if kept != 1<<20 {
		t.Fatalf("%d bytes are kept", kept)
	}
	began := clk.Mono()
	rounds(2)
	p.pool.mu.Lock()
	kept = p.pool.cache.Size()
	p.pool.mu.Unlock()
	if took := clk.Mono().Sub(began); kept != 0 || took > 2*buffer.TrimEvery {
		t.Errorf("%d unused bytes are still cached after %s", kept, took)
	}
}
