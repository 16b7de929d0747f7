package server

import (
	"cmp"
	"encoding/binary"
	"errors"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/preempt"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/net/transport"
)

const (
	// readBufferBytes is the size of the read-ahead buffer.
	readBufferBytes = 2 << 10
	// pipelineLenMax is the maximum number of Produce requests in flight on one connection.
	pipelineLenMax = 64
)

// Conn is a client's connection.
type Conn struct {
	// Listener is the listener that accepted the connection.
	Listener *Listener
	// Host is the client's address without the port.
	Host string
	// Principal is the client's identity. Only the reader goroutine changes it, while no other
	// request is being served.
	Principal acl.Principal
	// Groups are the user groups from the client's last authentication. The rule for Principal applies.
	Groups acl.Groups
	// Account is nil unless the client has authenticated with a password or a delegation token.
	Account atomic.Pointer[Account]
	// Trusted is set for in-process connections, which bypass authorization.
	Trusted bool
	// Login holds the handler's authentication state. Unproven is set until the client has
	// authenticated, and subjects the connection to a short timeout. Only the reader goroutine
	// accesses either field.
	Login    any
	Unproven bool
	// Plain is set if the connection is exempt from its listener's authentication.
	Plain bool
	// Raw, while not nil, receives frames without a header and returns their responses. A nil
	// response is not sent.
	Raw func(frame []byte) (response []byte, err error)
	// State belongs to the handler. Only the reader goroutine accesses it.
	State any
	// Producer is the handler's state for Produce requests, or nil. Only the reader goroutine accesses it.
	// Hurry is called when a request must wait for earlier responses, and must not block.
	Producer interface{ Hurry() }
	// SoftwareName and SoftwareVersion come from the client's ApiVersions request.
	SoftwareName, SoftwareVersion string
	// Admitted is set once the handler has checked the connection against the limits of tenants.
	// Tenant is the tenant that it counts against. Only the reader goroutine accesses either field.
	Admitted bool
	Tenant   string

	srv *Server
	tc  transport.Conn
	id  uint64

	in       []byte // bytes read ahead: in[inFrom:]
	inFrom   int
	readBuf  []byte
	first    [4]byte     // receives the bytes that end a rest
	trusted  int         // largest frame completed, up to frameTrustBytesMax
	overlaps atomic.Bool // see Request.Overlap
	greeted  atomic.Bool // the handshake is over; see SendAway
	draining atomic.Bool // no more frames are accepted; see SendAway
	// dismissAt is the time from which Dismiss takes effect, or 0. The reader owns it.
	dismissAt clock.Mono
	// overQuota is set if the connection is never served and closeOverQuota closes it.
	overQuota bool
	arr       arrival
	claim     Claim
	out       []byte // encoding buffer of the goroutine that writes

	mu       sync.Mutex
	ring     []*Slot // reserved, not written yet; in request order
	drained  sync.Cond
	wake     chan struct{}
	writing  bool // the writer goroutine is running, and the connection does not rest
	ended    bool // nothing more is reserved or written
	failed   bool
	evicted  error         // the reason, if the connection was evicted to free memory
	finished chan struct{} // closed when the writer goroutine exits

	gone        atomic.Bool
	sendingFile atomic.Bool // a file is being sent
	closed      chan struct{}

	muted  atomic.Pointer[mute]   // nil if not muted
	client atomic.Pointer[client] // the sender of the last request, or nil

	used atomic.Int64 // clock.Mono of the last request
	// readIdle and writeIdle are the times at which the idle timeouts were last renewed. The reader
	// owns readIdle, and the goroutine that currently writes owns writeIdle.
	readIdle, writeIdle clock.Mono
	// authenticating is set while the authentication timeout applies.
	authenticating bool
	// watching is set while the read timeout is the one that detects a pause.
	watching bool
}

// Port returns the client's port.
func (c *Conn) Port() string {
	address := c.tc.RemoteAddr()
	return address[strings.LastIndexByte(address, ':')+1:]
}

