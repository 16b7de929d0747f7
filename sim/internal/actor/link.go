package actor

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/sim/internal/causes"
)

const (
	responseBytesMax = 64 << 20 // a larger response is a failure
	readBufferBytes  = 4 << 10  // per connection
	waitingMax       = 64       // maximum calls in flight per connection
)

var (
	ErrTimeout = errors.New("request timed out")
	ErrGivenUp = errors.New("given up")
	errWaiting = errors.New("too many calls in flight on the connection")
)

// Link is one connection to a broker. One goroutine sends, and the link's own goroutine reads until
// the connection is closed. Responses arrive in the order of the calls.
type Link struct {
	env       *Env
	Node      int32
	Addr      string
	conn      transport.Conn
	log       *causes.Conn
	formatter *kmsg.RequestFormatter
	frame     []byte
	over      chan struct{} // closed when the reader has exited

	mu      sync.Mutex
	next    int32
	waiting []*Call
	dead    error
}

// Call is a request in flight. The field sent is valid immediately, and the other results are valid
// once done is closed.
type Call struct {
	id   int32
	Req  kmsg.Request
	Resp kmsg.Response
	Err  error
	Sent bool  // some bytes may have reached the broker
	At   int64 // true time of the response or the failure
	Done chan struct{}
}

// Unknown returns the outcome of a call that got no response.
func (c *Call) Unknown() history.Outcome {
	if c.Sent {
		return history.OutcomeMaybe
	}
	return history.OutcomeFailed
}

// Dial connects to a node.
func Dial(env *Env, node int32, addr string, limit time.Duration) (*Link, error) {
	log := env.Causes.Dial(env.Name, addr)
	conn, err := env.Network.Dial(addr, limit, env.Stop)
	if err != nil {
		log.End(endingOf(err, causes.Unreachable, causes.Unreachable))
		return nil, err
	}
	l := &Link{
		next: bound.Raise[int32]("client.correlation-id", 0, math.MaxInt32),
		env:  env, Node: node, Addr: addr, conn: conn, log: log, over: make(chan struct{}),
		formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(env.Name)),
	}
	go l.read()
	return l, nil
}

// endingOf classifies the error that has ended a connection or a connection attempt.
func endingOf(err error, timeout, other causes.Ending) causes.Ending {
	switch {
	case errors.Is(err, ErrGivenUp), errors.Is(err, transport.ErrClosed):
		return causes.Abandoned
	case errors.Is(err, ErrTimeout), errors.Is(err, transport.ErrTimeout):
		return timeout
	}
	return other
}

// IsDead reports whether the connection has ended.
func (l *Link) IsDead() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dead != nil
}

// Send writes a request, within a time limit, and returns its call.
func (l *Link) Send(req kmsg.Request, limit time.Duration) *Call {
	c := &Call{Req: req, Done: make(chan struct{})}
	l.mu.Lock()
	err := l.dead
	if err == nil && len(l.waiting) >= waitingMax {
		err = errWaiting
	}
	if err != nil {
		l.mu.Unlock()
		c.Err, c.At = err, l.env.Recorder.Now()
		close(c.Done)
		return c
	}
	l.next++
	c.id, c.Sent = l.next, true
	l.waiting = append(l.waiting, c)
	l.mu.Unlock()
	l.write(req, c.id, limit)
	return c
}

// Post writes a request that has no response. It reports whether the whole request was written, and
// whether a part may have been.
func (l *Link) Post(req kmsg.Request, limit time.Duration) (whole, part bool) {
	l.mu.Lock()
	if l.dead != nil {
		l.mu.Unlock()
		return false, false
	}
	l.next++
	id := l.next
	l.mu.Unlock()
	return l.write(req, id, limit), true
}

func (l *Link) write(req kmsg.Request, id int32, limit time.Duration) bool {
	l.env.Recorder.requests.Add(1)
	l.frame = l.formatter.AppendRequest(l.frame[:0], req, id)
	l.log.Request(id, req)
	err := l.conn.SetWriteTimeout(limit)
	if err == nil {
		_, err = l.conn.Write(l.frame)
	}
	if err != nil {
		l.end(err)
	}
	return err == nil
}

// RoundTrip sends a request and waits for its response. A timeout closes the connection, because a
// late response would have no call.
func (l *Link) RoundTrip(req kmsg.Request, limit time.Duration) *Call {
	return l.RoundTripUntil(req, limit, nil)
}

// RoundTripUntil is like roundTrip, but abandons the call when stop is closed.
func (l *Link) RoundTripUntil(req kmsg.Request, limit time.Duration, stop <-chan struct{}) *Call {
	return l.Await(l.Send(req, limit), limit, stop)
}

// Await waits until a call is done. It closes the connection after limit, or when stop is closed.
func (l *Link) Await(c *Call, limit time.Duration, stop <-chan struct{}) *Call {
	timer := l.env.Clock.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-c.Done:
		return c
	case <-timer.C():
		l.Close(ErrTimeout)
	case <-stop:
		l.Close(ErrGivenUp)
	}
	<-c.Done
	return c
}

// end marks the connection as dead and fails all of its calls.
func (l *Link) end(err error) {
	l.log.End(endingOf(err, causes.TimedOut, causes.Closed))
	_ = l.conn.Close() // stops the reader and the peer's reader
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead != nil {
		return
	}
	l.dead = err
	at := l.env.Recorder.Now()
	for _, c := range l.waiting {
		c.Err, c.At = err, at
		close(c.Done)
	}
	l.waiting = nil
}

// Close closes the connection and waits for the reader to exit.
func (l *Link) Close(why error) {
	l.end(why)
	<-l.over
}

// read delivers each response to its call until the connection ends.
func (l *Link) read() {
	defer close(l.over)
	from := bufio.NewReaderSize(l.conn, readBufferBytes)
	for {
		err := l.readOne(from)
		if err != nil {
			l.end(err)
			return
		}
	}
}

func (l *Link) readOne(from *bufio.Reader) error {
	var head [8]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return err
	}
	size, id := int32(binary.BigEndian.Uint32(head[:])), int32(binary.BigEndian.Uint32(head[4:]))
	if size < 4 || size > responseBytesMax {
		return l.fail(fmt.Errorf("%s sent the invalid response size %d", l.Addr, size))
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(from, body); err != nil {
		return err
	}
	at := l.env.Recorder.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead != nil {
		return l.dead
	}
	if len(l.waiting) == 0 || l.waiting[0].id != id {
		return l.fail(fmt.Errorf("%s responded to request %d out of order", l.Addr, id))
	}
	c := l.waiting[0]
	resp, err := decode(c.Req, body)
	if err != nil {
		return l.fail(fmt.Errorf("%s sent an invalid %s v%d response: %w", l.Addr, kmsg.NameForKey(c.Req.Key()), c.Req.GetVersion(), err))
	}
	l.log.Response(id, resp)
	l.waiting = l.waiting[1:]
	c.Resp, c.At = resp, at
	close(c.Done)
	return nil
}

// fail reports a response that violates the protocol.
func (l *Link) fail(err error) error {
	l.env.Recorder.Fail(l.env.Name, err.Error())
	return err
}

const keyAPIVersions = 18 // its response header has no tagged fields

// decode decodes the response to a request.
func decode(req kmsg.Request, body []byte) (kmsg.Response, error) {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	if resp.IsFlexible() && req.Key() != keyAPIVersions {
		if len(body) == 0 || body[0] != 0 {
			return nil, errors.New("unexpected tagged fields in the header")
		}
		body = body[1:]
	}
	if err := resp.ReadFrom(body); err != nil {
		return nil, err
	}
	return resp, nil
}
