package server

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/net/memnet"
)

// timed takes a fixed time for each request. The test completes Produce requests.
type timed struct {
	clk   *manual.Clock
	slots chan *Slot
}

func (h timed) Serve(r *Request) (Body, bool, error) {
	h.clk.Advance(time.Millisecond)
	if r.Key == keyProduce {
		h.slots <- r.Slot()
		return nil, true, nil
	}
	since := r.Now()
	h.clk.Advance(2 * time.Millisecond)
	r.Waited(since)
	return raw("answer"), false, nil
}

func (timed) LimitsConcurrency(key int16) bool { return key == keyMetadata }
func (timed) Gone(*Conn)                       {}

// Each part of a request's time is counted in the right phase, and the phases add up to the total.
func TestTimesOfRequests(t *testing.T) {
	clk := manual.New()
	net := memnet.New(clk)
	srv := New(Config{Clock: clk, Events: event.Discard{}, Budget: NewBudget(clk, 64<<20), MaxFrameBytes: 1 << 20})
	ln, err := net.Listen("broker:1")
	if err != nil {
		t.Fatal(err)
	}
	h := timed{clk, make(chan *Slot)}
	srv.Serve("PLAINTEXT", ln, h, nil)
	c, err := net.Dial("broker:1", time.Second, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	send := func(key int16, id int32) {
		t.Helper()
		if _, err := c.Write(frame(key, 1, id, "")); err != nil {
			t.Fatal(err)
		}
	}
	send(keyProduce, 1)
	first := <-h.slots
	send(keyProduce, 2)
	second := <-h.slots // a millisecond after the first
	clk.Advance(10 * time.Millisecond)
	second.Complete(raw("answer"))
	clk.Advance(20 * time.Millisecond)
	first.Complete(raw("answer"))
	for id := range int32(2) {
		if got, _ := readResponse(t, c); got != id+1 {
			t.Fatalf("response to %d", got)
		}
	}
	send(keyMetadata, 3)
	readResponse(t, c)
	if err := srv.Close(); err != nil {
		t.Fatal(err)
	}
	type parts [Phases]time.Duration // Total, RequestQueue, Local, Remote, ResponseQueue, ResponseSend
	for i, want := range []struct {
		key, count int
		parts      parts
	}{
		{keyProduce, 2, parts{63, 0, 2, 31 + 10, 20, 0}}, {keyMetadata, 1, parts{3, 0, 1, 2, 0, 0}},
	} {
		got := srv.Stats().Requests[i]
		if int(got.Key) != want.key || int(got.Count) != want.count {
			t.Fatalf("%d requests of key %d, want %d of %d", got.Count, got.Key, want.count, want.key)
		}
		for phase, ms := range want.parts {
			if c := &got.Times[phase]; time.Duration(c.Nanos) != ms*time.Millisecond || int(c.Total()) != want.count {
				t.Errorf("key %d, phase %d: %v in %d requests, want %v in %d", want.key, phase, time.Duration(c.Nanos), c.Total(), ms*time.Millisecond, want.count)
			}
		}
	}
}

// BenchmarkTimes measures the cost of request metrics, excluding clock reads.
func BenchmarkTimes(b *testing.B) {
	c := &Conn{srv: &Server{}}
	t := times{arrived: 0, started: 0, worked: 10_000, completed: 150_000, taken: 155_000}
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			c.srv.stats.request(keyProduce, 100)
			c.recordTimes(keyProduce, &t, 170_000)
		}
	})
}