// Closed returns a channel that is closed when the connection closes. A handler that blocks on the
// reader goroutine must also select on it.
func (c *Conn) Closed() <-chan struct{} { return c.closed }

// Overlap allows the connection's later requests to be read before earlier ones have responses, as
// for Produce. It is meant for followers, whose fetches wait for a long time and yield to the next
// fetch. Responses keep their order. These requests use a budget separate from that of clients,
// which may be waiting for the follower.
func (r *Request) Overlap() { r.Conn.overlaps.Store(true) }

// budget returns the budget to charge for the connection's next frame.
func (c *Conn) budget() *Budget {
	if c.overlaps.Load() {
		return c.srv.followers
	}
	return c.srv.budget
}

// serve runs the reader goroutine.
func (c *Conn) serve(h *hold) {
	switch err := c.readLoop(); {
	case errors.Is(err, errTaken):
		c.handOver(h)
	case errors.Is(err, errRest):
		c.srv.wg.Add(1)
		go c.rest()
	default:
		c.finish(err)
	}
}

// finish closes the connection after its reader has failed with err.
func (c *Conn) finish(err error) {
	if c.draining.Load() {
		c.drain()
	}
	c.end()
	c.srv.forget(c, err)
}

func (c *Conn) readLoop() error {
	var req *Request
	for fresh := c.Listener.sniffer != nil; ; {
		c.awaitMute()
		if fresh {
			if err := c.sniff(); err != nil {
				return err
			}
			fresh = c.Unproven // authentication may precede a takeover by the Sniffer
		}
		frame, queued, err := c.readFrame()
		if err != nil {
			return err
		}
		if c.draining.Load() {
			frame.Release()
			return errDrained
		}
		if req == nil {
			req = new(Request)
		}
		*req = Request{Conn: c, Frame: frame}
		if err := c.serveFrame(req, queued); err != nil {
			return err
		}
		if !req.carriesRecords() {
			req = nil
		}
	}
}

// serveFrame serves a result of readFrame.
func (c *Conn) serveFrame(req *Request, queued clock.Mono) error {
	frame := req.Frame
	defer req.Release()
	defer c.claim.Hold(0)
	if c.Raw != nil {
		return c.serveRaw(frame.Bytes())
	}
	size := len(frame.Bytes())
	req.times.started = c.now()
	req.times.arrived = cmp.Or(queued, req.times.started)
	if err := c.srv.keys.parseHeader(frame.Bytes(), req); err != nil {
		return err
	}
	c.used.Store(int64(req.times.started))
	if !c.greeted.Load() && !isHandshake(req.Key) {
		c.greeted.Store(true)
	}
	if req.Key == keyDurableReport { // it has no response
		_, _, err := c.Listener.handler.Serve(req)
		return err
	}
	c.countRequest(req, size)
	if c.gone.Load() {
		return transport.ErrClosed
	}
	if c.Listener.handler.LimitsConcurrency(req.Key) {
		if !c.srv.turns.take(c.closed, len(req.Body)) {
			return transport.ErrClosed
		}
		req.turn = true
		defer req.EndTurn()
		preempt.Allow()
		req.times.started = c.now()
	}
	body, later, err := c.Listener.handler.Serve(req)
	c.srv.stats.request(req.kind(), size)
	if later && req.Key == keyProduce && c.now().Sub(req.times.started) >= yieldAfter {
		runtime.Gosched()
	}
	if err != nil || later {
		return err
	}
	req.Release() // the client may be slow to read the response
	if err := c.respond(req, body); err != nil || !req.Last {
		return err
	}
	return errLast
}

// yieldAfter is the validation time of a Produce request after which the connection lets its commit start.
// On one processor, the disk would otherwise idle until all pipelined requests are validated.
const yieldAfter = 200 * time.Microsecond

// errLast closes a connection after the response to a request with Last set.
var errLast = errors.New("the last response was sent")

