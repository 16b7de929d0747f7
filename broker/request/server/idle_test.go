package server

import (
	"errors"
	"io"
	"runtime"
	"testing"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// large responds to every request with a fixed number of bytes, and signals when a connection has
// closed.
type large struct {
	bytes int
	gone  chan struct{}
}

func (h large) Serve(*Request) (Body, bool, error) { return raw(make([]byte, h.bytes)), false, nil }
func (h large) LimitsConcurrency(key int16) bool   { return key == keyMetadata }
func (h large) Gone(*Conn)                         { close(h.gone) }

// nopSniffer is a Sniffer that does nothing.
type nopSniffer struct{}

func (nopSniffer) Take(transport.Conn, acl.Caller, []byte) { panic("this is no Kafka frame") }

const idleLimit = 10 * time.Minute

// idleRig returns a server that closes idle connections, and one connection to it.
func idleRig(t *testing.T, responseBytes int, sniffer Sniffer) (*manual.Clock, large, transport.Conn) {
	t.Helper()
	h := large{responseBytes, make(chan struct{})}
	clk, c := idleServer(t, h, sniffer, nil)
	return clk, h, c
}

func idleServer(t *testing.T, h Handler, sniffer Sniffer, unproven func(string) bool) (*manual.Clock, transport.Conn) {
	t.Helper()
	clk := manual.New()
	clk.Advance(time.Second)
	net := memnet.New(clk)
	srv := New(Config{Clock: clk, Events: event.Discard{}, Budget: NewBudget(clk, 64<<20), MaxFrameBytes: 1 << 20, IdleTimeout: idleLimit, Unproven: unproven})
	ln, err := net.Listen("broker:1")
	if err != nil {
		t.Fatal(err)
	}
	srv.Serve("PLAINTEXT", ln, h, sniffer)
	c, err := net.Dial("broker:1", time.Second, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(c.Close(), srv.Close()) })
	return clk, c
}

// awaitEnd advances the clock until the server has closed the connection.
func awaitEnd(clk *manual.Clock, h large) {
	for {
		select {
		case <-h.gone:
			return
		default:
			clk.Advance(time.Second)
			runtime.Gosched()
		}
	}
}

// An idle connection is closed, even on a listener that sniffs its first bytes.
func TestSilentConnectionsEnd(t *testing.T) {
	for _, sniffer := range []Sniffer{nil, nopSniffer{}} {
		clk, h, _ := idleRig(t, 1, sniffer)
		awaitEnd(clk, h)
	}
}

// A client that sends a request and never reads the response is idle too.
func TestConnectionsThatAreNotReadEnd(t *testing.T) {
	clk, h, c := idleRig(t, 4<<20, nil)
	if _, err := c.Write(frame(keyFetch, 4, 1, "")); err != nil {
		t.Fatal(err)
	}
	awaitEnd(clk, h)
}

// A client that reads slowly but steadily receives a response that takes longer than the idle
// timeout.
func TestSlowReadersGetTheirResponse(t *testing.T) {
	clk, _, c := idleRig(t, 4<<20, nil)
	if _, err := c.Write(frame(keyFetch, 4, 1, "")); err != nil {
		t.Fatal(err)
	}
	for part := range 16 {
		if _, err := io.ReadFull(c, make([]byte, 256<<10)); err != nil {
			t.Fatalf("part %d: %v", part, err)
		}
		clk.Advance(idleLimit / 10)
	}
}

// A connection stays open for the full idle timeout after its last request, regardless of when the
// timeout was last renewed.
func TestIdleConnectionsAreNotClosedEarly(t *testing.T) {
	clk, _, c := idleRig(t, 1, nil)
	for _, passed := range []time.Duration{idleLimit / 10, idleLimit - 1, 0} {
		if _, err := c.Write(frame(keyMetadata, 1, 1, "")); err != nil {
			t.Fatal(err)
		}
		readResponse(t, c)
		clk.AwaitPending(2) // the janitor and the reader
		clk.Advance(passed)
	}
}

// login treats any request as a successful authentication.
type login struct{ large }

func (h login) Serve(r *Request) (Body, bool, error) {
	r.Conn.Unproven = false
	return h.large.Serve(r)
}

// The authentication timeout does not close an authenticated connection.
func TestLoggedInConnectionsStay(t *testing.T) {
	clk, c := idleServer(t, login{large{1, make(chan struct{})}}, nil, func(string) bool { return true })
	for range 3 {
		if _, err := c.Write(frame(keyMetadata, 1, 1, "")); err != nil {
			t.Fatal(err)
		}
		readResponse(t, c)
		clk.AwaitPending(2) // the janitor and the reader
		clk.Advance(authTimeout + time.Second)
	}
}
