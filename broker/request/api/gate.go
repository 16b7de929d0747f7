package api

import (
	"sync"

	"github.com/moldau/moldau/broker/request/server"
)

const (
	// elementsFree is the number of array elements up to which a request bypasses the gate, so that
	// ordinary requests never wait.
	elementsFree = 64
	// elementsInFlightMax is the maximum total number of array elements in the large requests that
	// are in flight. A decoded element takes a few hundred bytes. That is many times its wire size,
	// which is all that the request memory limit covers.
	elementsInFlightMax = requestElementsMax
)

// gate admits large requests for decoding in FIFO order.
type gate struct {
	mu      sync.Mutex
	used    int
	waiters []*gateWaiter
}

type gateWaiter struct {
	n     int
	ready chan struct{}
}

// enter waits until a request with n elements is admitted and returns the value to pass to leave.
// It returns false if closed is closed first.
func (g *gate) enter(n int, closed <-chan struct{}) (int, bool) {
	if n <= elementsFree {
		return 0, true
	}
	g.mu.Lock()
	if len(g.waiters) == 0 && g.used+n <= elementsInFlightMax {
		g.used += n
		g.mu.Unlock()
		return n, true
	}
	w := &gateWaiter{n: n, ready: make(chan struct{})}
	g.waiters = append(g.waiters, w)
	g.mu.Unlock()
	select {
	case <-w.ready:
		return n, true
	case <-closed:
	}
	g.mu.Lock()
	for i := range g.waiters {
		if g.waiters[i] == w {
			g.waiters = append(g.waiters[:i:i], g.waiters[i+1:]...)
			g.mu.Unlock()
			return 0, false
		}
	}
	g.mu.Unlock()
	g.leave(n) // admitted concurrently
	return 0, false
}

// leave releases the elements that enter returned.
func (g *gate) leave(n int) {
	if n == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.used -= n
	for len(g.waiters) > 0 && g.used+g.waiters[0].n <= elementsInFlightMax {
		g.used += g.waiters[0].n
		close(g.waiters[0].ready)
		g.waiters[0] = nil
		g.waiters = g.waiters[1:]
	}
}

// contended reports whether requests are waiting for admission.
func (g *gate) contended() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.waiters) > 0
}

var errGoneWaiting = server.Refused{Text: "the connection closed while a large request was waiting for admission"}