// serveRaw responds to a headerless frame with a headerless frame.
func (c *Conn) serveRaw(frame []byte) error {
	response, err := c.Raw(frame)
	if err != nil || response == nil {
		return err
	}
	_, err = outgoing{c}.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...))
	return err
}

// respond sends a response from the reader goroutine, after all earlier responses.
func (c *Conn) respond(req *Request, body Body) error {
	t := &req.times
	t.worked = c.now()
	t.completed, t.taken = t.worked, t.worked
	c.claim.send(t.worked)
	waited, err := c.admit(1)
	if err != nil {
		if s, ok := body.(Streamed); ok {
			s.Sent()
		}
		return err
	}
	if body == nil {
		return nil
	}
	if waited {
		t.taken = c.now()
	}
	if err := c.write(req, req.response(body)); err != nil {
		return err
	}
	c.recordTimes(req.kind(), t, c.now())
	return nil
}

func (c *Conn) now() clock.Mono { return c.srv.cfg.Clock.Mono() }

// pipelineLen returns the number of requests that may be in flight, including the next one.
func (c *Conn) pipelineLen(key int16) int {
	switch {
	case c.overlaps.Load():
		return pipelineLenMax // it cannot shrink, because a follower's fetch must pass the one that it interrupts
	case key == keyProduce:
		return bound.Of("server.pipeline", pipelineLenMax, 1, 3)
	}
	return 1
}

// admit waits until the ring has fewer than limit requests. It reports whether it had to wait.
func (c *Conn) admit(limit int) (waited bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.ring) >= limit && !c.failed {
		if !waited && c.Producer != nil {
			c.Producer.Hurry()
		}
		waited = true
		c.drained.Wait()
	}
	if c.failed {
		return waited, transport.ErrClosed
	}
	return waited, nil
}

// write sends one response from the reader goroutine. The ring must be empty.
func (c *Conn) write(req *Request, a response) (err error) {
	var sent int64
	if s, ok := a.body.(Streamed); ok {
		sent, err = sendStreamed(outgoing{c}, a, s, &c.srv.gatherBuffers)
	} else {
		c.out = a.appendFrame(c.out[:0])
		sent = int64(len(c.out))
		large := cap(c.out) > responseBufferBytesMax
		if large {
			c.srv.turns.writing(c, cap(c.out))
		}
		req.EndTurn()
		_, err = outgoing{c}.Write(c.out)
		if large {
			c.srv.turns.written(c)
		}
	}
	c.countSent(uint64(sent))
	c.trimOut()
	return err
}

func (c *Conn) trimOut() {
	if cap(c.out) > responseBufferBytesMax {
		c.out = nil
	}
}

// end stops the writer and drops the open slots. Completing them later has no effect.
func (c *Conn) end() {
	c.Close()
	if c.endWriter() {
		<-c.finished
	}
}

// endWriter signals the writer goroutine to exit and reports whether it was running.
func (c *Conn) endWriter() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended, c.failed = true, true
	if c.writing {
		c.wakeWriter()
	}
	return c.writing
}

// Close closes the stream, after which the reader cleans up. Any goroutine may call it.
func (c *Conn) Close() {
	if !c.cancelWaits() {
		return
	}
	if c.sendingFile.Load() { // closing waits for the disk read, which may never finish
		c.srv.wg.Go(func() { _ = c.tc.Close() })
		return
	}
	_ = c.tc.Close() // the peer sees the closed stream; nothing was acknowledged
}

// cancelWaits cancels all waits on this connection. It reports whether this was the first call.
func (c *Conn) cancelWaits() bool {
	if !c.gone.CompareAndSwap(false, true) {
		return false
	}
	close(c.closed)
	c.srv.budget.abandon(&c.arr)
	c.srv.followers.abandon(&c.arr)
	c.mu.Lock()
	c.failed = true
	c.mu.Unlock()
	c.drained.Broadcast()
	return true
}

// Caller returns the client as the ACLs see it.
func (c *Conn) Caller() acl.Caller {
	return acl.Caller{Principal: c.Principal, Host: c.Host, Groups: c.Groups}
}
