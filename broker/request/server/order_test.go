package server

import (
	"runtime"
	"testing"

	"github.com/moldau/moldau/clock/manual"
)

// Among frames that wait for memory, the one with the smallest declared size is first.
func TestSmallerFramesComeFirst(t *testing.T) {
	b := NewBudget(manual.New(), 16<<20)
	fill := crowd(t, b, 1, 1<<20, 16<<20)
	waiting := func(declared int64, waiters int) <-chan bool {
		granted := make(chan bool, 1)
		go func() { granted <- b.charge(&arrival{conn: &Conn{}, declared: declared}, 1<<10) }()
		for {
			b.mu.Lock()
			n := len(b.waiters)
			b.mu.Unlock()
			if n == waiters {
				return granted
			}
			runtime.Gosched()
		}
	}
	large, small := waiting(1<<20, 1), waiting(1<<10, 2)
	b.mu.Lock()
	first := b.waiters[0].size
	b.mu.Unlock()
	if first != 1<<10 {
		t.Errorf("a frame of %d bytes comes first", first)
	}
	for _, a := range fill {
		b.giveBack(a, make([]byte, 16<<20))
	}
	if !<-small || !<-large {
		t.Error("a frame got no memory")
	}
}
