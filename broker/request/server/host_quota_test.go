package server

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// After a burst, an address is limited to its rate. Rejected attempts do not count against it.
func TestRateOfAnAddress(t *testing.T) {
	const rate = 2.0
	var c hostQuotas
	let := 0
	now := clock.Mono(0).Add(time.Hour)
	for end := now.Add(110 * time.Second); now < end; now = now.Add(50 * time.Millisecond) {
		if c.take("a", now, rate) == 0 {
			let++
		}
	}
	if want := int(rate * 120); let < want-2 || let > want+2 { // including the ten seconds of the burst
		t.Errorf("%d connections in 110 s, want %d", let, want)
	}
	if c.take("b", now, rate) != 0 {
		t.Error("another address has to wait, too")
	}
}

// A client that connects too often is closed after a delay, without a response. Other clients are
// served during the delay.
func TestConnectionOverQuotaIsClosed(t *testing.T) {
	clk := manual.New()
	network := memnet.New(clk)
	crowded := true
	srv := New(Config{Clock: clk, Events: event.Discard{}, Budget: NewBudget(clk, 8<<20), MaxFrameBytes: 1 << 20,
		Limits: func(_, _ string) Limits {
			l := Limits{Node: 99, Listener: 99, Host: 99}
			if crowded {
				l.HostRate = 0.1
			}
			return l
		}})
	ln, err := network.Listen("clients:1")
	if err != nil {
		t.Fatal(err)
	}
	srv.Serve("CLIENTS", ln, &echo{}, nil)
	t.Cleanup(func() {
		if err := srv.Close(); err != nil {
			t.Error(err)
		}
	})
	dial := func() transport.Conn {
		c, err := network.Dial("clients:1", time.Second, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	if !responds(t, dial()) {
		t.Fatal("the first connection is not served")
	}
	ended := make(chan error, 1)
	late := dial()
	go func() {
		_, err := late.Read(make([]byte, 1))
		ended <- err
	}()
	for srv.Stats().OverHost == 0 {
		clk.Advance(0)
	}
	crowded = false // set while no connection is being accepted
	if !responds(t, dial()) {
		t.Error("the next connection waits behind the rejected one")
	}
	select {
	case <-ended:
		t.Fatal("a connection over the rate was closed immediately")
	default:
	}
	for {
		select {
		case err := <-ended:
			if !errors.Is(err, io.EOF) {
				t.Errorf("a connection that came too soon ended by %v", err)
			}
			return
		default:
			clk.Advance(time.Second / 10)
		}
	}
}
