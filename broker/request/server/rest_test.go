package server

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/moldau/moldau/clock/manual"
)

// pipelined responds to every request through a Slot, as the broker responds to Produce.
type pipelined struct{ large }

func (pipelined) Serve(r *Request) (Body, bool, error) {
	r.Slot().Complete(raw("done"))
	return nil, true, nil
}

// running reports whether a goroutine is in a method of Conn.
func running(method string) bool {
	stacks := make([]byte, 1<<20)
	return bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("server.(*Conn)."+method+"("))
}

// awaitRest advances the clock until the only connection rests. The writer must have recorded its
// last response, or the connection would not rest.
func awaitRest(clk *manual.Clock) {
	clk.AwaitPending(2) // the janitor and the reader
	clk.Advance(restAfter)
	for running("serve") || running("writeLoop") || !running("rest") {
		runtime.Gosched()
	}
}

// A connection stops its writer during each pause, serves requests after it, and still closes at the
// idle timeout.
func TestConnectionsRest(t *testing.T) {
	h := watched{pipelined{large{gone: make(chan struct{})}}, make(chan *Conn, 1)}
	clk, c := idleServer(t, h, nil, nil)
	for i := range int32(3) {
		if _, err := c.Write(frame(keyProduce, 3, i, "records")); err != nil {
			t.Fatal(err)
		}
		if correlation, body := readResponse(t, c); correlation != i || body != "done" {
			t.Fatalf("response %d: got %d, %q", i, correlation, body)
		}
		if _, err := (<-h.conns).admit(1); err != nil { // waits for the writer
			t.Fatal(err)
		}
		awaitRest(clk)
	}
	awaitEnd(clk, h.large)
}

// watched reports the connection of each request.
type watched struct {
	pipelined
	conns chan *Conn
}

func (h watched) Serve(r *Request) (Body, bool, error) {
	h.conns <- r.Conn
	return h.pipelined.Serve(r)
}

// A pause within the length of a frame, or within its body, loses no bytes.
func TestPauseWithinFrame(t *testing.T) {
	clk, _, c := idleRig(t, 1, nil)
	request := frame(keyMetadata, 1, 7, "topics")
	for _, cut := range []int{2, len(request) - 2} {
		if _, err := c.Write(request[:cut]); err != nil {
			t.Fatal(err)
		}
		clk.AwaitPending(2) // the janitor and the reader
		clk.Advance(restAfter)
		if _, err := c.Write(request[cut:]); err != nil {
			t.Fatal(err)
		}
		if correlation, _ := readResponse(t, c); correlation != 7 {
			t.Fatalf("got the correlation ID %d", correlation)
		}
	}
}
