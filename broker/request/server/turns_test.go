package server

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/clock/manual"
)

// asker takes a turn on a new goroutine.
func asker(t *turns, closed <-chan struct{}) <-chan bool { return askerOf(t, closed, 0) }

// askerOf is like asker for a request of the given size.
func askerOf(t *turns, closed <-chan struct{}, bytes int) <-chan bool {
	got := make(chan bool, 1)
	go func() { got <- t.take(closed, bytes) }()
	return got
}

// queued waits until n requests wait for a turn.
func queued(t *turns, n int) {
	for {
		t.mu.Lock()
		now := len(t.waiting)
		t.mu.Unlock()
		if now == n {
			return
		}
	}
}

// Turns are granted in request order. A turn granted to a closed connection passes to the next
// waiter.
func TestTurnsAreFirstComeFirstServed(t *testing.T) {
	turns := newTurns(manual.New(), 1)
	if !turns.take(nil, 0) {
		t.Fatal("the first turn is not free")
	}
	gone := make(chan struct{})
	first := asker(turns, nil)
	queued(turns, 1)
	leaves := asker(turns, gone)
	queued(turns, 2)
	last := asker(turns, nil)
	queued(turns, 3)
	close(gone)
	if <-leaves {
		t.Fatal("a turn for a connection that closed")
	}
	queued(turns, 2)
	turns.giveBack()
	if !<-first {
		t.Fatal("the first in the queue got no turn")
	}
	select {
	case <-last:
		t.Fatal("two concurrent turns with a limit of one")
	default:
	}
	turns.giveBack()
	if !<-last {
		t.Fatal("the last in the queue got no turn")
	}
	turns.giveBack()
	if turns.free != 1 || len(turns.waiting) != 0 {
		t.Fatalf("%d free, %d waiting at the end", turns.free, len(turns.waiting))
	}
}

// Every other turn goes to the smallest request, so many large requests do not starve small ones,
// or vice versa.
func TestSmallRequestsAreNotStarved(t *testing.T) {
	turns := newTurns(manual.New(), 1)
	turns.take(nil, 0)
	var asked []<-chan bool
	for i, bytes := range []int{1000, 1000, 1000, 10, 10} {
		asked = append(asked, askerOf(turns, nil, bytes))
		queued(turns, i+1)
	}
	for _, next := range []int{3, 0, 4, 1, 2} {
		turns.giveBack()
		<-asked[next]
	}
}

// A turn that is granted while its connection closes is not lost.
func TestTurnsSurviveAbandoning(t *testing.T) {
	turns := newTurns(manual.New(), 1)
	w := &waiter{ready: make(chan bool, 1)}
	turns.free = 0 // it was given to w
	turns.abandon(w)
	if turns.free != 1 {
		t.Fatalf("%d turns are free", turns.free)
	}
}

// writer returns a connection whose response is being written.
func writer(id uint64) *Conn {
	c := &Conn{id: id, srv: &Server{budget: NewBudget(manual.New(), 1<<20), followers: NewBudget(manual.New(), 1<<20)}, tc: closeOnly{make(chan struct{})}, closed: make(chan struct{})}
	c.drained.L = &c.mu
	return c
}

// While unread responses exceed their limit, no turn is granted. The longest-stalled connections
// are evicted first, up to the limit per round, and then turns are granted again.
func TestUnreadResponsesBlockTurns(t *testing.T) {
	clk := manual.New()
	turns := newTurns(clk, 2)
	var conns []*Conn
	for i := range evictionsMax + 3 {
		conns = append(conns, writer(uint64(i)))
		turns.writing(conns[i], responseBytesMax)
		clk.Advance(1)
	}
	waits := asker(turns, nil)
	queued(turns, 1)
	turns.sweep()
	if conns[0].gone.Load() {
		t.Fatal("ended before it stalled")
	}
	if !turns.contended() {
		t.Fatal("responses over the limit do not count as contention")
	}
	clk.Advance(writeStalledAfter)
	turns.sweep()
	for i, c := range conns {
		if c.gone.Load() != (i < evictionsMax) {
			t.Errorf("connection %d of %d ended: %v", i, len(conns), c.gone.Load())
		}
	}
	turns.sweep()
	for i, c := range conns {
		if last := i >= len(conns)-2; c.gone.Load() == last { // these are within the limit once the others are evicted
			t.Errorf("connection %d of %d after the second round ended: %v", i, len(conns), c.gone.Load())
		}
		turns.written(c)
	}
	if !<-waits || len(turns.writes) != 0 {
		t.Fatalf("%d responses are left", len(turns.writes))
	}
}

// Unread responses are also limited when no request needs a turn.
func TestUnreadResponsesAreBounded(t *testing.T) {
	clk := manual.New()
	turns := newTurns(clk, 1)
	const n = unreadBytesMax/responseBytesMax + 2
	var conns []*Conn
	for i := range n {
		conns = append(conns, writer(uint64(i)))
		turns.writing(conns[i], responseBytesMax)
		clk.Advance(1)
		if turns.contended() != (i == n-1) {
			t.Errorf("with %d unread responses memory is short: %t", i+1, turns.contended())
		}
	}
	clk.Advance(writeStalledAfter)
	turns.sweep()
	if left := slices.DeleteFunc(conns, func(c *Conn) bool { return c.gone.Load() }); len(left) != 2 {
		t.Errorf("%d of %d connections are left, not two", len(left), n)
	}
}

// A single client that reads a large response slowly never blocks others.
func TestOneSlowReaderDoesNotBlockOthers(t *testing.T) {
	clk := manual.New()
	turns := newTurns(clk, 1)
	c := writer(1)
	turns.writing(c, 2*responseBytesMax)
	closed := make(chan struct{})
	close(closed)
	for range 3 {
		clk.Advance(writeStalledAfter * 9 / 10)
		turns.taken(c)
		if !turns.take(closed, 10) {
			t.Fatal("no turn is granted immediately")
		}
		turns.giveBack()
	}
}

// slowly is a client that reads part of its response just often enough not to be considered
// stalled.
type slowly struct {
	closeOnly
	clk   *manual.Clock
	turns *turns
	other *Conn // another equally slow client
}

func (s slowly) Write(p []byte) (int, error) {
	s.turns.taken(s.other)
	s.clk.Advance(writeStalledAfter - 1)
	s.turns.sweep()
	return len(p), nil
}

// A large response is not evicted while its client reads it, or while no request waits.
func TestLargeResponsesReachSlowClients(t *testing.T) {
	clk := manual.New()
	turns := newTurns(clk, 1)
	c, other := writer(1), writer(2)
	c.srv.turns, c.tc = turns, slowly{closeOnly{make(chan struct{})}, clk, turns, other}
	turns.writing(c, 2*responseBytesMax)
	turns.writing(other, 2*responseBytesMax)
	clk.Advance(writeStalledAfter)
	if turns.sweep(); c.gone.Load() {
		t.Fatal("evicted although no request waits")
	}
	turns.taken(c)
	turns.taken(other)
	waits := asker(turns, nil)
	queued(turns, 1)
	if _, err := (outgoing{c}).Write(make([]byte, 3*idleBytesMax)); err != nil || c.gone.Load() {
		t.Fatalf("ended while its client reads, %v", err)
	}
	for begun := clk.Mono(); !c.gone.Load(); turns.sweep() { // but not indefinitely
		clk.Advance(writeStalledAfter / 2)
		turns.taken(c)
		turns.taken(other)
		if clk.Mono().Sub(begun) > writeLongest {
			t.Fatal("the others wait until it has read everything")
		}
	}
	turns.written(c)
	turns.written(other)
	<-waits
}
