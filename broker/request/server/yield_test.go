package server

import (
	"bytes"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
)

// validator takes long to validate a Produce request, and then passes it to another goroutine.
type validator struct {
	echo
	passed, committed, overlaps atomic.Int32
	done                        chan struct{}
}

func (v *validator) Serve(r *Request) (Body, bool, error) {
	if n := v.passed.Load(); n > 0 && v.committed.Load() == n {
		v.overlaps.Add(1)
	}
	time.Sleep(yieldAfter) // virtual time
	v.passed.Add(1)
	go func() {
		v.committed.Add(1)
		v.done <- struct{}{}
	}()
	return v.echo.Serve(r)
}

func TestCommitStartsBeforeTheNextValidation(t *testing.T) {
	const requests = 5
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		clk, v := sysclock.New(), &validator{done: make(chan struct{}, requests)}
		r := &rig{net: memnet.New(clk), srv: New(Config{Clock: clk, Events: event.Discard{}, Budget: NewBudget(clk, 1<<20), MaxFrameBytes: 1 << 20})}
		ln, err := r.net.Listen("broker:1")
		if err != nil {
			t.Fatal(err)
		}
		r.srv.Serve("PLAINTEXT", ln, v, nil)
		_, err = r.dial(t).Write(bytes.Repeat(frame(keyProduce, 3, 1, "p"), requests))
		if err != nil {
			t.Fatal(err)
		}
		for range requests {
			<-v.done
		}
		if v.overlaps.Load() == 0 { // the scheduler may resume a yielding goroutine first, but not every time
			t.Error("no commit started while further requests were waiting")
		}
		if err := r.srv.Close(); err != nil {
			t.Error(err)
		}
	})
}
