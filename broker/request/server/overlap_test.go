package server

import (
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// follower responds to each Fetch on command, and records durable reports.
type follower struct {
	responses chan string
	seen      chan int16
}

type deferred struct {
	f    *follower
	conn *Conn
}

func (d deferred) AppendTo(dst []byte) []byte { return dst }

func (d deferred) Await() (Body, bool) {
	select {
	case text := <-d.f.responses:
		return raw(text), true
	case <-d.conn.Closed():
		return nil, false
	}
}

func (f *follower) Serve(r *Request) (Body, bool, error) {
	f.seen <- r.Key
	if r.Key == kafka.KeyDurableReport {
		return nil, false, nil
	}
	r.Overlap()
	r.Slot().Complete(deferred{f, r.Conn})
	return nil, true, nil
}

func (f *follower) LimitsConcurrency(key int16) bool { return key == keyMetadata }
func (f *follower) Gone(*Conn)                       {}

// followed returns a server and a follower's connection to it.
func followed(t *testing.T) (*Server, *follower, transport.Conn) {
	t.Helper()
	clk := sysclock.New()
	net := memnet.New(clk)
	f := &follower{responses: make(chan string), seen: make(chan int16, 16)}
	srv := New(Config{Clock: clk, Events: event.Discard{}, Budget: NewBudget(clk, 1<<20), MaxFrameBytes: 1 << 20})
	ln, err := net.Listen("broker:1")
	if err != nil {
		t.Fatal(err)
	}
	srv.Serve("PLAINTEXT", ln, f, nil)
	t.Cleanup(func() {
		if err := srv.Close(); err != nil {
			t.Error(err)
		}
	})
	c, err := net.Dial("broker:1", time.Second, nil)
	if err != nil {
		t.Fatal(err)
	}
	return srv, f, c
}

// A report bypasses a waiting fetch, the next fetch is read concurrently, and responses keep their
// order. Closing the connection cancels the wait.
func TestReportPassesWaitingFetch(t *testing.T) {
	_, f, c := followed(t)
	send := func(b []byte) {
		t.Helper()
		if _, err := c.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	send(frame(1, 4, 1, "first"))
	send(frame(kafka.KeyDurableReport, 0, 2, "report"))
	send(frame(1, 4, 3, "second"))
	for _, want := range []int16{1, kafka.KeyDurableReport, 1} {
		if key := <-f.seen; key != want {
			t.Fatalf("key %d is served, want %d", key, want)
		}
	}
	f.responses <- "a"
	f.responses <- "b"
	for i, want := range []string{"a", "b"} {
		if id, body := readResponse(t, c); id != int32(1+2*i) || body != want {
			t.Fatalf("response %d %q", id, body)
		}
	}
	send(frame(1, 4, 4, "third"))
	<-f.seen
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, make([]byte, 1)); err == nil {
		t.Fatal("read of a closed connection")
	}
}

// A follower's large fetch is admitted while clients hold their entire budget.
func TestFollowersHaveMemoryApart(t *testing.T) {
	srv, f, c := followed(t)
	if _, err := c.Write(frame(1, 4, 1, "first")); err != nil {
		t.Fatal(err)
	}
	<-f.seen
	crowd(t, srv.budget, 1, 1<<20, 1<<20)
	go func() { _, _ = c.Write(frame(1, 4, 2, strings.Repeat("x", 200<<10))) }()
	for len(f.seen) == 0 {
		if srv.budget.contended() {
			t.Fatal("the follower waits for clients")
		}
		runtime.Gosched()
	}
}
